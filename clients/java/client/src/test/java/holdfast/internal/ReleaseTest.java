package holdfast.internal;

import static holdfast.internal.ScriptedStreams.problem;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.UnavailableException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ReleaseTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");
    private final LockOptions.Builder options = LockOptions.builder();

    private DefaultLock hold() {
        return (DefaultLock) sim.hold(client, "x", options);
    }

    @Test
    void unconfirmedReleaseIsRetriedUntilAnHourAfterTheLease() {
        var lock = hold();
        sim.advance(1_000);
        sim.freeze("a");
        lock.releaseAsync();
        sim.advance(14_000 + 3_599_999);
        assertThat(sim.inFlight()).isNotEmpty();
        sim.advance(1);
        assertThat(sim.inFlight()).isEmpty();
        sim.advance(61_000); // The idle connection closes.
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void releaseWithRejectedCredentialsBacksOffToAMinuteAndEndsWithTheSession() {
        options.ttl(ofMillis(123_500));
        sim.reject(Op.END, 401, "unauthenticated");
        hold().releaseAsync();
        sim.advance(300_000);
        assertThat(sim.sendTimes(Op.END))
                .containsExactly(0L, 500L, 1_500L, 3_500L, 7_500L, 15_500L, 31_500L, 63_500L, 123_500L);
    }

    @ParameterizedTest
    @CsvSource({"100, 500", "8000, 7500"})
    void closeEndsTheRetriesOfAReleaseWithRejectedCredentials(long closeAt, long lastAttemptAt) {
        sim.reject(Op.END, 401, "unauthenticated");
        hold().releaseAsync();
        sim.advance(closeAt);
        client.stop();
        sim.advance(20_000);
        assertThat(sim.sendTimes(Op.END)).endsWith(lastAttemptAt);
    }

    @Test
    void forbiddenReleaseIsNotRetriedAndEachBlockingVariantLogsIt() {
        var lock = hold();
        sim.reject(Op.END, 403, "forbidden");
        assertThat(sim.failure(lock.releaseAsync())).isInstanceOf(RejectedException.class);
        lock.close();
        lock.releaseNow();
        lock.releaseAfter(ofSeconds(1));
        sim.advance(10_000);
        assertThat(sim.sent(Op.END)).hasSize(1);
        assertThat(sim.warnings)
                .hasSize(3)
                .allMatch(text -> text.startsWith("lock \"x\" (token 1) may stay taken until it expires: forbidden"));
    }

    @Test
    void releaseWithAMinimumHoldSucceedsIfTheSessionHasExpired() {
        options.atLeast(ofMillis(500));
        var lock = hold();
        sim.server.expire("x");
        sim.result(lock.releaseAsync());
        sim.advance(1_000);
        assertThat(sim.sent(Op.END)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"0, 0, 1", "999, 1, 1", "1000, 1, 0"})
    void restOfTheMinimumHoldDeterminesWhetherTheSessionIsLeftOrEnded(long rest, int leaves, int ends) {
        options.atLeast(ofSeconds(3));
        var lock = hold();
        sim.advance(3_000 - rest);
        sim.result(lock.releaseAsync());
        sim.advance(rest);
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(sim.sent(Op.RENEW)).hasSize(leaves);
        assertThat(sim.sent(Op.END)).hasSize(ends);
    }

    @Test
    void releaseWaitsForTheEndOfTheSessionIfTheMinimumHoldEndsInFlight() {
        options.atLeast(ofMillis(300));
        var lock = hold();
        sim.faults.put("a", sim.slow(300));
        var release = lock.releaseAsync();
        sim.advance(599);
        assertThat(release).isNotDone();
        sim.advance(1);
        assertThat(release).isCompleted();
    }

    @Test
    void minimumHoldIsKeptIfTheClusterHasAHigherMinimumTtl() {
        options.atLeast(ofSeconds(2));
        var lock = hold();
        var invalid =
                sim.responding(Op.RENEW, 400, 0, problem(400, "invalid-request").toString());
        sim.faults.put(
                "a",
                (node, request) ->
                        (request.fields().number("ttlMs") < 5_000 ? invalid : sim.server).send(node, request));
        sim.result(lock.releaseAsync());
        sim.advance(10_000);
        assertThat(sim.sendTimes(Op.END)).containsExactly(2_000L);
    }

    @Test
    void holdAboveTheMaximumTtlIsRejected() {
        var session = hold().session;
        session.release(ofDays(2).toMillis());
        assertThat(sim.failure(session.ended)).isInstanceOf(RejectedException.class);
        assertThat(sim.isTaken("x")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 5_000})
    void revokedLockIsFreedDespiteItsMinimumHoldBeforeAndAfterTheNotice(long releaseAt) {
        options.atLeast(ofSeconds(10));
        var lock = hold();
        sim.server.revoke("x", 60_000, "");
        sim.advance(releaseAt);
        sim.result(lock.releaseAsync());
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(sim.sent(Op.RENEW)).hasSize(1);
    }

    @Test
    void lostLockIsFreedDespiteItsMinimumHold() {
        options.atLeast(ofSeconds(60));
        var lock = hold();
        sim.suspend(13_500);
        sim.result(lock.releaseAsync());
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void leaseStopsBeforeTheReleaseIsSentAndASecondReleaseHasNoEffect() {
        options.atLeast(ofSeconds(10));
        var lock = hold();
        lock.release(false);
        assertThat(lock.isHeld()).isFalse();
        assertThat(lock.remaining()).isZero();
        assertThat(lock.loss()).isNull();
        lock.release(true);
        sim.advance(9_999);
        assertThat(sim.isTaken("x")).isTrue();
    }

    @Test
    void internalErrorRestartsTheReleaseOfAnExpiredLeaseButNotItsTimeout() {
        var lock = hold();
        sim.freeze("a");
        sim.advance(20_000);
        lock.release(true);
        sim.advance(2_000);
        sim.runOutOfMemory();
        assertThat(sim.inFlight()).extracting(Simulation.Sent::at).containsExactly(22_000L);
        sim.advance(2_999);
        assertThat(lock.session.ended).isNotDone();
        sim.advance(1);
        assertThat(sim.failure(lock.session.ended)).isInstanceOf(UnavailableException.class);
        sim.faults.clear();
        sim.advance(5_000 + 61_000);
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void unconfirmedReleaseOfAClosedClientFailsAfter5Seconds() {
        var lock = hold();
        sim.result(client.stop());
        sim.freeze("a");
        var release = lock.releaseAsync();
        sim.advance(5_000);
        assertThat(sim.failure(release)).hasMessage("no node has confirmed the release");
    }

    @Test
    void releaseThatRunsOutOfMemoryStillStopsTheLeaseAndFreesTheLock() {
        var lock = hold();
        sim.stepsUntilOutOfMemory = 1;
        lock.release(true);
        sim.advance(250);
        assertThat(lock.isHeld()).isFalse();
        assertThat(sim.isTaken("x")).isFalse();
    }
}
