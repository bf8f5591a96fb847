// Kafka's file connectors for test_connect.py. Their newest available release, 4.3, takes its version from a class
// that kafka-clients 4.4 no longer has. These subclasses replace only that lookup.
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.file.FileStreamSinkConnector;
import org.apache.kafka.connect.file.FileStreamSinkTask;
import org.apache.kafka.connect.file.FileStreamSourceConnector;
import org.apache.kafka.connect.file.FileStreamSourceTask;

public class FileConnectors {
    private static final String VERSION = "4.3";

    public static class Source extends FileStreamSourceConnector {
        @Override public String version() { return VERSION; }
        @Override public Class<? extends Task> taskClass() { return SourceTask.class; }
    }

    public static class SourceTask extends FileStreamSourceTask {
        @Override public String version() { return VERSION; }
    }

    public static class Sink extends FileStreamSinkConnector {
        @Override public String version() { return VERSION; }
        @Override public Class<? extends Task> taskClass() { return SinkTask.class; }
    }

    public static class SinkTask extends FileStreamSinkTask {
        @Override public String version() { return VERSION; }
    }
}
