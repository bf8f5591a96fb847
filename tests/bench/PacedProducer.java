// Writes to each TOPIC:PARTITION at a fixed interval with Kafka's default settings. Prints the topic, the partition
// and the monotonic time in nanoseconds of each acknowledgement, and exits if a record fails.
// Arguments: INTERVAL_MS [KEY=VALUE]... TOPIC:PARTITION...
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class PacedProducer {
    public static void main(String[] args) throws InterruptedException {
        var properties = new Properties();
        var records = new ArrayList<ProducerRecord<byte[], byte[]>>();
        for (String argument : List.of(args).subList(1, args.length)) {
            String[] parts = argument.split("[=:]", 2);
            if (argument.contains("=")) {
                properties.put(parts[0], parts[1]);
            } else {
                records.add(new ProducerRecord<>(parts[0], Integer.parseInt(parts[1]), null, new byte[100]));
            }
        }
        var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
        while (true) {
            for (var record : records) {
                producer.send(record, (written, error) -> {
                    if (error != null) {
                        error.printStackTrace();
                        Runtime.getRuntime().halt(1);
                    }
                    System.out.println(written.topic() + " " + written.partition() + " " + System.nanoTime());
                });
            }
            Thread.sleep(Long.parseLong(args[0]));
        }
    }
}
