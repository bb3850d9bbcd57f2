package holdfast;

import static java.time.Duration.ofHours;
import static java.util.concurrent.TimeUnit.HOURS;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.testing.FakeCluster;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests blocking calls in the threads of a {@link ForkJoinPool}, which needs over two processors to be the default. */
class ForkJoinPoolTest {
    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test", ofHours(1));

    private static <T> T unchecked(Callable<T> call) {
        try {
            return call.call();
        } catch (Exception e) {
            throw new CompletionException(e);
        }
    }

    private static CompletableFuture<Void> start(int count, Callable<?> task) {
        return CompletableFuture.allOf(IntStream.range(0, count)
                .mapToObj(i -> CompletableFuture.supplyAsync(() -> unchecked(task)))
                .toArray(CompletableFuture<?>[]::new));
    }

    private void awaitWaiters(int count) throws InterruptedException {
        while (cluster.waiters("x") < count) {
            Thread.sleep(5);
        }
    }

    private boolean lockAndRelease(String method) throws Exception {
        switch (method) {
            case "acquire" -> client.acquire("x").close();
            case "join" -> client.acquireAsync("x").join().close();
            case "get" -> client.acquireAsync("x").get().close();
            case "timed get" -> client.acquireAsync("x").get(1, HOURS).close();
            default -> {
                try (var events = client.watch("x")) {
                    client.acquireAsync("x").thenAccept(HoldfastLock::close);
                    events.next();
                }
            }
        }
        return true;
    }

    @ParameterizedTest
    @ValueSource(strings = {"acquire", "join", "get", "timed get", "watch"})
    void blockingCallRunsNoOtherTaskOnItsThread(String method) throws Exception {
        assertThat(ForkJoinPool.getCommonPoolParallelism()).isGreaterThan(1);
        var isInCall = ThreadLocal.withInitial(() -> false);
        var nested = new AtomicInteger();
        Callable<Boolean> task = () -> {
            if (isInCall.get()) {
                return nested.incrementAndGet() > 0;
            }
            isInCall.set(true);
            try {
                return lockAndRelease(method);
            } finally {
                isInCall.set(false);
            }
        };
        CompletableFuture.completedFuture(true)
                .thenComposeAsync(started -> start(32, task))
                .get();
        assertThat(nested).hasValue(0);
    }

    @Test
    void waitersLeaveThePoolAThreadForTheHolder() throws Exception {
        var holder = client.acquireAsync("x").get();
        int count = 2 * ForkJoinPool.getCommonPoolParallelism();
        var waiters = start(count, () -> lockAndRelease("acquire"));
        awaitWaiters(count);
        CompletableFuture.runAsync(holder::close);
        waiters.get();
        assertThat(client.holders("x")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"acquire", "join"})
    void callWaitsInAPoolThatCannotAddAThread(String method) throws Exception {
        var full = new ForkJoinPool(
                1, ForkJoinPool.defaultForkJoinWorkerThreadFactory, null, false, 1, 1, 1, null, 1, HOURS);
        var holder = client.acquireAsync("x").get();
        var waiter = full.submit(() -> lockAndRelease(method));
        awaitWaiters(1);
        holder.close();
        assertThat(List.of(waiter.get(), client.holders("x").isEmpty())).containsOnly(true);
        full.shutdown();
    }
}
