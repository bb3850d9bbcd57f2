package holdfast.internal;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.ClosedException;
import holdfast.LockOptions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Uses real threads, because the calls block. A slow machine cannot fail an assertion. */
class CanceledWaitTest {
    private final Scheduler scheduler = new ThreadScheduler();
    private final MemoryServer server = new MemoryServer(scheduler);
    private final CountDownLatch acquires = new CountDownLatch(1);
    private final CompletableFuture<Boolean> withdrawn = new CompletableFuture<>();

    private DefaultClient client(Transport transport) {
        return new DefaultClient(Simulation.urls("a"), ofHours(1), "test", scheduler, transport);
    }

    private Transport delayingEnds(long delay) {
        return (node, request) -> {
            if (request.op() == Op.END) {
                scheduler.schedule(delay, () -> withdrawn.complete(true));
                return withdrawn.thenCompose(due -> server.send(node, request));
            }
            if (request.op() == Op.ACQUIRE) {
                acquires.countDown();
            }
            return server.send(node, request);
        };
    }

    @ParameterizedTest
    @CsvSource({"interrupt, 200", "stopLeading, 200", "close, 200", "interrupt, 3600000"})
    void canceledCallReturnsAfterTheWithdrawalOrHalfASecond(String cause, long delay) throws Exception {
        var holder = client(server).acquire("x");
        var client = client(delayingEnds(delay));
        var call = new FutureTask<>(() -> {
            client.lead("x", LockOptions.defaults(), lock -> {});
            return true;
        });
        var thread = new Thread(call);
        thread.start();
        acquires.await();
        long canceledAt = System.nanoTime();
        switch (cause) {
            case "interrupt" -> thread.interrupt();
            case "stopLeading" -> client.stopLeading();
            default -> client.stop();
        }
        thread.join();
        if (!withdrawn.isDone()) {
            assertThat(Duration.ofNanos(System.nanoTime() - canceledAt)).isGreaterThanOrEqualTo(Duration.ofMillis(500));
        }
        assertThatThrownBy(call::get)
                .hasCauseInstanceOf(cause.equals("interrupt") ? InterruptedException.class : ClosedException.class);
        scheduler.execute(() -> withdrawn.complete(true));
        client.close();
        holder.close();
    }
}
