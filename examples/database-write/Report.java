import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;

/** Saves a report in PostgreSQL, which rejects a stale holder. After a loss or SIGTERM, the transaction rolls back. */
class Report {
    public static void main(String[] args) throws Exception {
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
        var options = LockOptions.builder().maxWait(Duration.ofMinutes(1)).build();
        try (var client = HoldfastClient.connect(nodes)) {
            client.runWithLock("report", options, lock -> saveReport(lock, args));
        }
    }

    private static void saveReport(HoldfastLock lock, String[] args) throws InterruptedException, SQLException {
        String body = args[0]; // Build the report here.
        try (var database = DriverManager.getConnection("jdbc:" + System.getenv("DATABASE_URL"));
                var fence = database.prepareStatement("SELECT holdfast_fence(?, ?)");
                var update = database.prepareStatement("UPDATE report SET body = ?")) {
            database.setAutoCommit(false);
            fence.setString(1, lock.name());
            fence.setLong(2, lock.token());
            fence.execute();
            update.setString(1, body);
            update.executeUpdate();
            throwIfStopped(lock); // JDBC ignores interrupts.
            database.commit();
        }
        System.out.println("saved with token " + lock.token());
    }

    private static void throwIfStopped(HoldfastLock lock) throws InterruptedException {
        lock.check();
        if (Thread.interrupted()) {
            throw new InterruptedException("shutting down");
        }
    }
}
