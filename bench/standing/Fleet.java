import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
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
            int ttlSeconds,
            int callSeconds) {}

    record Counts(AtomicInteger granted, AtomicInteger lost, AtomicInteger calls, AtomicInteger failed) {}

    private static void call(HoldfastClient client, String name, LockOptions options, Counts counts) {
        client.acquireAsync(name, options).thenCompose(HoldfastLock::releaseAsync).whenComplete((ignored, error) -> {
            if (error != null) {
                System.err.println(error);
            }
            (error == null ? counts.calls : counts.failed).incrementAndGet();
        });
    }

    public static void main(String[] args) throws InterruptedException {
        var gson = new Gson();
        Plan plan = gson.fromJson(args[0], Plan.class);
        var counts = new Counts(new AtomicInteger(), new AtomicInteger(), new AtomicInteger(), new AtomicInteger());
        var timer = Executors.newSingleThreadScheduledExecutor();
        timer.scheduleWithFixedDelay(() -> System.out.println(gson.toJson(counts)), 0, 100, TimeUnit.MILLISECONDS);
        var builder = HoldfastClient.builder().nodes(plan.urls).ttl(Duration.ofSeconds(plan.ttlSeconds));
        var starting = new Semaphore(plan.concurrency);
        long began = System.nanoTime();
        for (int i = 0; i < plan.clients; i++) {
            if (plan.perSecond > 0) {
                TimeUnit.NANOSECONDS.sleep(began + (long) (i * 1e9 / plan.perSecond) - System.nanoTime());
            }
            starting.acquire();
            String name = plan.prefix + "/" + i / plan.clientsPerLock;
            String otherName = plan.prefix + "-calls/" + i;
            HoldfastClient client = builder.build();
            client.acquireAsync(name).whenComplete((lock, error) -> {
                starting.release();
                if (error != null) {
                    System.err.println(error);
                    counts.failed.incrementAndGet();
                } else {
                    counts.granted.incrementAndGet();
                    if (plan.callSeconds > 0) {
                        var options = LockOptions.builder().maxWait(Duration.ofSeconds(plan.callSeconds)).build();
                        Runnable call = () -> call(client, otherName, options, counts);
                        timer.scheduleAtFixedRate(call, plan.callSeconds, plan.callSeconds, TimeUnit.SECONDS);
                    }
                    lock.onLost(loss -> {
                        System.err.println(loss);
                        counts.lost.incrementAndGet();
                    });
                }
            });
        }
    }
}
