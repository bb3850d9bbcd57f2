package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GrantFutureTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");
    private final CompletableFuture<HoldfastLock> acquire = client.acquireAsync("x");
    private final List<Runnable> busyExecutor = new ArrayList<>();
    private final List<HoldfastLock> received = new ArrayList<>();

    private void timeOut(CompletableFuture<?> stage) {
        sim.advance(0);
        assertThat(sim.isTaken("x")).isTrue();
        stage.completeExceptionally(new TimeoutException());
        busyExecutor.forEach(Runnable::run);
        sim.advance(0);
    }

    @Test
    void stageThatTimesOutInABusyExecutorReleasesTheLock() {
        timeOut(acquire.orTimeout(1, TimeUnit.HOURS).thenAcceptAsync(received::add, busyExecutor::add));
        assertThat(received).isEmpty();
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(acquire).isCancelled();
        assertThat(sim.warnings).isEmpty();
    }

    @Test
    void stageThatItsExecutorRejectsReleasesTheLock() {
        acquire.thenAcceptAsync(received::add, task -> {
            throw new RejectedExecutionException();
        });
        sim.advance(0);
        assertThat(client.statistics().acquired()).isEqualTo(1);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void combinedStageThatTimesOutWithdrawsBothAcquires() {
        sim.hold(sim.rival, "y");
        timeOut(acquire.thenCombine(client.acquireAsync("y"), List::of));
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(sim.server.waiters("y")).isZero();
    }

    @Test
    void stageThatTimesOutAfterItHasStartedKeepsTheLock() {
        timeOut(acquire.thenCompose(lock -> new CompletableFuture<>()));
        assertThat(sim.isTaken("x")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"join", "stage", "copy", "anyOf", "compose"})
    void skippedStageKeepsALockThatHasAnotherUse(String use) {
        var stage = acquire.thenAcceptAsync(received::add, busyExecutor::add);
        switch (use) {
            case "join" -> sim.result(acquire);
            case "stage" -> acquire.thenAcceptAsync(received::add, busyExecutor::add);
            case "copy" -> acquire.copy();
            case "anyOf" -> CompletableFuture.anyOf(acquire, new CompletableFuture<>());
            default -> CompletableFuture.completedFuture(1).thenCompose(value -> acquire);
        }
        timeOut(stage);
        assertThat(acquire.join().isHeld()).isTrue();
    }

    @Test
    void timeoutOfTheFutureItselfIsATimeoutException() {
        assertThat(acquire.orTimeout(0, TimeUnit.SECONDS)
                        .handle((lock, error) -> error)
                        .join())
                .isInstanceOf(TimeoutException.class);
    }

    @Test
    void skippedStageBehindAnotherStageKeepsTheLockAndLogsAWarning() {
        timeOut(acquire.copy().thenAcceptAsync(received::add, busyExecutor::add));
        assertThat(sim.isTaken("x")).isTrue();
        assertThat(sim.warnings).singleElement().asString().contains("stays held");
    }
}
