package holdfast.internal;

import static holdfast.internal.ScriptedStreams.TTL;
import static holdfast.internal.ScriptedStreams.problem;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockOptions;
import holdfast.internal.ScriptedStreams.Received;
import java.io.IOException;
import java.net.ConnectException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class StreamConnectionTest {
    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b", "c");
    private final DefaultClient oneAddress = nodes.client("a");

    private void startWaiters(DefaultClient owner, int count) {
        IntStream.range(0, count).forEach(i -> owner.acquireAsync("busy"));
        sim.advance(0);
    }

    @Test
    void tenThousandWaitersUseOneConnectionAndOneToReconnect() {
        var options = LockOptions.builder().ttl(ofMinutes(10)).build();
        IntStream.range(0, 10_000).forEach(i -> client.acquireAsync("busy", options));
        sim.advance(0);
        assertThat(nodes.dials).hasSize(1);
        nodes.received.clear();
        nodes.dials.get(0).close();
        sim.advance(0);
        assertThat(nodes.received("acquire").stream().map(Received::session).distinct())
                .hasSize(10_000);
        assertThat(nodes.dials).hasSize(2);
        assertThat(nodes.httpRequests).isEmpty();
    }

    @Test
    void burstSharesOneConnectionAndFewMessagesWithinTheLimits() {
        var options = LockOptions.builder().value("€".repeat(300)).build();
        var locks = IntStream.range(0, 1_500)
                .mapToObj(i -> client.acquireAsync("x" + i, options))
                .toList();
        sim.advance(TTL / 2);
        assertThat(locks).allMatch(lock -> lock.isDone() && lock.join().isHeld());
        assertThat(nodes.httpRequests).isEmpty();
        assertThat(nodes.dials).hasSize(1);
        assertThat(nodes.dials.get(0).messages)
                .hasSizeLessThan(100)
                .allMatch(message -> message.getBytes(UTF_8).length < StreamConnection.BATCH_BYTES)
                .allMatch(message -> Json.parseArray(message).size() <= ScriptedStreams.MESSAGE_REQUESTS);
    }

    @Test
    void oversizedRequestUsesHttpAndKeepsTheStream() {
        sim.hold(client, "x".repeat(ScriptedStreams.MESSAGE_BYTES));
        sim.result(client.holdersAsync("a+b c/é"));
        assertThat(nodes.httpRequests).extracting(Request::op).containsExactly(Op.ACQUIRE);
        assertThat(nodes.last("get").fields().string("name")).isEqualTo("a+b c/é");
        assertThat(nodes.dials).hasSize(1);
    }

    @Test
    void renewalOvertakesTheAcquiresThatTheNodeHasNotRead() {
        sim.hold(client, "x");
        startWaiters(client, 1_000);
        nodes.withheld.add("ping");
        nodes.received.clear();
        nodes.dials.get(0).close(); // The acquire window does not limit resent waits.
        sim.advance(0);
        nodes.received.removeAll(nodes.received("renew"));
        nodes.dials.get(1).pushNotice("s1");
        sim.advance(0);
        assertThat(nodes.received("renew")).hasSize(1);
        assertThat(nodes.received("acquire")).hasSizeBetween(1, ScriptedStreams.MESSAGE_REQUESTS);
    }

    @Test
    void waitIsResumedBeforeTheNodeWouldEndIt() {
        var waiter = client.acquireAsync("busy");
        sim.advance(1_799_999);
        assertThat(nodes.received("acquire")).hasSize(1);
        sim.advance(500);
        assertThat(nodes.received("acquire"))
                .hasSize(2)
                .allMatch(each ->
                        each.fields().number("seq") == 1 && !each.fields().has("pollMs"));
        nodes.last("acquire").reply(nodes.success("acquire"));
        assertThat(sim.result(waiter).isHeld()).isTrue();
    }

    @Test
    void waitersOfAClosedStreamResumeAtOnceAndNotOverHttp() {
        startWaiters(oneAddress, 1_500);
        nodes.received.clear();
        nodes.dials.get(0).close();
        sim.advance(0);
        assertThat(nodes.received("acquire")).hasSize(1_500);
        assertThat(nodes.httpRequests).isEmpty();
    }

    @Test
    void supersededWaiterResumesOnTheSameStream() {
        startWaiters(client, 1);
        nodes.last("acquire").reply(problem(504, "outcome-unknown"));
        sim.advance(50);
        assertThat(nodes.received("acquire")).extracting(Received::nodeId).containsExactly("a", "a");
    }

    @ParameterizedTest
    @ValueSource(strings = {"{status: 409, type: '/problems/lock-held'}", "{status: 200, token: 7, expiresInMs: 0}"})
    void waiterThatWasDequeuedOrHasMissedItsGrantQueuesAgain(String reply) {
        var waiter = client.acquireAsync("busy");
        sim.advance(0);
        nodes.last("acquire").reply(Json.parse(reply));
        sim.advance(0);
        assertThat(waiter).isNotDone();
        assertThat(nodes.received("acquire")).extracting(Received::session).containsExactly("s1", "s2");
    }

    @Test
    void clientBehindOneAddressSkipsTheSlowNodeAndAHangingDial() {
        nodes.balance("a", "a", "b", "c");
        nodes.isHttpDown = true;
        var lock = sim.hold(oneAddress, "x");
        nodes.slow.add("a");
        nodes.frozen.add("b");
        sim.advance(Millis.usable(TTL) - 500);
        assertThat(nodes.last("renew").nodeId()).isEqualTo("c");
        sim.advance(10 * TTL);
        assertThat(lock.isHeld()).isTrue();
    }

    @Test
    void searchForAnotherNodeOfASingleNodeClusterBacksOff() {
        var lock = sim.hold(oneAddress, "x");
        nodes.slow.add("a");
        lock.releaseAsync();
        sim.advance(60_000);
        // The backoff allows 25 dials, and a client with one address makes up to five extra dials.
        assertThat(nodes.dials).hasSizeBetween(2, 25 + 5);
        // A dial that completes during a ping replaces the connection, which then drains for 30 s.
        nodes.slow.clear();
        sim.advance(35_000);
        assertThat(nodes.connectedNodes()).hasSizeBetween(1, 2);
    }

    @Test
    void waiterWithALongTtlLeavesAFrozenNodeAfterAPing() {
        nodes.balance("a", "b");
        oneAddress.acquireAsync("busy", LockOptions.builder().ttl(ofMinutes(10)).build());
        sim.advance(1_000);
        nodes.frozen.add("a");
        sim.advance(1_500);
        assertThat(nodes.dials).hasSize(1);
        sim.advance(500);
        assertThat(nodes.last("acquire").nodeId()).isEqualTo("b");
    }

    @Test
    void clientLeavesANodeThatIsNotReadyAndRenewsBeforeItResumes() {
        sim.hold(client, "x");
        startWaiters(client, 1);
        nodes.received.clear();
        nodes.dials.get(0).pushState(false);
        sim.advance(0);
        assertThat(nodes.received)
                .extracting(each -> each.fields().string("op") + " " + each.nodeId())
                .containsExactly("renew b", "renew b", "acquire b");
    }

    @Test
    void addressThatRejectsTheUpgradeUsesHttpAndKeepsLookingForAStream() {
        nodes.dialError = new Dialer.HandshakeException(404, null);
        var lock = sim.hold(oneAddress, "x");
        sim.advance(120_000);
        assertThat(nodes.dials).hasSizeBetween(6, 9);
        nodes.dialError = null;
        sim.advance(63_000);
        assertThat(nodes.received("renew")).isNotEmpty();
        assertThat(lock.isHeld()).isTrue();
        assertThat(sim.warnings).singleElement().asString().contains("using HTTP", "404");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void proxyThatHangsOrDropsUpgradesLeadsToHttp(boolean hangs) {
        nodes.frozen.add("a");
        nodes.dialError = hangs ? null : new IOException("reset");
        var lock = oneAddress.acquireAsync("x");
        sim.advance(hangs ? 4_000 : 0);
        assertThat(lock).isCompleted();
        startWaiters(oneAddress, 100);
        sim.advance(11_000);
        assertThat(lock.join().isHeld()).isTrue();
        assertThat(nodes.httpRequests.stream()
                        .filter(each -> each.isWait())
                        .map(each -> each.fields().string("session"))
                        .distinct())
                .hasSize(101);
        assertThat(sim.warnings).filteredOn(text -> text.contains("using HTTP")).hasSize(1);
    }

    @Test
    void slowHandshakeEndsTheFallbackWhenItCompletes() {
        nodes.frozen.add("a");
        oneAddress.acquireAsync("x");
        sim.advance(15_000);
        assertThat(sim.warnings).filteredOn(text -> text.contains("using HTTP")).hasSize(1);
        nodes.frozen.clear();
        nodes.dials.get(0).pushState(true);
        sim.advance(0);
        assertThat(nodes.received("renew")).hasSize(1);
    }

    @Test
    void outageSendsNoWaiterOverHttpAndDoesNotDisableStreaming() {
        startWaiters(oneAddress, 100);
        nodes.dialError = new ConnectException("cannot connect");
        nodes.isHttpDown = true;
        nodes.dials.get(0).close();
        sim.advance(3_000);
        nodes.received.clear();
        nodes.isHttpDown = false;
        oneAddress.holdersAsync("x");
        sim.advance(0);
        nodes.dialError = null;
        sim.advance(1_000);
        assertThat(nodes.received("acquire")).hasSizeGreaterThanOrEqualTo(100);
        assertThat(nodes.httpRequests).extracting(Request::op).doesNotContain(Op.ACQUIRE);
        assertThat(sim.warnings).filteredOn(text -> text.contains("using HTTP")).isEmpty();
    }

    @Test
    void noticeIsFetchedAtOnceAlthoughARenewalIsInFlight() {
        var lock = sim.hold(client, "x");
        nodes.withheld.add("renew");
        sim.advance(TTL / 3);
        nodes.withheld.clear();
        nodes.nextReply.put("renew", problem(404, "session-expired"));
        nodes.dials.get(0).pushNotice("s1");
        sim.advance(0);
        assertThat(lock.isHeld()).isFalse();
    }

    @Test
    void newKeyIsSentOnTheStreamAndItsRejectionOpensANewOne() {
        startWaiters(client, 1);
        nodes.newKey = "second";
        sim.advance(1_500);
        assertThat(nodes.last("authenticate").fields().string("key")).isEqualTo("second");
        assertThat(nodes.received("acquire")).hasSize(1);
        nodes.newKey = "another account";
        nodes.nextReply.put("authenticate", problem(403, "forbidden"));
        sim.advance(1_500);
        assertThat(nodes.last("acquire").connection()).isNotSameAs(nodes.dials.get(0));
    }

    @ParameterizedTest
    @CsvSource({"401, 5000", "429, 1000", "503, 1000"})
    void newKeyIsRetriedOnTheSameStreamAfterAnError(int status, long delay) {
        startWaiters(client, 1);
        nodes.newKey = "second";
        nodes.nextReply.put("authenticate", new Json().with("status", status));
        sim.advance(1_000 + delay - 1);
        assertThat(nodes.received("authenticate")).hasSize(1);
        sim.advance(1_000);
        assertThat(nodes.received("authenticate")).hasSize(2);
        sim.advance(2 * delay);
        assertThat(nodes.received("authenticate"))
                .hasSize(2)
                .allMatch(each -> each.nodeId().equals("a"));
    }

    @Test
    void newerKeyIsSentOnlyAfterTheResponseToTheOlderKey() {
        startWaiters(client, 1);
        nodes.withheld.add("authenticate");
        for (String key : List.of("second", "third")) {
            nodes.newKey = key;
            sim.advance(1_000);
        }
        assertThat(nodes.received("authenticate")).hasSize(1);
        nodes.last("authenticate").reply(nodes.success("authenticate"));
        sim.advance(0);
        assertThat(nodes.last("authenticate").fields().string("key")).isEqualTo("third");
    }

    @Test
    void waitWhoseKeyIsRevokedResumesAfterANewHandshake() {
        var wait = nodes.client("a").acquireAsync("busy");
        sim.advance(12_000);
        var rejected = nodes.last("acquire");
        rejected.reply(problem(401, "unauthenticated"));
        rejected.connection().push(problem(401, "unauthenticated").with("event", "closing"));
        sim.advance(500);
        var resumed = nodes.last("acquire");
        assertThat(resumed.connection()).isNotSameAs(rejected.connection());
        assertThat(resumed.session()).isEqualTo(rejected.session());
        resumed.reply(nodes.success("acquire"));
        assertThat(sim.result(wait).isHeld()).isTrue();
    }

    @Test
    void renewalWithRejectedCredentialsIsResentOverHttp() {
        var lock = sim.hold(client, "x");
        nodes.nextReply.put("renew", problem(401, "unauthenticated"));
        sim.advance(TTL / 3);
        assertThat(lock.isHeld()).isTrue();
        assertThat(nodes.httpRequests).extracting(Request::op).containsExactly(Op.RENEW);
    }

    @Test
    void sessionThatOpensLongAfterItsCancellationIsEnded() {
        nodes.withheld.add("open");
        var lock = client.acquireAsync("x");
        sim.advance(0);
        lock.cancel(false);
        sim.advance(2 * Acquisition.REQUEST_TIMEOUT);
        nodes.last("open").reply(nodes.success("open"));
        sim.advance(0);
        assertThat(nodes.last("end").session()).isEqualTo("s1");
    }

    @Test
    void streamStaysOpenForAHolderAndClosesWhenTheClientIsIdle() {
        var lock = sim.hold(client, "x", LockOptions.builder().ttl(ofMinutes(10)));
        sim.advance(60_000);
        assertThat(nodes.received("ping")).hasSize(4);
        assertThat(nodes.dials).hasSize(2);
        lock.releaseAsync();
        sim.advance(61_000);
        assertThat(nodes.connectedNodes()).isEmpty();
        assertThat(sim.hasTimers()).isFalse();
        sim.hold(client, "x");
    }

    @Test
    void heldLockSurvivesRunningOutOfMemoryAtAnyStep() {
        for (int step = 1; step < 150; step++) {
            var run = new Simulation();
            var owner = new ScriptedStreams(run).client("a");
            var lock = run.hold(owner, "x");
            run.hold(owner, "y").releaseAsync();
            owner.acquireAsync("z");
            run.stepsUntilOutOfMemory = step;
            run.advance(3 * TTL);
            assertThat(run.stepsUntilOutOfMemory).isZero();
            assertThat(lock.isHeld()).as("step %d", step).isTrue();
        }
    }

    @Test
    void waitThatNeedsCredentialsIsRejectedAtOnceAndKeepsTheStream() {
        sim.reject(Op.ACQUIRE, 401, "unauthenticated");
        nodes.forwardingTo(sim.network);
        assertThat(sim.failure(client.acquireAsync("x"))).hasMessageStartingWith("unauthenticated");
        assertThat(nodes.dials).hasSize(1);
    }

    @Test
    void blockedWatchIsRetriedWithoutMovingTheSessions() {
        sim.drop(Op.EVENTS);
        nodes.forwardingTo(sim.network);
        var lock = (DefaultLock) sim.hold(client, "x");
        new Watcher(lock.session.cluster, "x").open();
        sim.advance(9_999);
        assertThat(sim.sent(Op.EVENTS)).extracting(Simulation.Sent::host).containsExactly("a", "a", "a");
        assertThat(client.statistics().failovers()).isZero();
    }
}
