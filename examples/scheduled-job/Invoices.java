import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.OnceResult;
import java.util.List;

/** Runs a scheduled job once for its key. If the job fails or is stopped, a waiting host takes over. */
class Invoices {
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
        var customers = List.of(args).subList(1, args.length);
        try (var client = HoldfastClient.connect(nodes)) {
            var result = client.runOnce("invoices", args[0], lock -> sendInvoices(lock, customers));
            if (result instanceof OnceResult.AlreadyDone<Void> done) {
                System.out.println("already done by " + done.label());
            }
        }
    }

    private static void sendInvoices(HoldfastLock lock, List<String> customers) throws InterruptedException {
        for (String customer : customers) {
            lock.check();
            if (Thread.interrupted()) {
                throw new InterruptedException("shutting down");
            }
            System.out.println("invoicing " + customer);
            Thread.sleep(1000); // Your work goes here.
        }
    }
}
