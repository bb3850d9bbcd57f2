package holdfast.internal;

import static holdfast.internal.ScriptedStreams.TTL;
import static holdfast.internal.ScriptedStreams.problem;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.UnavailableException;
import holdfast.internal.ScriptedStreams.Received;
import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IdleSessionsTest {
    private static final LockOptions NO_WAIT =
            LockOptions.builder().maxWait(ofMillis(0)).build();

    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b");

    private void cycle() {
        sim.result(sim.hold(client, "x").releaseAsync());
    }

    private void assertNotReused() {
        sim.advance(0);
        sim.hold(client, "next");
        assertThat(nodes.last("acquire").session()).isEqualTo("s2");
    }

    @Test
    void warmCycleTakesTwoRequestsThatAcknowledgeTheirPredecessors() {
        cycle();
        cycle();
        assertThat(nodes.received)
                .extracting(Received::fields)
                .extracting(each -> each.string("op") + " " + each.number("seq") + "/" + each.number("seqDone"))
                .containsExactly("open 0/0", "acquire 1/0", "release 2/1", "acquire 3/2", "release 4/3");
    }

    @Test
    void leaseOfAReusedSessionMovesOnlyWithTheResponseToARenewal() {
        cycle();
        sim.advance(1_000);
        nodes.withheld.add("renew");
        var lock = sim.hold(client, "y");
        assertThat(nodes.dials.get(0).messages).last().asString().contains("renew", "acquire");
        assertThat(lock.remaining()).hasMillis(Millis.usable(TTL) - 1_000);
        nodes.last("renew").reply(nodes.success("renew"));
        sim.advance(0);
        assertThat(lock.remaining()).hasMillis(Millis.usable(TTL));
    }

    @Test
    void idleSessionEndsWhenItsRenewalWouldBeDue() {
        cycle();
        sim.advance(TTL / 3 - 1);
        assertThat(nodes.received("end")).isEmpty();
        sim.advance(1);
        assertThat(nodes.received("end")).hasSize(1);
        assertThat(nodes.received("renew")).isEmpty();
    }

    @Test
    void poolIsBoundedAndCloseLeavesNothing() {
        var locks = IntStream.range(0, IdleSessions.MAX_SIZE + 10)
                .mapToObj(i -> sim.hold(client, "x" + i))
                .toList();
        locks.forEach(lock -> lock.releaseAsync());
        sim.advance(0);
        assertThat(nodes.received("end")).hasSize(10);
        sim.result(client.stop());
        assertThat(nodes.received("end")).hasSameSizeAs(locks);
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void earlierHandleAndItsNoticeDoNotAffectTheNextLock() {
        var first = sim.hold(client, "x");
        sim.result(first.releaseAsync());
        var second = sim.hold(client, "x");
        var notice = new Json().with("token", first.token()).with("endsInMs", 0);
        nodes.nextReply.put("renew", nodes.success("renew").with("notices", List.of(notice)));
        first.releaseAsync();
        sim.advance(TTL);
        assertThat(second.isHeld()).isTrue();
        assertThat(nodes.received("release")).hasSize(1);
        assertThat(nodes.received("end")).isEmpty();
    }

    @Test
    void idleSessionThatHasExpiredIsReplaced() {
        cycle();
        nodes.nextReply.put("acquire", problem(404, "session-expired"));
        assertNotReused();
    }

    @Test
    void sessionWithAnotherTtlIsNotReused() {
        sim.hold(client, "x", LockOptions.builder().ttl(ofMillis(TTL + 1))).releaseAsync();
        assertNotReused();
    }

    @Test
    void accountWithASessionLimitHasNoIdleSessions() {
        nodes.sessionLimit = "100";
        cycle();
        assertThat(nodes.received("end")).hasSize(1);
    }

    @Test
    void rejectedReleaseEndsTheSession() {
        nodes.nextReply.put("release", problem(409, "not-holder"));
        cycle();
        assertThat(nodes.received("end")).hasSize(1);
        assertNotReused();
    }

    @Test
    void sessionIsNotReusedOnAnotherStream() {
        var lock = sim.hold(client, "x");
        nodes.slow.add("a");
        lock.releaseAsync();
        sim.advance(600);
        assertThat(nodes.last("release").nodeId()).isEqualTo("b");
        assertNotReused();
    }

    @Test
    void releaseThatWasResentAsAnEndPreventsReuse() {
        var lock = sim.hold(client, "x");
        nodes.withheld.addAll(List.of("release", "end"));
        nodes.dialError = new Dialer.HandshakeException(404, null);
        nodes.isHttpDown = true;
        lock.releaseAsync();
        sim.advance(1_500);
        assertThat(nodes.httpRequests).extracting(Request::op).contains(Op.END);
        nodes.last("release").reply(nodes.success("release"));
        assertNotReused();
    }

    @Test
    void noticePreventsReuse() {
        var lock = sim.hold(client, "x");
        nodes.dials.get(0).pushNotice("s1");
        lock.releaseAsync();
        assertNotReused();
    }

    @Test
    void minimumHoldPreventsReuseAndItsProbeContinuesTheSequence() {
        cycle();
        sim.hold(client, "x", LockOptions.builder().atLeast(ofMillis(2 * TTL))).releaseAsync();
        assertThat(nodes.last("renew").fields().number("seq")).isEqualTo(3);
        assertThat(nodes.last("acquire").fields().number("seq")).isEqualTo(4);
        assertNotReused();
    }

    @Test
    void reservationThatHasChangedTheTtlPreventsReuse() {
        var lock = (DefaultLock) sim.hold(client, "x");
        sim.result(lock.reservation(ofMillis(10 * TTL)).start());
        lock.release(true);
        assertNotReused();
    }

    @Test
    void sessionThatIsRenewedAfterALossIsEndedByItsRelease() {
        var lock = sim.hold(client, "x", LockOptions.builder().renewUntilReleased());
        sim.suspend(TTL);
        sim.advance(TTL);
        assertThat(nodes.received("renew")).isNotEmpty();
        sim.result(lock.releaseAsync());
        assertThat(nodes.received("release")).isEmpty();
        assertNotReused();
    }

    @ParameterizedTest
    @CsvSource({"60000, 0", "60001, 1"})
    void sessionIsKeptOnlyIfItsTtlIsAtMostAMinute(long ttl, int ends) {
        sim.result(
                sim.hold(client, "x", LockOptions.builder().ttl(ofMillis(ttl))).releaseAsync());
        assertThat(nodes.received("end")).hasSize(ends);
    }

    @ParameterizedTest
    @CsvSource({"120, 0", "121, 1"})
    void reusedSessionIsRenewedIfOverHalfAPercentOfItsTtlHavePassed(long idleFor, int renewals) {
        sim.advance(1_000);
        cycle();
        sim.advance(idleFor);
        sim.hold(client, "y");
        assertThat(nodes.received("renew")).hasSize(renewals);
    }

    @ParameterizedTest
    @CsvSource({"2999, s1", "3000, s2"})
    void sessionIsReusedAfterASuspendOnlyWithinHalfItsTtl(long suspendedFor, String session) {
        cycle();
        sim.suspend(suspendedFor);
        sim.hold(client, "y");
        assertThat(nodes.last("acquire").session()).isEqualTo(session);
    }

    @Test
    void sessionIsReusedByOnlyOneLockAtATime() {
        cycle();
        sim.hold(client, "y");
        assertNotReused();
    }

    @Test
    void eachIdleSessionExceptTheNewestEndsAtItsOwnTime() {
        var first = sim.hold(client, "first");
        sim.advance(500);
        cycle();
        first.releaseAsync();
        sim.hold(client, "newest", LockOptions.builder().ttl(ofMillis(2 * TTL))).releaseAsync();
        sim.advance(TTL / 3 - 1);
        assertThat(nodes.received("end")).extracting(Received::session).containsExactly("s1");
        sim.advance(1);
        assertThat(nodes.received("end")).extracting(Received::session).containsExactly("s1", "s2");
    }

    @Test
    void closeLeavesNoTimerOfSessionsWithDifferentTtls() {
        sim.result(sim.hold(client, "x", LockOptions.builder().ttl(ofMillis(2 * TTL)))
                .releaseAsync());
        cycle();
        sim.result(client.stop());
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void newSessionLimitEndsTheIdleSessions() {
        cycle();
        nodes.sessionLimit = "100";
        nodes.dials.get(0).pushState(true);
        assertNotReused();
        assertThat(nodes.last("end").session()).isEqualTo("s1");
    }

    @Test
    void noticeDuringTheReleasePreventsReuse() {
        nodes.withheld.add("release");
        sim.hold(client, "x").releaseAsync();
        sim.advance(0);
        nodes.dials.get(0).pushNotice("s1");
        nodes.last("release").reply(nodes.success("release"));
        assertNotReused();
        assertThat(nodes.received("renew")).isEmpty();
    }

    @Test
    void noticeForAnotherSessionAllowsReuse() {
        var lock = sim.hold(client, "x");
        nodes.dials.get(0).pushNotice("other");
        sim.result(lock.releaseAsync());
        assertThat(nodes.received("end")).isEmpty();
    }

    @Test
    void noticeForTheGrantOfAReusedSessionEndsItsLock() {
        cycle();
        var lock = sim.hold(client, "x");
        var notice = new Json().with("token", lock.token()).with("endsInMs", 0);
        nodes.nextReply.put("renew", nodes.success("renew").with("notices", List.of(notice)));
        nodes.dials.get(0).pushNotice("s1");
        sim.advance(0);
        assertThat(lock.isHeld()).isFalse();
    }

    @Test
    void releaseThatFallsBackToHttpIsConfirmedByOneEnd() {
        var lock = sim.hold(client, "x");
        nodes.dialError = new Dialer.HandshakeException(404, null);
        nodes.withheld.add("release");
        nodes.isHttpDown = true;
        var release = lock.releaseAsync();
        sim.advance(600);
        nodes.isHttpDown = false;
        sim.advance(2_000);
        assertThat(release).isCompleted();
        assertThat(nodes.httpRequests).extracting(Request::op).containsOnlyOnce(Op.END);
    }

    private Json nextGrantExpiresIn(long millis) {
        Json grant = nodes.success("acquire").with("expiresInMs", millis);
        nodes.nextReply.put("acquire", grant);
        return grant;
    }

    private void reconnect() {
        nodes.dials.get(0).fail(new IOException("reset"));
        sim.advance(0);
        sim.result(client.holdersAsync("x"));
    }

    @Test
    void grantWithLessTimeThanAssumedAwaitsANewRenewalWhichStartsTheLease() {
        cycle();
        sim.advance(1_000);
        nextGrantExpiresIn(500);
        nodes.withheld.add("renew");
        var acquire = client.acquireAsync("y");
        sim.advance(0);
        nodes.received("renew").get(0).reply(nodes.success("renew"));
        sim.advance(10);
        assertThat(acquire).isNotDone();
        nodes.received("renew").get(1).reply(nodes.success("renew"));
        assertThat(sim.result(acquire).remaining()).hasMillis(Millis.usable(TTL) - 10);
    }

    @ParameterizedTest
    @CsvSource({"5870, 9000, 0", "5869, 9000, 1", "2000, 2000, 0", "1999, 2000, 1"})
    void grantNeedsARenewalIfItLacksOverHalfAPercentOfTheTtlUnlessTheMaximumHoldExplainsThat(
            long expiresIn, long maxHold, int renewals) {
        cycle();
        sim.advance(100);
        nextGrantExpiresIn(expiresIn).with("holdEndsInMs", maxHold);
        sim.hold(client, "y", LockOptions.builder().maxHold(ofMillis(maxHold)));
        assertThat(nodes.received("renew")).hasSize(renewals);
    }

    @Test
    void shortGrantWhoseSessionThenExpiresIsReplaced() {
        cycle();
        nextGrantExpiresIn(1);
        nodes.nextReply.put("renew", problem(404, "session-expired"));
        assertNotReused();
    }

    @Test
    void shortGrantOfARevokedSessionIsReplaced() {
        cycle();
        nextGrantExpiresIn(3_000);
        nodes.nextReply.put(
                "renew", nodes.success("renew").with("notices", List.of(new Json().with("endsInMs", 3_000))));
        assertNotReused();
    }

    @Test
    void idleSessionOfAClosedStreamIsNeitherReusedNorEnded() {
        cycle();
        reconnect();
        assertNotReused();
        sim.advance(TTL);
        assertThat(nodes.received("end")).isEmpty();
        assertThat(nodes.httpRequests).isEmpty();
    }

    @Test
    void endOfAnIdleSessionIsNotRetriedOnAnotherConnection() {
        cycle();
        nodes.withheld.add("end");
        sim.advance(TTL);
        reconnect();
        sim.advance(TTL);
        assertThat(nodes.received("end")).hasSize(1);
        assertThat(nodes.httpRequests).isEmpty();
    }

    @Test
    void sessionThatMayHaveLostANoticeWithItsStreamIsEndedByItsRelease() {
        var lock = sim.hold(client, "x");
        nodes.withheld.add("renew");
        reconnect();
        sim.result(lock.releaseAsync());
        assertThat(nodes.received("end")).hasSize(1);
        assertNotReused();
    }

    @Test
    void noticeForAnIdleSessionPreventsReuse() {
        cycle();
        nodes.dials.get(0).pushNotice("s1");
        assertNotReused();
    }

    private void failToAcquire(String type) {
        nodes.nextReply.put("acquire", problem(409, type));
        assertThat(sim.failure(client.acquireAsync("x", NO_WAIT))).isNotInstanceOf(UnavailableException.class);
    }

    @ParameterizedTest
    @CsvSource({"lock-held", "already-done"})
    void sessionIsReusedAfterASkipOrAFailedTryAcquireAndEndedByClose(String type) {
        failToAcquire(type);
        failToAcquire(type);
        sim.result(client.stop());
        assertThat(nodes.received)
                .extracting(Received::fields)
                .extracting(each -> each.string("op") + " " + each.number("seq") + "/" + each.number("seqDone"))
                .containsExactly("open 0/0", "acquire 1/0", "acquire 2/1", "end 0/0");
        assertThat(sim.hasTimers()).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"resent acquire", "notice", "session limit", "another rejection"})
    void sessionOfARejectedAcquireIsEndedUnlessTheRejectionWasOrdinary(String cause) {
        nodes.sessionLimit = cause.equals("session limit") ? "100" : "null";
        nodes.withheld.add("acquire");
        var acquire = client.acquireAsync("x", NO_WAIT);
        sim.advance(0);
        if (cause.equals("resent acquire")) {
            nodes.last("acquire").reply(problem(503, "no-leader"));
            sim.advance(100);
        } else if (cause.equals("notice")) {
            nodes.dials.get(0).pushNotice("s1");
        }
        nodes.last("acquire").reply(problem(409, cause.equals("another rejection") ? "mode-conflict" : "lock-held"));
        assertThat(sim.failure(acquire)).isInstanceOf(RejectedException.class);
        assertThat(nodes.received("end")).extracting(Received::session).containsExactly("s1");
    }

    @Test
    void rejectedAcquirePassesOnItsRenewalAndThePreviousToken() {
        cycle();
        sim.advance(1_000);
        failToAcquire("lock-held");
        var lock = sim.hold(client, "y");
        assertThat(nodes.received("open")).hasSize(1);
        assertThat(nodes.received("renew")).hasSize(1);
        var notice = new Json().with("token", lock.token() - 1).with("endsInMs", 0);
        nodes.nextReply.put("renew", nodes.success("renew").with("notices", List.of(notice)));
        sim.advance(TTL);
        assertThat(lock.isHeld()).isTrue();
    }
}
