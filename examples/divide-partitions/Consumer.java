import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.time.Duration;
import java.util.List;

/** Works on this worker's share of the partitions. After SIGINT or SIGTERM, it stops its work and releases them. */
class Consumer {
    public static void main(String[] args) throws InterruptedException {
        var nodes = List.of("http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083");
        var options = LockOptions.builder().ttl(Duration.ofSeconds(10)).build();
        try (var client = HoldfastClient.connect(nodes)) {
            Runtime.getRuntime().addShutdownHook(new Thread(client::close));
            client.partitions("orders", 256, options, Consumer::consume);
        }
    }

    private static void consume(int partition, HoldfastLock lock) throws InterruptedException {
        System.out.println("started partition " + partition + " with token " + lock.token());
        while (!Thread.interrupted()) {
            lock.check();
            Thread.sleep(100); // Your work goes here, one step at a time.
        }
    }
}
