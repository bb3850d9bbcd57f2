import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.time.Duration;

/** A host of Once.test.ts. */
class Host {
    public static void main(String[] args) {
        var options = LockOptions.builder().ttl(Duration.ofSeconds(3)).build();
        try (var client = HoldfastClient.connect()) {
            IO.println("ready");
            for (String line = IO.readln(); line != null; line = IO.readln()) {
                var key = line;
                try {
                    client.runOnce("job", key, options, lock -> work(key, lock));
                    IO.println("succeeded " + key);
                } catch (InterruptedException | RuntimeException e) {
                    IO.println("failed " + key);
                }
            }
        }
    }

    private static void work(String key, HoldfastLock lock) throws InterruptedException {
        long token = lock.token();
        IO.println("started " + key + " " + token);
        Thread.sleep(50);
        if (token % 7 == 0) {
            throw new IllegalStateException("injected failure");
        }
        IO.println("finished " + key + " " + token);
    }
}
