import java.util.Map;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.BatchMessageListener;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.transaction.KafkaTransactionManager;

/** Copies "in" to "out" with two transactional batch listeners. */
public class SpringCopy {
    public static void main(String[] args) {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", "copy",
                "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        var consumers = new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), new StringDeserializer());
        var producers = new DefaultKafkaProducerFactory<>(settings, new StringSerializer(), new StringSerializer());
        producers.setTransactionIdPrefix("copy");
        var template = new KafkaTemplate<>(producers);
        var listener = new ContainerProperties("in");
        listener.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
        listener.setIdleBetweenPolls(200);
        listener.setMessageListener((BatchMessageListener<String, String>) batch ->
                batch.forEach(record -> template.send("out", record.key(), record.value())));
        var container = new ConcurrentMessageListenerContainer<>(consumers, listener);
        container.setConcurrency(2);
        container.start();
    }
}
