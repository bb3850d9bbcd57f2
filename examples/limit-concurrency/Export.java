import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.time.Duration;
import java.util.List;

/** Exports tables on at most two hosts at a time. After SIGTERM, it keeps its permit until its work has stopped. */
class Export {
    public static void main(String[] tables) throws InterruptedException {
        // The JVM exits when the hook returns. The hook waits for this thread, which must not call System.exit.
        var main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                main.interrupt();
                main.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));

        var nodes = List.of("http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083");
        var options = LockOptions.builder()
                .permits(2)
                .ttl(Duration.ofSeconds(30))
                .maxWait(Duration.ofMinutes(10))
                .build();
        try (var client = HoldfastClient.connect(nodes)) {
            client.runWithLock("exports", options, permit -> {
                for (String table : tables) {
                    System.out.println("exporting " + table);
                    Thread.sleep(1000); // Your work goes here.
                    throwIfStopped(permit);
                }
            });
        }
    }

    private static void throwIfStopped(HoldfastLock lock) throws InterruptedException {
        lock.check();
        if (Thread.interrupted()) {
            throw new InterruptedException("shutting down");
        }
    }
}
