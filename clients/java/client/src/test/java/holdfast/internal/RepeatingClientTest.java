package holdfast.internal;

import static holdfast.internal.IdleSessions.IDLE_RENEWALS_MAX;
import static holdfast.internal.ScriptedStreams.TTL;
import static holdfast.internal.ScriptedStreams.problem;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.internal.ScriptedStreams.Received;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A client that takes locks repeatedly moves to the leader, and keeps one idle session. */
class RepeatingClientTest {
    private static final long REPEAT = 300_000;

    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b");

    private void cycle(LockOptions.Builder options) {
        sim.result(sim.hold(client, "x", options).releaseAsync());
    }

    private void cycle() {
        cycle(LockOptions.builder());
    }

    /** Leaves session s1 idle, and forgets its requests. */
    private void repeat() {
        cycle();
        cycle();
        nodes.received.clear();
    }

    private List<String> requests() {
        return nodes.received.stream()
                .filter(each -> !each.fields().string("op").equals("ping"))
                .map(each -> (each.nodeId() + " " + each.fields().string("op") + " " + each.session()).strip())
                .toList();
    }

    private void assertNextLockUses(String session) {
        sim.advance(0);
        sim.hold(client, "next");
        assertThat(nodes.last("acquire").session()).isEqualTo(session);
    }

    private void assertNothingReported() {
        assertThat(sim.warnings).isEmpty();
        assertThat(client.accessFailure()).isEmpty();
        assertThat(nodes.httpRequests).isEmpty();
        assertThat(nodes.dials).hasSize(1);
    }

    // The kept session

    @Test
    void idleSessionIsRenewedWhenItIsDue() {
        repeat();
        sim.advance(TTL / 3 - 1);
        assertThat(requests()).isEmpty();
        sim.advance(1);
        assertThat(requests()).containsExactly("a renew s1");
    }

    @ParameterizedTest
    @ValueSource(longs = {2_000, 20_000, 100_000})
    void lockAfterAPauseNeedsNoOpenAndNoDial(long pause) {
        repeat();
        sim.advance(pause);
        assertNextLockUses("s1");
        assertThat(nodes.received("open")).isEmpty();
        assertNothingReported();
    }

    @Test
    void sessionEndsAfterTheMaximumOfRenewalsSinceItsLastLock() {
        repeat();
        sim.advance(10 * TTL);
        repeat();
        sim.advance((IDLE_RENEWALS_MAX + 1L) * TTL / 3 - 1);
        assertThat(nodes.received("end")).isEmpty();
        sim.advance(1);
        assertThat(nodes.received("end")).hasSize(1);
        assertThat(nodes.received("renew")).hasSize(IDLE_RENEWALS_MAX);
    }

    @Test
    void sessionAndConnectionEndFiveMinutesAfterTheLastAcquire() {
        var options = LockOptions.builder().ttl(ofSeconds(57));
        cycle(options);
        cycle(options);
        sim.advance(REPEAT - 1);
        assertThat(nodes.received("end")).isEmpty();
        sim.advance(1_000);
        assertThat(nodes.received("end")).hasSize(1);
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void onlyTheMostRecentlyReleasedSessionIsKept() {
        var last = sim.hold(client, "last");
        cycle();
        cycle(LockOptions.builder().ttl(ofMillis(2 * TTL)));
        last.releaseAsync();
        sim.advance(3 * TTL);
        assertThat(nodes.received("end")).extracting(Received::session).containsExactly("s2", "s3");
        assertThat(nodes.received("renew")).extracting(Received::session).containsOnly("s1");
    }

    @Test
    void leaseCountsFromTheSendingOfTheIdleRenewal() {
        repeat();
        nodes.withheld.add("renew");
        sim.advance(TTL / 3 + 500);
        nodes.last("renew").reply(nodes.success("renew"));
        sim.advance(0);
        assertThat(sim.hold(client, "y").remaining()).hasMillis(Millis.usable(TTL) - 500);
    }

    @Test
    void sessionThatIsTakenDuringItsRenewalIgnoresTheResponse() {
        repeat();
        nodes.withheld.add("renew");
        sim.advance(TTL / 2 - 1);
        var lock = sim.hold(client, "y");
        assertThat(requests()).containsExactly("a renew s1", "a renew s1", "a acquire s1");
        nodes.received("renew").get(0).reply(nodes.success("renew"));
        assertNextLockUses("s2");
        assertThat(lock.remaining()).hasMillis(Millis.usable(TTL) - TTL / 2 + 1);
    }

    @Test
    void lateResponseToAnIdleRenewalDoesNotRestoreAnOldSequenceNumber() {
        repeat();
        nodes.withheld.add("renew");
        sim.advance(TTL / 3);
        nodes.withheld.clear();
        cycle();
        nodes.received("renew").get(0).reply(nodes.success("renew"));
        assertNextLockUses("s1");
        assertThat(nodes.last("acquire").fields().number("seq")).isEqualTo(7);
    }

    @Test
    void sessionWithAnUnansweredRenewalEndsAfterHalfItsTtlWithoutARetry() {
        repeat();
        nodes.slow.add("a");
        sim.advance(TTL / 2 - 1);
        assertThat(requests()).containsExactly("a renew s1");
        sim.advance(1);
        assertThat(requests()).containsExactly("a renew s1", "a end s1");
        sim.advance(10 * TTL);
        assertThat(requests()).hasSize(2);
        assertNothingReported();
    }

    @ParameterizedTest
    @CsvSource({"404, session-expired", "401, unauthenticated", "429, overloaded", "503, no-leader"})
    void rejectedRenewalDropsTheSessionSilently(int status, String type) {
        repeat();
        nodes.nextReply.put("renew", problem(status, type));
        sim.advance(TTL / 3);
        assertThat(requests()).containsExactly("a renew s1");
        assertNothingReported();
        assertNextLockUses("s2");
    }

    @Test
    void renewalWithANoticeEndsTheSession() {
        repeat();
        nodes.nextReply.put(
                "renew", nodes.success("renew").with("notices", List.of(new Json().with("endsInMs", 3_000))));
        sim.advance(TTL / 3);
        assertThat(requests()).containsExactly("a renew s1", "a end s1");
        assertNextLockUses("s2");
    }

    @Test
    void newSessionLimitEndsTheSessionInsteadOfItsRenewal() {
        repeat();
        nodes.sessionLimit = "100";
        nodes.dials.get(0).pushState(true);
        sim.advance(TTL);
        assertThat(requests()).containsExactly("a end s1");
    }

    @Test
    void closedStreamDropsTheSessionAndCausesNoDial() {
        repeat();
        sim.advance(1_000);
        nodes.dials.get(0).fail(new IOException("reset"));
        sim.advance(10 * TTL);
        assertThat(requests()).isEmpty();
        assertNothingReported();
        assertNextLockUses("s2");
    }

    @Test
    void sessionIsNotRenewedAfterALongSuspend() {
        repeat();
        sim.suspend(TTL / 6);
        sim.advance(TTL / 3);
        assertThat(requests()).containsExactly("a end s1");
    }

    @Test
    void responseThatArrivesAfterASuspendDoesNotMakeTheSessionUsable() {
        repeat();
        nodes.withheld.add("renew");
        sim.advance(TTL / 3);
        sim.suspend(TTL / 2);
        nodes.last("renew").reply(nodes.success("renew"));
        assertNextLockUses("s2");
    }

    @Test
    void closeEndsTheSessionDuringItsRenewal() {
        repeat();
        nodes.withheld.add("renew");
        sim.advance(TTL / 3);
        sim.result(client.stop());
        assertThat(requests()).containsExactly("a renew s1", "a end s1");
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.hasTimers()).isFalse();
    }

    // The acquires that count

    @Test
    void clientWithOneLockStaysAtItsNode() {
        nodes.leader = "b";
        cycle();
        sim.advance(TTL);
        assertThat(requests()).containsExactly("a open", "a acquire s1", "a release s1", "a end s1");
        assertThat(nodes.dials).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({"0, lock-held, b", "1000, wait-timeout, a"})
    void rejectedAcquireCountsOnlyIfItDoesNotWait(long maxWait, String type, String node) {
        nodes.leader = "b";
        cycle();
        nodes.nextReply.put("acquire", problem(409, type));
        sim.failure(client.acquireAsync(
                "x", LockOptions.builder().maxWait(ofMillis(maxWait)).build()));
        sim.advance(1_000);
        sim.hold(client, "y");
        assertThat(nodes.last("acquire").nodeId()).isEqualTo(node);
    }

    @Test
    void grantThatIsFetchedAgainCountsOnce() {
        nodes.leader = "b";
        var lock = client.acquireAsync(
                "busy", LockOptions.builder().maxHold(ofSeconds(10)).build());
        sim.advance(1_000);
        for (int i = 0; i < 2; i++) {
            nodes.last("acquire").reply(nodes.success("acquire").with("holdEndsInMs", 10_000));
            sim.advance(0);
        }
        sim.result(sim.result(lock).releaseAsync());
        sim.advance(TTL);
        assertThat(nodes.received("acquire")).hasSize(2);
        assertThat(nodes.received("end")).extracting(Received::nodeId).containsExactly("a");
        assertThat(nodes.received("open")).hasSize(1);
    }

    // The move to the leader

    @Test
    void moveReplacesTheIdleSessionSoThatTheThirdAcquireIsOneRequestToTheLeader() {
        nodes.leader = "b";
        repeat();
        sim.advance(200);
        assertThat(requests()).containsExactly("a end s1", "b open");
        assertThat(nodes.last("open").fields().toString())
                .contains("\"ttlMs\":" + TTL, "\"label\":\"test\"", "\"notices\":true");
        sim.advance(20_000);
        assertNextLockUses("s2");
        assertThat(nodes.last("acquire").nodeId()).isEqualTo("b");
        assertThat(nodes.received("open")).hasSize(1);
    }

    @Test
    void leaseOfAReplacementCountsFromTheSendingOfItsOpen() {
        nodes.leader = "b";
        repeat();
        nodes.withheld.addAll(List.of("open", "renew"));
        sim.advance(100);
        assertThat(nodes.received("open")).hasSize(1);
        sim.advance(1_000);
        nodes.last("open").reply(nodes.success("open"));
        sim.advance(0);
        assertThat(sim.hold(client, "y").remaining()).hasMillis(Millis.usable(TTL) - 1_000);
    }

    @Test
    void shortGrantInAReplacementAwaitsANewRenewal() {
        nodes.leader = "b";
        repeat();
        nodes.withheld.add("renew");
        sim.advance(1_000);
        nodes.nextReply.put("acquire", nodes.success("acquire").with("expiresInMs", 500));
        var lock = client.acquireAsync("y");
        sim.advance(0);
        assertThat(nodes.received("renew")).hasSize(2);
        assertThat(lock).isNotDone();
    }

    private HoldfastLock holdDuringMove(LockOptions.Builder options) {
        nodes.leader = "b";
        cycle();
        var lock = sim.hold(client, "y", options);
        sim.advance(1_000);
        nodes.received.clear();
        return lock;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void sessionOfALockThatWasHeldDuringTheMoveIsReplacedAfterItsRelease(boolean keepsSpare) {
        nodes.keepsSpare = keepsSpare;
        sim.result(holdDuringMove(LockOptions.builder()).releaseAsync());
        assertThat(nodes.received("end")).extracting(Received::session).containsExactly("s1");
        assertThat(nodes.received("open")).extracting(Received::nodeId).containsExactly("b");
        assertNextLockUses("s2");
        assertThat(nodes.received("open")).hasSize(1);
    }

    @Test
    void sessionWithAMinimumHoldIsNotReplaced() {
        sim.result(holdDuringMove(LockOptions.builder().atLeast(ofMillis(TTL))).releaseAsync());
        assertThat(nodes.received("open")).isEmpty();
    }

    @Test
    void manyLocksThatWereHeldDuringTheMoveCauseOneOpenWhichCloseDoesNotAwait() {
        nodes.leader = "b";
        var locks = List.of(sim.hold(client, "x"), sim.hold(client, "y"), sim.hold(client, "z"));
        sim.advance(1_000);
        nodes.received.clear();
        nodes.withheld.addAll(List.of("open", "end"));
        locks.forEach(lock -> sim.result(lock.releaseAsync()));
        assertThat(nodes.received("open")).hasSize(1);
        sim.result(client.stop());
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void failoverReplacesNoSession() {
        var lock = sim.hold(client, "held");
        repeat();
        sim.advance(TTL);
        nodes.dials.get(0).fail(new IOException("reset"));
        sim.advance(1_000);
        sim.result(lock.releaseAsync());
        assertThat(nodes.last("end").nodeId()).isEqualTo("b");
        assertThat(nodes.received("open")).isEmpty();
    }

    @Test
    void closeCancelsAHangingDialToTheLeader() {
        nodes.leader = "b";
        nodes.frozen.add("b");
        repeat();
        sim.advance(200);
        assertThat(nodes.connectedNodes()).containsExactly("a", "b");
        sim.result(client.stop());
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.hasTimers()).isFalse();
    }
}
