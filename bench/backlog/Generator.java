import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.internal.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The load generator of the Java package. Generator.ts describes its argument, its input and its output. */
final class Generator {
    record Plan(List<String> addresses, int clients, String prefix, long ttlMs) {}

    record Batch(
            int count,
            long sentAt,
            int locks,
            boolean pairs,
            long deadlineMs,
            long holdMs,
            boolean keeps,
            long repeatMs) {}

    static final class Report {
        final List<long[]> grants = new ArrayList<>();
        final List<String> failures = new ArrayList<>();
        final List<String> losses = new ArrayList<>();
        int repeated;
        int succeeded;
    }

    private static final Gson GSON = new Gson();

    /** Only this thread accesses the mutable fields. */
    private final ScheduledExecutorService loop = Executors.newSingleThreadScheduledExecutor();

    private final CompletableFuture<Void> inputEnded = new CompletableFuture<>();
    private final String prefix;
    private final List<HoldfastClient> clients;
    private Report report = new Report();
    private int calls;

    private Generator(Plan plan) {
        var builder = HoldfastClient.builder().nodes(plan.addresses).ttl(Duration.ofMillis(plan.ttlMs));
        clients = Stream.generate(builder::build).limit(plan.clients).toList();
        prefix = plan.prefix;
    }

    public static void main(String[] args) {
        new Generator(GSON.fromJson(args[0], Plan.class)).run();
    }

    private void run() {
        loop.scheduleWithFixedDelay(this::printReport, 0, 100, MILLISECONDS);
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            Batch batch = GSON.fromJson(line, Batch.class);
            for (int i = 0; i < batch.count; i++) {
                loop.execute(() -> call(batch, batch.sentAt));
            }
        });
        inputEnded.complete(null);
    }

    private void printReport() {
        System.out.println(GSON.toJson(report));
        report = new Report();
    }

    private void call(Batch batch, long sentAt) {
        int index = calls++;
        String suffix = batch.locks > 0 ? "/contended/" + ThreadLocalRandom.current().nextInt(batch.locks) : "/" + index;
        var options = batch.deadlineMs > 0
                ? LockOptions.builder().maxWait(Duration.ofMillis(batch.deadlineMs)).build()
                : LockOptions.defaults();
        HoldfastClient client = clients.get(index % clients.size());
        String last = batch.pairs ? prefix + "/second/" + index : prefix + suffix;
        Supplier<CompletableFuture<Void>> cycle =
                () -> client.acquireAsync(last, options).thenComposeAsync(lock -> hold(lock, batch, sentAt), loop);
        var result = batch.pairs ? client.withLockAsync(prefix + suffix, options, outer -> cycle.get()) : cycle.get();
        result.whenCompleteAsync((ignored, error) -> finish(batch, error), loop);
    }

    private CompletableFuture<Void> hold(HoldfastLock lock, Batch batch, long sentAt) {
        report.grants.add(new long[] {sentAt, System.currentTimeMillis() - sentAt});
        // Completes with the loss, or with null when the lock is to be released.
        var ended = new CompletableFuture<Exception>();
        if (batch.keeps) {
            lock.onLost(ended::complete);
            inputEnded.thenRun(() -> ended.complete(null));
        } else {
            loop.schedule(() -> ended.complete(null), batch.holdMs, MILLISECONDS);
        }
        return ended.thenCompose(loss -> loss == null
                ? lock.releaseAsync().thenRunAsync(() -> report.succeeded++, loop)
                : CompletableFuture.runAsync(() -> report.losses.add(loss.toString()), loop));
    }

    private void finish(Batch batch, Throwable error) {
        if (error != null) {
            report.failures.add(error.getMessage());
        }
        long now = System.currentTimeMillis();
        if (now < batch.sentAt + batch.repeatMs) {
            report.repeated++;
            call(batch, now);
        }
    }
}
