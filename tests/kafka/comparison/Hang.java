import java.io.File;
import java.util.concurrent.locks.LockSupport;

/** A Java agent that keeps the JVM from exiting after SIGTERM while a file exists. */
public class Hang {
    public static void premain(String path) {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            while (new File(path).exists())
                LockSupport.parkNanos(500_000_000L);
        }));
    }
}
