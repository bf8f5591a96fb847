import java.util.*;
import javax.net.ssl.SSLSocket;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;
import org.apache.kafka.common.utils.Utils;

/** Prints the verdict of Kafka's own classes for each input line, whose fields are separated by tabs. */
public class KafkaOracle {
    /** The format is that of map_principals.c. */
    static String map(String[] fields) {
        var mapper = SslPrincipalMapper.fromRules(fields[0]);
        var results = new StringJoiner("\t");
        for (int i = 1; i < fields.length; i++) {
            try {
                results.add("=" + mapper.getName(fields[i]));
            } catch (java.io.IOException e) {
                results.add("none");
            }
        }
        return results.toString();
    }

    /** The fields are a client.properties and a port on loopback. */
    static String connect(String[] fields) throws Exception {
        var settings = Utils.loadProps(fields[0]);
        settings.put("bootstrap.servers", "127.0.0.1:" + fields[1]);
        var factory = new DefaultSslEngineFactory();
        factory.configure(new AdminClientConfig(settings).values());
        var sockets = factory.sslContext().getSocketFactory();
        try (var socket = (SSLSocket) sockets.createSocket("127.0.0.1", Integer.parseInt(fields[1]))) {
            var parameters = socket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("https");
            socket.setSSLParameters(parameters);
            socket.startHandshake();
        }
        return "accepted";
    }

    public static void main(String[] args) throws Exception {
        var out = new java.io.PrintStream(System.out, true, "UTF-8");
        System.setOut(System.err);
        for (String line : new String(System.in.readAllBytes(), "UTF-8").split("\n")) {
            String[] fields = line.split("\t", -1);
            try {
                out.println(args[0].equals("map") ? map(fields) : connect(fields));
            } catch (Exception e) {
                out.println("!" + e.toString().replace('\n', ' '));
            }
        }
    }
}
