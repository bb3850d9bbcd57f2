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
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the lock of a block that is still running after an outage, or when its client is closed. */
class RunningWorkTest {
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
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void blockKeepsItsMinimumHoldOnlyIfItSucceeds(boolean succeeds, boolean isClosed) {
        options.atLeast(ofMillis(11 * TTL));
        startBlock(client);
        if (isClosed) {
            sim.result(client.stop());
        } else {
            sim.outage(() -> {}, TTL);
        }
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

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void blockKeepsItsLockAfterAnOutageUntilItEnds(boolean isClosed) {
        var result = startBlock(client);
        sim.outage(() -> {}, 4 * TTL);
        if (isClosed) {
            sim.result(client.stop());
        }
        var successor = sim.rival.acquireAsync("x");
        sim.advance(10 * TTL);
        assertThat(granted.join().isHeld()).isFalse();
        assertThat(successor).isNotDone();
        work.complete(true);
        assertThat(sim.failure(result)).isInstanceOf(LockLostException.class);
        assertThat(successor).isCompleted();
    }

    @Test
    void blockThatStopsAtTheLossDelaysNoSuccessor() {
        startBlock(client);
        granted.join().onLost(work::completeExceptionally);
        sim.outage(() -> {}, TTL);
        sim.advance(TTL / 3);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void renewalsOfABlockEndWithItsSession() {
        startBlock(client);
        sim.outage(() -> {}, TTL);
        sim.server.expire("x");
        sim.advance(TTL);
        sim.sent.clear();
        sim.advance(10 * TTL);
        assertThat(sim.sent(Op.RENEW)).isEmpty();
    }

    @Test
    void beatAfterTheLossForMissingProgressDoesNotResumeTheRenewals() {
        options.progress(ofMillis(900));
        startBlock(client);
        sim.advance(Millis.usable(TTL));
        for (long left = TTL / 10; left > 0; left -= 500) {
            granted.join().beat();
            sim.advance(500);
        }
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void blockWithProgressKeepsItsLockAfterAnOutageOnlyWhileItBeats() {
        options.progress(ofMillis(2 * TTL));
        startBlock(client);
        sim.outage(() -> {}, TTL);
        for (int i = 0; i < 5; i++) {
            granted.join().beat();
            sim.advance(TTL);
        }
        assertThat(sim.isTaken("x")).isTrue();
        sim.advance(2 * TTL);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void lockWithoutABlockIsNotRenewedAfterALoss() {
        sim.hold(client, "x");
        sim.outage(() -> {}, TTL);
        sim.advance(TTL);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void renewalsOfABlockEndWhenItsKeyIsRejected(boolean isAfterOutage) {
        startBlock(client);
        if (isAfterOutage) {
            sim.outage(() -> {}, TTL);
        }
        sim.reject(Op.RENEW, 401, "unauthenticated");
        sim.advance(TTL);
        sim.sent.clear();
        sim.advance(10 * TTL);
        assertThat(sim.sent(Op.RENEW)).isEmpty();
    }
}
