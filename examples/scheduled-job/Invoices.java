import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.RejectedException;
import java.time.Duration;
import java.util.List;

/** Runs a scheduled job on one host. After SIGTERM, the job has 20 seconds to finish, and is then aborted. */
class Invoices {
    public static void main(String[] customers) throws InterruptedException {
        // The JVM exits when the hook returns. The hook waits for this thread, which must not call System.exit.
        var main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                main.join(20_000);
                main.interrupt();
                main.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));

        var nodes = List.of("http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083");
        var options = LockOptions.builder()
                .ttl(Duration.ofMinutes(1))
                .maxWait(Duration.ZERO)
                .atLeast(Duration.ofMinutes(10))
                .build();
        try (var client = HoldfastClient.connect(nodes)) {
            client.runWithLock("invoices", options, lock -> sendInvoices(lock, customers));
        } catch (RejectedException e) {
            if (e.reason() != RejectedException.Reason.LOCK_HELD) {
                throw e;
            }
            System.out.println("another host runs the job");
        }
    }

    private static void sendInvoices(HoldfastLock lock, String[] customers) throws InterruptedException {
        try {
            for (String customer : customers) {
                System.out.println("invoicing " + customer);
                Thread.sleep(1000); // Your work goes here.
                throwIfStopped(lock);
            }
        } catch (InterruptedException | RuntimeException e) {
            if (e instanceof InterruptedException || Thread.currentThread().isInterrupted()) {
                lock.releaseNow(); // Drops the minimum hold, so that a late host runs the job.
            }
            throw e;
        }
    }

    private static void throwIfStopped(HoldfastLock lock) throws InterruptedException {
        lock.check();
        if (Thread.interrupted()) {
            throw new InterruptedException("shutting down");
        }
    }
}
