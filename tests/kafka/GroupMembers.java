// Runs consumers in threads, and reports what they own and read. See test_group_migration.py.
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class GroupMembers {
    private static final Set<String> running = ConcurrentHashMap.newKeySet();
    private static FileOutputStream events;

    private static void report(String member, String event, Object detail) {
        try {
            events.write((member + " " + event + " " + detail + "\n").getBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private record Listener(String member) implements ConsumerRebalanceListener {
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(p -> report(member, "assigned", p.partition()));
        }

        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            partitions.forEach(p -> report(member, "revoked", p.partition()));
        }

        public void onPartitionsLost(Collection<TopicPartition> partitions) {
            partitions.forEach(p -> report(member, "lost", p.partition()));
        }
    }

    private static void consume(String member, String topic, Properties settings) {
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic), new Listener(member));
            while (running.contains(member)) {
                consumer.poll(Duration.ofMillis(200))
                        .forEach(r -> report(member, "read", r.partition() + " " + r.value()));
            }
        } catch (RuntimeException e) {
            report(member, "failed", e.toString().replace('\n', ' '));
        }
        report(member, "closed", 0);
    }

    public static void main(String[] args) throws IOException {
        events = new FileOutputStream(args[0], true);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var words = List.of(line.split(" "));
            if (running.remove(words.get(0))) {
                continue;
            }
            var settings = new Properties();
            words.stream().skip(1).map(word -> word.split("=", 2)).forEach(pair -> settings.put(pair[0], pair[1]));
            running.add(words.get(0));
            Thread.ofPlatform().daemon().start(() -> consume(words.get(0), args[1], settings));
        }
    }
}
