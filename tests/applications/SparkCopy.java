import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Copies "in" to "out" with Structured Streaming. A failed task or an end offset that goes back ends the process. */
public class SparkCopy {
    public static void main(String[] args) throws Exception {
        try (var spark = SparkSession.builder().master("local[3]").config("spark.ui.enabled", "false")
                .config("spark.driver.host", "127.0.0.1").getOrCreate()) {
            spark.sparkContext().setLogLevel("WARN");
            var records = spark.readStream().format("kafka").option("kafka.bootstrap.servers", args[0])
                    .option("subscribe", "in").option("startingOffsets", "earliest").load();
            records.select("key", "value").writeStream().format("kafka").option("kafka.bootstrap.servers", args[0])
                    .option("topic", "out").option("checkpointLocation", args[1])
                    .trigger(Trigger.ProcessingTime(1000)).start().awaitTermination();
        }
    }
}
