import holdfast.HoldfastClient;
import java.time.Duration;

/** Holds a lock until it is lost. */
class Holder {
    public static void main(String[] args) throws InterruptedException {
        var client = HoldfastClient.builder().ttl(Duration.ofSeconds(30)).build();
        var lock = client.acquire("billing/java");
        System.out.println("acquired " + lock.token());
        while (true) {
            lock.check();
            Thread.sleep(1000);
        }
    }
}
