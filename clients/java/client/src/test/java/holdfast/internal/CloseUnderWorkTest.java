package holdfast.internal;

import static holdfast.internal.Simulation.TTL;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the lock of a block that is still running when its client is closed. */
class CloseUnderWorkTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");
    private final LockOptions.Builder options = LockOptions.builder();
    private final CompletableFuture<HoldfastLock> granted = new CompletableFuture<>();
    private final CompletableFuture<Boolean> work = new CompletableFuture<>();

    private CompletableFuture<Boolean> startBlock(DefaultClient owner) {
        var result = owner.withLockAsync("x", options.build(), lock -> {
            granted.complete(lock);
            return work;
        });
        sim.result(granted);
        return result;
    }

    @Test
    void blockIsSignaledAndKeepsItsLockAndConnectionUntilItEnds() {
        var nodes = new ScriptedStreams(sim).forwardingTo(sim.server);
        nodes.keepsSpare = false;
        var streaming = nodes.client("a");
        var result = startBlock(streaming);
        sim.result(streaming.stop());
        assertThat(granted.join().isHeld()).isFalse();
        sim.advance(10 * TTL);
        assertThat(sim.isTaken("x")).isTrue();
        assertThat(nodes.dials).hasSize(1);
        work.complete(true);
        assertThat(sim.failure(result)).isInstanceOf(LockLostException.class);
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.warnings).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void blockKeepsItsMinimumHoldOnlyIfItSucceeds(boolean succeeds) {
        options.atLeast(ofMillis(10 * TTL));
        startBlock(client);
        sim.result(client.stop());
        sim.advance(2 * TTL);
        if (succeeds) {
            work.complete(true);
        } else {
            work.completeExceptionally(new InterruptedException());
        }
        sim.advance(7 * TTL);
        assertThat(sim.isTaken("x")).isEqualTo(succeeds);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void maximumHoldOrMissingProgressStillEndsTheLock(boolean hasMaxHold) {
        if (hasMaxHold) {
            options.maxHold(ofMillis(3 * TTL));
        } else {
            options.progress(ofMillis(2 * TTL));
        }
        startBlock(client);
        sim.result(client.stop());
        sim.advance(2 * TTL);
        assertThat(sim.isTaken("x")).isTrue();
        sim.advance(TTL);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void closeDoesNotResumeTheRenewalsOfALostLock() {
        startBlock(client);
        sim.outage(() -> {}, TTL);
        sim.result(client.stop());
        sim.advance(TTL);
        assertThat(sim.isTaken("x")).isFalse();
    }
}
