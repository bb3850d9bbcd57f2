import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.time.Duration;
import java.util.List;

/** Runs a scheduled job on one host, while the others wait to take over. A marker lock records a complete run. */
class Statements {
    private static final Duration MARKER_HOLD = Duration.ofHours(2);

    public static void main(String[] args) throws InterruptedException {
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
        var marker = "statements/" + args[0] + "/done";
        var waiting = LockOptions.builder().maxWait(Duration.ofMinutes(30));
        var probing = LockOptions.builder().maxWait(Duration.ZERO).shared().ttl(MARKER_HOLD);
        var marking = LockOptions.builder().maxWait(Duration.ZERO).atLeast(MARKER_HOLD);
        try (var client = HoldfastClient.connect(nodes)) {
            client.runWithLock("statements", waiting.build(), lock -> {
                if (!client.holders(marker).isEmpty()) {
                    System.out.println("the run is complete");
                    return;
                }
                // Fails before the work if the cluster would reject the marker's hold, whose limit is that of a TTL.
                client.acquire("statements/probe", probing.build()).close();
                for (String customer : List.of(args).subList(1, args.length)) {
                    throwIfStopped(lock);
                    System.out.println("mailing " + customer);
                    Thread.sleep(1000); // Your work goes here.
                }
                throwIfStopped(lock);
                client.acquire(marker, marking.build()).close();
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
