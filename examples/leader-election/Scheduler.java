import holdfast.ClosedException;
import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.time.Duration;
import java.util.List;

/** Works only while this instance is the leader. After SIGTERM, it finishes its step and then resigns. */
class Scheduler {
    public static void main(String[] args) throws InterruptedException {
        var nodes = List.of("http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083");
        var client = HoldfastClient.connect(nodes);

        // The JVM exits when the hook returns. The hook waits for this thread, which must not call System.exit.
        var main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                client.stopLeading();
                main.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));

        var options = LockOptions.builder().ttl(Duration.ofSeconds(10)).value(args[0]);
        try (client) {
            client.lead("elections/scheduler", options.build(), Scheduler::schedule);
        } catch (ClosedException e) {
            // The JVM is shutting down.
        }
    }

    private static void schedule(HoldfastLock lock) throws InterruptedException {
        System.out.println("elected with token " + lock.token());
        try {
            while (true) {
                throwIfStopped(lock);
                Thread.sleep(100); // Your work goes here, one step at a time.
            }
        } finally {
            System.out.println("no longer the leader");
        }
    }

    private static void throwIfStopped(HoldfastLock lock) throws InterruptedException {
        lock.check();
        if (Thread.interrupted()) {
            throw new InterruptedException("shutting down");
        }
    }
}
