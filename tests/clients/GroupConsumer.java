// The conformance consumer for Apache Kafka's Java client; see conformance.py.
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.serialization.StringDeserializer;

public class GroupConsumer {
    private static volatile boolean stopping;

    public static void main(String[] args) {
        var properties = new Properties();
        properties.put("bootstrap.servers", args[0]);
        properties.put("group.id", args[2]);
        properties.put("auto.offset.reset", "earliest");
        for (String setting : List.of(args).subList(3, args.length)) {
            properties.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
        }
        sun.misc.Signal.handle(new sun.misc.Signal("TERM"), signal -> stopping = true);
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            if (args[1].startsWith("^")) {
                consumer.subscribe(new SubscriptionPattern(args[1]));
            } else {
                consumer.subscribe(List.of(args[1]));
            }
            while (!stopping) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> System.out.println(record.value()));
            }
        }
    }
}
