import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java application of the restart benchmark; see paced_apps.py. */
public class PacedApp {
    static void consume(String bootstrap, String topic) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", bootstrap, "group.id", topic, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            for (;;) {
                try {
                    consumer.poll(Duration.ofSeconds(1)).forEach(record -> report("consumed", record.value()));
                } catch (KafkaException e) {
                    report("error", e.toString());
                }
            }
        }
    }

    static void report(String event, String text) {
        System.out.println(event + " " + System.currentTimeMillis() + " " + text);
    }

    public static void main(String[] args) throws InterruptedException {
        String bootstrap = args[1];
        String topic = args[2];
        new Thread(() -> consume(bootstrap, topic)).start();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; ; number++) {
                String value = number + ":" + System.currentTimeMillis();
                producer.send(new ProducerRecord<>(topic, value, value), (metadata, e) -> {
                    report(e == null ? "acked" : "error", e == null ? value : e.toString());
                });
                Thread.sleep(10);
            }
        }
    }
}
