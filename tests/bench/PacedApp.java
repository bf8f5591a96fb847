import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java application of the restart and crash benchmarks; see paced_apps.py. */
public class PacedApp {
    static void consume(String bootstrap, String topic, String isolation) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic,
                "auto.offset.reset", "earliest", "isolation.level", isolation);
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
        if (text.startsWith("work")) {
            LockSupport.parkNanos(10_000_000);
        }
    }

    /** One record per transaction, which counts as acknowledged at the commit. Any error ends the process. */
    static void transact(String bootstrap, String topic) throws InterruptedException {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", topic);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (int number = 0; ; number++) {
                String value = number + ":" + System.currentTimeMillis();
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, value, value));
                producer.commitTransaction();
                report("acked", value);
                Thread.sleep(50);
            }
        } catch (KafkaException e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    public static void main(String[] args) throws InterruptedException {
        String bootstrap = args[1];
        String topic = args[2];
        boolean transactional = args[0].equals("java-transactional");
        new Thread(() -> consume(bootstrap, topic, transactional ? "read_committed" : "read_uncommitted")).start();
        if (transactional) {
            transact(bootstrap, topic);
            return;
        }
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; ; number++) {
                String value = number + ":" + System.currentTimeMillis();
                producer.send(new ProducerRecord<>(topic, value, value), (metadata, e) -> {
                    report(e == null ? "acked" : "error", e == null ? value : e.toString());
                });
                Thread.sleep(50);
            }
        }
    }
}
