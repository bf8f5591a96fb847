// The Kafka Streams application of test_streams.py, and the client that writes its input and reads its output.
//
//   Counting count BOOTSTRAP STATE_DIR
//   Counting drive BOOTSTRAP KEYS
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;

public class Counting {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        if (args[0].equals("count")) {
            count(args[1], args[2]);
        } else {
            new Thread(() -> read(args[1])).start();
            write(args[1], Integer.parseInt(args[2]));
        }
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    // Each result is "COUNT ROUND". With the count alone, a duplicate could hide a lost record.
    private static void count(String bootstrap, String stateDir) {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("input")
                .groupBy((key, round) -> "group-of-" + key, Grouped.as("regrouped"))
                .aggregate(() -> "0 0", (key, round, last) -> (Long.parseLong(last.split(" ")[0]) + 1) + " " + round,
                        Materialized.as("counts"))
                .toStream()
                .to("output");

        var settings = new Properties();
        settings.putAll(Map.of(
                "bootstrap.servers", bootstrap,
                "application.id", "counting",
                "state.dir", stateDir,
                "default.key.serde", Serdes.StringSerde.class,
                "default.value.serde", Serdes.StringSerde.class,
                "processing.guarantee", "exactly_once_v2",
                "replication.factor", 3,
                "statestore.cache.max.bytes", 0)); // the cache would merge successive results
        var streams = new KafkaStreams(builder.build(), settings);
        streams.setStateListener((state, previous) -> {
            System.out.println(state);
            if (state == KafkaStreams.State.ERROR) {
                fail(new IllegalStateException("a stream thread failed"));
            }
        });
        streams.start();
    }

    // Sends one record per key and round, until a byte arrives on standard input.
    private static void write(String bootstrap, int keys) throws IOException, InterruptedException {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int round = 1; System.in.available() == 0; round++) {
                System.out.println("round " + round);
                for (int key = 0; key < keys; key++) {
                    producer.send(new ProducerRecord<>("input", "" + key, "" + round), (metadata, error) -> {
                        if (error != null) {
                            fail(error);
                        }
                    });
                }
                Thread.sleep(100);
            }
        }
        System.out.println("finished");
    }

    // Without a group, no rebalance can make the consumer read a record twice.
    private static void read(String bootstrap) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers", bootstrap, "isolation.level", "read_committed", "auto.offset.reset", "none");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var partitions = consumer.partitionsFor("output").stream()
                    .map(info -> new TopicPartition(info.topic(), info.partition())).toList();
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println("result " + record.key() + " " + record.value());
                }
            }
        }
    }
}
