package holdfast.internal;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import holdfast.Notice;
import java.util.ArrayList;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SessionTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");
    private final LockOptions.Builder options = LockOptions.builder();

    private DefaultLock hold() {
        return (DefaultLock) sim.hold(client, "x", options);
    }

    private static CompletableFuture<Boolean> reserve(DefaultLock lock, long millis) {
        return lock.reservation(ofMillis(millis)).start();
    }

    @ParameterizedTest
    @CsvSource({"15000, 250", "1200, 200"})
    void rejectedRenewalIsRetriedAfter250MillisecondsOrASixthOfTheTtl(long ttl, long delay) {
        options.ttl(ofMillis(ttl));
        hold();
        sim.reject(Op.RENEW, 403, "forbidden");
        sim.advance(ttl / 3 + delay);
        assertThat(sim.sendTimes(Op.RENEW)).containsExactly(ttl / 3, ttl / 3 + delay);
    }

    @Test
    void rejectedRenewalOfALostLockIsRetriedAfterASixthOfTheTtl() {
        options.renewUntilReleased();
        hold();
        sim.reject(Op.RENEW, 401, "unauthenticated");
        sim.advance(10_000);
        assertThat(sim.sendTimes(Op.RENEW)).containsExactly(5_000L, 7_500L, 10_000L);
    }

    @ParameterizedTest
    @CsvSource({"401, unauthenticated, 1", "404, session-expired, 0"})
    void lockIsLostAtOnceIfItsSessionOrKeyIsInvalid(int status, String type, int warnings) {
        var lock = hold();
        sim.reject(Op.RENEW, status, type);
        sim.advance(5_000);
        assertThat(lock.loss()).hasFieldOrPropertyWithValue("reason", Reason.SESSION_ENDED);
        assertThat(sim.warnings).hasSize(warnings);
    }

    @Test
    void completedRenewalsAreNotRetained() {
        var lock = hold();
        sim.advance(16_000);
        assertThat(sim.sendTimes(Op.RENEW)).hasSize(3);
        assertThat(lock).hasFieldOrPropertyWithValue("session.renewals", Set.of());
    }

    @Test
    void closeCancelsARenewalInFlightAndALaterOne() {
        var lock = hold();
        sim.freeze("a");
        sim.advance(5_000);
        sim.result(client.stop());
        assertThat(sim.inFlight()).isEmpty();
        assertThat(lock.session.renew(Lane.RENEWAL)).isCompletedExceptionally();
    }

    @Test
    void releaseOfALostLockCancelsItsRenewal() {
        options.renewUntilReleased();
        var lock = hold();
        sim.drop(Op.RENEW);
        sim.advance(14_000);
        assertThat(sim.inFlight()).isNotEmpty();
        sim.result(lock.releaseAsync());
        assertThat(sim.inFlight()).isEmpty();
    }

    @Test
    void revokedLockThatIsRenewedUntilReleasedIsRenewedForTheWholeGracePeriod() {
        options.renewUntilReleased();
        var notices = new ArrayList<Notice>();
        hold().onNotice(notices::add);
        sim.server.revoke("x", 20_000, "deploy");
        sim.advance(5_000);
        assertThat(notices).extracting(Notice::reason).containsExactly("deploy");
        sim.freeze("a");
        sim.advance(14_999);
        assertThat(sim.inFlight()).isNotEmpty();
        sim.advance(1);
        assertThat(sim.inFlight()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"1000", "7000"})
    void resigningLeaderIsRenewedOnlyWhileItMakesProgress(long beatInterval) {
        options.progress(ofSeconds(2));
        var lock = hold();
        lock.session.resign();
        while (sim.now() < 4 * Simulation.TTL) {
            sim.advance(beatInterval);
            lock.beat();
        }
        assertThat(lock.isHeld()).isFalse();
        assertThat(sim.isTaken("x")).isTrue();
        sim.advance(2_000 + Simulation.TTL);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"14000, 0", "14001, 1"})
    void reservationNeedsARequestOnlyIfItOutlastsTheSession(long millis, int requests) {
        var lock = hold();
        sim.advance(1_000);
        assertThat(sim.result(reserve(lock, millis))).isTrue();
        assertThat(sim.sent(Op.RENEW)).hasSize(requests);
    }

    @Test
    void reservationIsNotConfirmedIfTheLeaseStopsFirst() {
        var lock = hold();
        sim.freeze("a");
        var reservation = reserve(lock, 60_000);
        sim.advance(0);
        lock.session.resign();
        assertThat(sim.result(reservation)).isFalse();
        assertThat(sim.result(reserve(lock, 60_000))).isFalse();
        assertThat(sim.sent(Op.RENEW)).hasSize(1);
    }

    @Test
    void reservationIsNotConfirmedByAResponseThatArrivesAfterASuspend() {
        var lock = hold();
        sim.faults.put("a", sim.slow(10));
        var reservation = reserve(lock, 60_000);
        sim.advance(0);
        sim.suspend(13_500);
        sim.advance(10);
        assertThat(reservation).isCompletedWithValue(false);
    }

    @Test
    void reservationIsNotShortenedByALateDuplicateOrAShorterOrRejectedReservation() {
        var lock = hold();
        sim.result(reserve(lock, 20_000));
        sim.result(reserve(lock, 60_000));
        sim.failure(reserve(lock, ofDays(2).toMillis()));
        sim.result(reserve(lock, 30_000));
        sim.server.send(Simulation.NODE, sim.sent(Op.RENEW).get(0).request());
        sim.freeze("a");
        sim.advance(59_999);
        assertThat(sim.isTaken("x")).isTrue();
    }

    @Test
    void reservedLockRejoinsTheBatchOnceItsTtlIsRestored() {
        sim.hold(client, "other");
        sim.result(reserve(hold(), 30_000));
        sim.advance(20_000);
        assertThat(sim.sendTimes(Op.RENEW_MANY)).containsExactly(20_000L);
    }

    @Test
    void lateResponseThatRestoresTheTtlDoesNotAffectANewerReservation() {
        var lock = hold();
        sim.result(reserve(lock, 20_000));
        sim.faults.put("a", sim.slow(50));
        sim.advance(5_000);
        reserve(lock, 60_000);
        sim.advance(10_000);
        sim.freeze("a");
        sim.advance(49_999);
        assertThat(sim.isTaken("x")).isTrue();
        sim.advance(1);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void suspendBeyondAGracePeriodIsReportedBeforeTheNextRenewal() {
        var lock = hold();
        var losses = new ArrayList<Reason>();
        lock.onLost(loss -> losses.add(loss.reason()));
        sim.server.revoke("x", 2_000, "");
        sim.result(client.refresh());
        sim.suspend(2_000);
        sim.advance(250);
        assertThat(losses).containsExactly(Reason.FREED);
    }
}
