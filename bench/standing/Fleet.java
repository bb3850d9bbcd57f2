import holdfast.HoldfastClient;
import holdfast.internal.gson.Gson;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** The fleet program of the Java package. Fleet.ts describes its argument and its output. */
final class Fleet {
    record Plan(
            List<String> urls,
            String prefix,
            int clients,
            int clientsPerLock,
            int concurrency,
            double perSecond,
            int ttlSeconds) {}

    record Counts(AtomicInteger granted, AtomicInteger lost, AtomicInteger failed) {}

    public static void main(String[] args) throws InterruptedException {
        var gson = new Gson();
        Plan plan = gson.fromJson(args[0], Plan.class);
        var counts = new Counts(new AtomicInteger(), new AtomicInteger(), new AtomicInteger());
        Executors.newSingleThreadScheduledExecutor()
                .scheduleWithFixedDelay(() -> System.out.println(gson.toJson(counts)), 0, 100, TimeUnit.MILLISECONDS);
        var builder = HoldfastClient.builder().nodes(plan.urls).ttl(Duration.ofSeconds(plan.ttlSeconds));
        var starting = new Semaphore(plan.concurrency);
        long began = System.nanoTime();
        for (int i = 0; i < plan.clients; i++) {
            if (plan.perSecond > 0) {
                TimeUnit.NANOSECONDS.sleep(began + (long) (i * 1e9 / plan.perSecond) - System.nanoTime());
            }
            starting.acquire();
            String name = plan.prefix + "/" + i / plan.clientsPerLock;
            builder.build().acquireAsync(name).whenComplete((lock, error) -> {
                starting.release();
                if (error != null) {
                    System.err.println(error);
                    counts.failed.incrementAndGet();
                } else {
                    counts.granted.incrementAndGet();
                    lock.onLost(loss -> {
                        System.err.println(loss);
                        counts.lost.incrementAndGet();
                    });
                }
            });
        }
    }
}
