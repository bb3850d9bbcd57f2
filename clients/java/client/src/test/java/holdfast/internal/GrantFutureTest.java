package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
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
    void stageThatTimesOutInABusyExecutorKeepsTheLockAndLogsOneWarning() {
        timeOut(acquire.thenAcceptAsync(received::add, busyExecutor::add));
        assertThat(received).isEmpty();
        assertThat(sim.warnings).hasSize(1);
        sim.advance(3 * Simulation.TTL);
        assertThat(sim.isTaken("x")).isTrue();
        assertThat(sim.warnings).singleElement().asString().contains("\"x\"", "stays held");
    }

    @Test
    void stageThatItsExecutorRejectsKeepsALockThatWasReadThroughAnyOf() {
        sim.advance(0);
        var lock = (HoldfastLock)
                CompletableFuture.anyOf(acquire, new CompletableFuture<>()).join();
        acquire.thenAcceptAsync(received::add, task -> {
            throw new RejectedExecutionException();
        });
        assertThat(sim.isTaken("x")).isTrue();
        assertThat(lock.isHeld()).isTrue();
    }

    @Test
    void combinedStageThatTimesOutEndsBothWaits() {
        timeOut(client.acquireAsync("x").thenCombine(client.acquireAsync("x"), List::of));
        assertThat(sim.server.waiters("x")).isZero();
        assertThat(sim.warnings).isEmpty();
    }

    @Test
    void grantAfterAComposedTimeoutStaysHeldAndIsLoggedAfterOneTtl() {
        var holder = sim.result(acquire);
        timeOut(CompletableFuture.completedFuture("x")
                .thenCompose(client::acquireAsync)
                .thenAccept(HoldfastLock::close));
        sim.advance(Simulation.TTL);
        holder.releaseAsync();
        sim.advance(Simulation.TTL - 1);
        assertThat(sim.warnings).isEmpty();
        sim.advance(1);
        assertThat(sim.warnings).singleElement().asString().contains("\"x\"");
        assertThat(sim.isTaken("x")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"join", "get", "token", "check", "release"})
    void grantThatIsUsedIsNotLogged(String use) throws Exception {
        client.acquireAsync("unused");
        sim.advance(0);
        switch (use) {
            case "join" -> acquire.join();
            case "get" -> acquire.get();
            case "token" -> acquire.thenApply(HoldfastLock::token);
            case "check" -> acquire.thenAccept(HoldfastLock::check);
            default -> acquire.thenCompose(HoldfastLock::releaseAsync);
        }
        sim.advance(3 * Simulation.TTL);
        assertThat(sim.warnings).singleElement().asString().doesNotContain("\"x\"");
    }

    @Test
    void manyUnusedGrantsShareOneWarningWithTenNames() {
        IntStream.range(1, 25).forEach(i -> client.acquireAsync("x" + i));
        sim.advance(3 * Simulation.TTL);
        assertThat(sim.warnings).singleElement().asString().contains("\"x9\" and 15 more");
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
