import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies "in" to "out" exactly once. The job is never restarted, so any error ends the process. */
public class FlinkCopy {
    public static void main(String[] args) throws Exception {
        var source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics("in").setGroupId("copy")
                .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        var serializer = KafkaRecordSerializationSchema.<String>builder().setTopic("out")
                .setValueSerializationSchema(new SimpleStringSchema()).build();
        // Flink's default timeout of an hour is above transaction.max.timeout.ms.
        var sink = KafkaSink.<String>builder().setBootstrapServers(args[0]).setRecordSerializer(serializer)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("copy")
                .setProperty("transaction.timeout.ms", "600000").build();
        var settings = new Configuration();
        settings.setString("restart-strategy.type", "none");
        var flink = StreamExecutionEnvironment.createLocalEnvironment(1, settings).enableCheckpointing(2000);
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), "in").sinkTo(sink);
        flink.execute();
    }
}
