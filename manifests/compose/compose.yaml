# Three brokers and ZooKeeper in one container, for development. See docs/operating/container.md.
services:
  kafka:
    image: localhost/stepdown-dev
    hostname: kafka  # other services connect to kafka:29092
    ports: ["127.0.0.1:9092-9094:9092-9094"]  # programs on the host connect to 127.0.0.1:9092
    command: ["--set", "num.partitions=3"]
    volumes: ["kafka:/var/lib/stepdown-dev"]
  reader:
    image: localhost/stepdown-dev
    entrypoint: ["stepdown", "topics", "list", "--bootstrap-server", "kafka:29092"]
    depends_on:
      kafka: {condition: service_healthy}
volumes:
  kafka: {}
