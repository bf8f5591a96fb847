<?xml version="1.0" encoding="UTF-8"?>
<!-- MirrorMaker 2; fetched by ../fetch_kafka. Its newest available release does not run on the Connect 4.4
     runtime, so this set has its own. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>stepdown.tests</groupId>
  <artifactId>kafka-mirror</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>connect-mirror</artifactId>
      <version>4.3.2</version>
    </dependency>
    <!-- Without a binding nothing is logged. -->
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>2.8</version>
      </plugin>
    </plugins>
  </build>
</project>
