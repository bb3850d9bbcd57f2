package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockLostException.Reason;
import holdfast.Notice;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a lease without a client, whose timers would hide a missing alarm. */
class LeaseStateTest {
    private final Simulation sim = new Simulation();
    private final Lease lease = new Lease(sim, 10_000, 0);
    private final List<Reason> losses = new ArrayList<>();

    private static List<Json> noticeEndingIn(long millis) {
        return List.of(new Json().with("by", "operator").with("endsInMs", millis));
    }

    private void assertNotifiedAt(long time, Reason reason) {
        lease.onLoss(losses::add);
        sim.advance(time - 1 - sim.now());
        assertThat(losses).isEmpty();
        sim.advance(1);
        assertThat(losses).containsExactly(reason);
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void responseToAnOlderRenewalDoesNotShortenTheLease() {
        sim.advance(3_000);
        lease.extend(2_000, List.of());
        lease.extend(1_000, List.of());
        assertThat(lease.expiresAt()).isEqualTo(12_000);
        assertNotifiedAt(11_000, Reason.EXPIRED);
    }

    @ParameterizedTest
    @ValueSource(longs = {4_000, 9_000})
    void firstOfTheEarliestLimitsDeterminesTheEndAndTheReason(long limit) {
        lease.endBy(limit, Reason.MAX_HOLD);
        lease.endBy(limit, Reason.FREED);
        lease.endBy(limit + 1, Reason.FREED);
        assertNotifiedAt(limit, Reason.MAX_HOLD);
    }

    @ParameterizedTest
    @CsvSource({"9000, NO_PROGRESS", "9001, EXPIRED"})
    void lossIsAttributedToTheWorkOnlyIfItHasStalled(long interval, Reason reason) {
        lease.beat(interval);
        assertNotifiedAt(9_000, reason);
    }

    @ParameterizedTest
    @CsvSource({"1999, 10999", "2000, 9000"})
    void renewalCountsOnlyIfItWasSentBeforeTheWorkStalled(long sentAt, long lostAt) {
        lease.beat(2_000);
        sim.advance(3_000);
        lease.extend(sentAt, List.of());
        assertNotifiedAt(lostAt, Reason.NO_PROGRESS);
    }

    @ParameterizedTest
    @CsvSource({"1999, false", "2000, true"})
    void beatReportsAndEndsAStall(long elapsed, boolean isStalled) {
        lease.beat(2_000);
        sim.advance(elapsed);
        assertThat(lease.isStalled()).isEqualTo(isStalled);
        assertThat(lease.beat(2_000)).isEqualTo(isStalled);
        assertThat(lease.isStalled()).isFalse();
    }

    @Test
    void leaseThatHasRunOutIgnoresRenewalsNoticesBeatsAndTheRelease() {
        lease.beat(8_500);
        sim.suspend(9_000);
        lease.extend(8_000, noticeEndingIn(5_000));
        lease.beat(2_000);
        lease.stop(Reason.RELEASED);
        assertThat(lease.notice()).isNull();
        assertThat(lease.stopReason()).isEqualTo(Reason.NO_PROGRESS);
    }

    @ParameterizedTest
    @CsvSource({"8000, 5500, FREED", "4000, 4000, MAX_HOLD"})
    void deadlineOfANoticeIsTheEndOfTheLease(long maxHold, long endsAt, Reason reason) {
        var notices = new ArrayList<Notice>();
        lease.onNotice(notices::add);
        lease.endBy(maxHold, Reason.MAX_HOLD);
        sim.advance(2_000);
        Instant before = Instant.now();
        lease.extend(1_000, noticeEndingIn(5_000));
        assertThat(notices).extracting(Notice::by).containsExactly("operator");
        assertThat(notices.get(0).deadline().minusMillis(endsAt - 2_000)).isBetween(before, Instant.now());
        assertNotifiedAt(endsAt, reason);
    }

    @Test
    void releaseIsNoLossAndCancelsTheAlarm() {
        lease.onLoss(losses::add);
        lease.stop(Reason.RELEASED);
        assertThat(sim.hasTimers()).isFalse();
        sim.advance(10_000);
        assertThat(losses).isEmpty();
    }

    @Test
    void listenerThatIsAddedAfterASuspendRunsAtOnce() {
        sim.suspend(9_000);
        lease.onStop(losses::add);
        assertThat(losses).containsExactly(Reason.EXPIRED);
    }

    @Test
    void redeliveryNotifiesOnlyAfterALossAndOnlyOnce() {
        lease.onLoss(losses::add);
        lease.redeliverLoss();
        sim.advance(0);
        assertThat(losses).isEmpty();
        sim.suspend(9_000);
        lease.redeliverLoss();
        lease.redeliverLoss();
        sim.advance(0);
        assertThat(losses).containsExactly(Reason.EXPIRED);
    }
}
