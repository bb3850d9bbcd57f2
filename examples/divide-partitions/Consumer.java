import holdfast.Holder;
import holdfast.HoldfastClient;
import holdfast.HoldfastClient.Task;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Works on this worker's share of the partitions. After SIGTERM, it interrupts its work and then releases them. */
class Consumer {
    private static final int PARTITIONS = 256;
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    private static final HoldfastClient CLIENT =
            HoldfastClient.connect(List.of("http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"));

    public static void main(String[] args) {
        var leave = keepRunning("orders/workers", LockOptions.builder().shared(), Consumer::followWorkers);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try (CLIENT) {
                leave.run();
                THREADS.shutdown();
                THREADS.awaitTermination(Long.MAX_VALUE, TimeUnit.SECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));
    }

    private static void consume(int partition, HoldfastLock lock) throws InterruptedException {
        System.out.println("started partition " + partition + " with token " + lock.token());
        try {
            while (!Thread.interrupted()) {
                lock.check();
                Thread.sleep(100); // Your work goes here, one step at a time.
            }
        } finally {
            System.out.println("stopped partition " + partition);
        }
    }

    /** Rendezvous hashing with equal shares. Every worker must compute the same assignment. */
    private static long[] assign(List<Holder> holders) throws NoSuchAlgorithmException {
        record Pair(int rank, int partition) {}
        long[] workers = holders.stream().mapToLong(Holder::token).sorted().toArray();
        var quotas = new int[workers.length];
        var pairs = new TreeMap<byte[], Pair>(Arrays::compareUnsigned);
        var sha256 = MessageDigest.getInstance("SHA-256");
        for (int rank = 0; rank < workers.length; rank++) {
            quotas[rank] = (PARTITIONS + rank) / workers.length;
            for (int partition = 0; partition < PARTITIONS; partition++) {
                var key = (workers[rank] + "/" + partition).getBytes(StandardCharsets.UTF_8);
                pairs.put(sha256.digest(key), new Pair(rank, partition));
            }
        }
        var owners = new long[PARTITIONS];
        for (var pair : pairs.values()) {
            if (owners[pair.partition] == 0 && quotas[pair.rank] > 0) {
                owners[pair.partition] = workers[pair.rank];
                quotas[pair.rank]--;
            }
        }
        return owners;
    }

    /** Runs the task under the lock, and again after a loss or a failure, until the result is run. */
    private static Runnable keepRunning(String name, LockOptions.Builder builder, Task<Exception> task) {
        var options = builder.ttl(Duration.ofSeconds(10)).build();
        var isStopped = new AtomicBoolean(); // A loss can clear the interrupt.
        var future = THREADS.submit(() -> {
            for (long delayMillis = 0; !isStopped.get(); delayMillis = 1000) {
                try {
                    Thread.sleep(delayMillis);
                    CLIENT.runWithLock(name, options, task);
                } catch (Exception e) {
                    if (!isStopped.get()) {
                        System.err.println(name + " has failed: " + e);
                    }
                }
            }
        });
        return () -> {
            isStopped.set(true);
            future.cancel(true);
        };
    }

    private static void followWorkers(HoldfastLock membership) throws InterruptedException, NoSuchAlgorithmException {
        var running = new HashMap<Integer, Runnable>();
        try (var events = CLIENT.watch("orders/workers")) {
            while (true) {
                long[] owners = assign(CLIENT.holders("orders/workers"));
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    if (owners[partition] == membership.token()) {
                        running.computeIfAbsent(partition, Consumer::start);
                    } else if (running.containsKey(partition)) {
                        running.remove(partition).run();
                    }
                }
                events.next();
            }
        } finally {
            running.values().forEach(Runnable::run);
        }
    }

    private static Runnable start(int partition) {
        return keepRunning("orders/partitions/" + partition, LockOptions.builder(), lock -> consume(partition, lock));
    }
}
