package holdfast.internal;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.UnavailableException;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LeaseTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");

    private static void assertLost(HoldfastLock lock, Reason reason) {
        assertThatThrownBy(lock::check)
                .isInstanceOfSatisfying(
                        LockLostException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    }

    private CompletableFuture<Boolean> reserve(HoldfastLock lock, long millis) {
        return ((DefaultLock) lock).reservation(ofMillis(millis)).start();
    }

    private void assertFreedIn(long millis) {
        sim.advance(millis - 1);
        assertThat(sim.isTaken("x")).isTrue();
        sim.advance(1);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void renewsEveryThirdOfTheTtlUntilTheRelease() {
        var lock = sim.hold(client, "x");
        sim.advance(16_000);
        sim.result(lock.releaseAsync());
        sim.advance(60_000);
        assertThat(sim.sent(Op.RENEW)).extracting(Simulation.Sent::at).containsExactly(5_000L, 10_000L, 15_000L);
        assertLost(lock, Reason.RELEASED);
    }

    @Test
    void partitionedHolderIsNotifiedAfter90PercentOfTheTtlAndBeforeTheNextGrant() {
        var lock = sim.hold(client, "x");
        var losses = new ArrayList<Reason>();
        lock.onLost(loss -> losses.add(loss.reason()));
        var next = sim.rival.acquireAsync("x");
        sim.freeze("a");
        sim.advance(13_499);
        assertThat(losses).isEmpty();
        sim.advance(1);
        assertThat(losses).containsExactly(Reason.EXPIRED);
        assertThat(next).isNotDone();
        sim.advance(1_500);
        assertThat(next).isCompleted();
        assertThat(sim.sent).allMatch(sent -> sent.response().isDone());
    }

    @Test
    void leaseCountsFromTheRequestAndNotFromTheResponse() {
        var lock = sim.hold(client, "x");
        sim.faults.put("a", sim.slow(900));
        sim.advance(5_900);
        assertThat(lock.remaining()).isEqualTo(ofMillis(13_500 - 900));
    }

    @Test
    void suspendEndsTheLeaseWithoutACheckAndALateResponseDoesNotReviveIt() {
        var lock = sim.hold(client, "x");
        var losses = new ArrayList<LockLostException>();
        lock.onLost(losses::add);
        sim.faults.put("a", sim.slow(500));
        sim.advance(5_000);
        sim.suspend(9_000);
        sim.advance(250);
        assertThat(losses).hasSize(1);
        sim.advance(1_000);
        assertLost(lock, Reason.EXPIRED);
    }

    @Test
    void firstCheckAfterAPauseFailsBeforeAnyTimerFires() {
        var lock = sim.hold(client, "x");
        sim.suspend(13_500);
        assertLost(lock, Reason.EXPIRED);
    }

    @Test
    void noticeEndsTheLockAfter90PercentOfTheGracePeriod() {
        var lock = sim.hold(client, "x");
        sim.advance(4_999);
        sim.server.revoke("x", 2_001, "deploy"); // The next renewal reports 2 seconds.
        sim.advance(1_800);
        assertThat(lock.notice().orElseThrow().reason()).isEqualTo("deploy");
        assertThat(lock.isHeld()).isTrue();
        sim.advance(1);
        assertLost(lock, Reason.FREED);
    }

    @Test
    void maximumHoldCountsFromTheGrantAfterALongWait() {
        var first = sim.hold(sim.rival, "x");
        var waiter = client.acquireAsync(
                "x", LockOptions.builder().maxHold(ofSeconds(10)).build());
        sim.advance(12_000);
        first.releaseAsync();
        var lock = sim.result(waiter);
        sim.advance(8_999);
        assertThat(lock.isHeld()).isTrue();
        sim.advance(1);
        assertLost(lock, Reason.MAX_HOLD);
    }

    @Test
    void renewalsStopWithoutProgressAndResumeWithIt() {
        var lock = sim.hold(client, "x", LockOptions.builder().progress(ofSeconds(2)));
        sim.advance(10_000);
        assertThat(sim.sent(Op.RENEW)).isEmpty();
        lock.beat();
        sim.advance(13_499);
        assertThat(lock.isHeld()).isTrue();
        sim.advance(1);
        assertLost(lock, Reason.NO_PROGRESS);
    }

    @ParameterizedTest
    @ValueSource(longs = {1_300, 60_000})
    void minimumHoldOutlastsTheRelease(long atLeast) {
        var lock = sim.hold(client, "x", LockOptions.builder().atLeast(ofMillis(atLeast)));
        sim.advance(1_000);
        lock.releaseAsync();
        assertFreedIn(atLeast - 1_000);
    }

    @Test
    void minimumHoldDoesNotOutlastACrash() {
        sim.hold(client, "x", LockOptions.builder().atLeast(ofSeconds(60)));
        sim.freeze("a");
        assertFreedIn(Simulation.TTL);
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 7_000, 44_000})
    void reservationOutlastsACrash(long crashAt) {
        sim.result(reserve(sim.hold(client, "x"), 60_000));
        sim.advance(crashAt);
        sim.freeze("a");
        assertFreedIn(60_000 - crashAt);
    }

    @Test
    void crashAfterTheReservationFreesTheLockAfterTheTtl() {
        sim.hold(client, "other");
        sim.result(reserve(sim.hold(client, "x"), 60_000));
        sim.advance(100_000);
        sim.freeze("a");
        assertFreedIn(Simulation.TTL);
    }

    @Test
    void reservationOutlastsALossAndTheRelease() {
        var lock = sim.hold(client, "x");
        sim.result(reserve(lock, 60_000));
        sim.freeze("a");
        sim.advance(20_000);
        assertLost(lock, Reason.EXPIRED);
        sim.faults.clear();
        sim.result(lock.releaseAsync());
        assertFreedIn(40_000);
    }

    @Test
    void rejectedReservationLeavesTheLockAsItWas() {
        var lock = sim.hold(client, "x");
        assertThat(sim.failure(reserve(lock, ofDays(2).toMillis()))).isInstanceOf(RejectedException.class);
        sim.advance(60_000);
        assertThat(lock.isHeld()).isTrue();
        lock.releaseAsync();
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void releaseDuringAnOutageFailsAfter5SecondsAndIsStillRetried() {
        var lock = sim.hold(client, "x");
        sim.freeze("a");
        var release = lock.releaseAsync();
        sim.advance(4_999);
        assertThat(release).isNotDone();
        sim.advance(1);
        assertThat(sim.failure(release)).isInstanceOf(UnavailableException.class);
        sim.faults.clear();
        sim.advance(4_000);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void releaseDoesNotWaitForAMinimumHoldBelowTheMinimumTtl() {
        sim.result(sim.hold(client, "x", LockOptions.builder().atLeast(ofMillis(700)))
                .releaseAsync());
        sim.freeze("a");
        assertFreedIn(1_000);
    }

    @Test
    void releaseIsRetriedThroughAnOutageThatOutlastsTheLease() {
        var lock = sim.hold(client, "x");
        sim.outage(lock::releaseAsync, 120_000);
        sim.advance(4_000);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(longs = {400, 10_000})
    void releaseAtATimeShortensTheReservationEvenAfterALoss(long hold) {
        var lock = (DefaultLock) sim.hold(client, "x");
        sim.result(reserve(lock, 600_000));
        sim.freeze("a");
        sim.advance(60_000);
        sim.faults.clear();
        lock.session.release(sim.now() + hold);
        assertFreedIn(hold);
    }

    @Test
    void reservationIsNotConfirmedByAnInternalError() {
        var lock = sim.hold(client, "x");
        sim.freeze("a");
        var reservation = reserve(lock, 600_000);
        sim.advance(0);
        sim.execute(() -> sim.report(new OutOfMemoryError()));
        assertThat(sim.failure(reservation)).hasCauseInstanceOf(OutOfMemoryError.class);
    }

    @Test
    void lockThatIsRenewedUntilReleasedSurvivesAnOutageAndReportsThePossibleLoss() {
        sim.hold(client, "ordinary");
        var lock =
                sim.hold(client, "x", LockOptions.builder().renewUntilReleased().atLeast(ofSeconds(200)));
        sim.outage(() -> {}, 60_000);
        assertLost(lock, Reason.EXPIRED);
        sim.advance(60_000);
        assertThat(sim.isTaken("ordinary")).isFalse();
        lock.releaseAsync();
        assertFreedIn(80_000);
    }

    @Test
    void lockThatIsRenewedUntilReleasedOutlastsTheClientAndThenLeavesNothing() {
        var lock = sim.hold(client, "x", LockOptions.builder().renewUntilReleased());
        sim.result(client.stop());
        assertLost(lock, Reason.CLOSED);
        sim.advance(60_000);
        assertThat(sim.isTaken("x")).isTrue();
        assertThat(sim.sent(Op.RENEW)).hasSize(12);
        sim.result(lock.releaseAsync());
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(sim.isConnected).isFalse();
        sim.result(sim.rival.stop());
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void renewalsUntilReleasedEndWithTheMaximumHoldOrTheGrant() {
        sim.hold(client, "expired", LockOptions.builder().renewUntilReleased());
        sim.hold(client, "revoked", LockOptions.builder().renewUntilReleased());
        sim.hold(client, "x", LockOptions.builder().renewUntilReleased().maxHold(ofSeconds(290)));
        sim.server.expire("expired");
        sim.server.revoke("revoked", 0, "");
        assertFreedIn(290_000);
        sim.sent.clear();
        sim.advance(60_000);
        assertThat(sim.sent).isEmpty();
    }

    @Test
    void leaderThatResignsIsRenewedUntilItsBlockEnds() {
        var lock = (DefaultLock) sim.hold(client, "x");
        lock.session.resign();
        assertLost(lock, Reason.CLOSED);
        sim.advance(4 * Simulation.TTL);
        client.stop();
        sim.advance(4 * Simulation.TTL);
        assertThat(sim.isTaken("x")).isTrue();
        sim.result(lock.releaseAsync());
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void releaseWithRejectedCredentialsFailsAndIsStillRetried() {
        var lock = sim.hold(client, "x");
        sim.faults.put("a", sim.responding(null, 401, 0, "{\"type\": \"/problems/unauthenticated\"}"));
        assertThat(sim.failure(lock.releaseAsync())).isInstanceOf(RejectedException.class);
        sim.advance(500);
        sim.faults.clear();
        assertFreedIn(1_000);
    }
}
