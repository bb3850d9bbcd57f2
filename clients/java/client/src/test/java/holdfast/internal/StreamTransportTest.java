package holdfast.internal;

import static holdfast.internal.ScriptedStreams.TTL;
import static holdfast.internal.ScriptedStreams.problem;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockOptions;
import holdfast.internal.ScriptedStreams.Received;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class StreamTransportTest {
    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b", "c");
    private final DefaultClient oneAddress = nodes.client("a");

    private void startWaiters(DefaultClient owner, int count) {
        IntStream.range(0, count).forEach(i -> owner.acquireAsync("busy"));
        sim.advance(0);
    }

    /** Returns clients of one process, each with a stream to node "a". */
    private List<DefaultClient> connectFleet() {
        var fleet = IntStream.range(0, 256)
                .mapToObj(i -> nodes.client("a", "b", "c"))
                .toList();
        fleet.forEach(each -> each.holdersAsync("x"));
        sim.advance(0);
        assertThat(nodes.received("get")).hasSize(256);
        return fleet;
    }

    @Test
    void manyClientsWithSlowResponsesAndHandshakesOpenFewConnections() {
        var fleet = connectFleet();
        nodes.slow.add("a");
        nodes.frozen.addAll(List.of("b", "c"));
        fleet.forEach(each -> each.holdersAsync("x"));
        sim.advance(8 * DialLimiter.COUNTS_FOR);
        assertThat(nodes.dials.size() - fleet.size()).isBetween(4 * DialLimiter.MAX_DIALS, 8 * DialLimiter.MAX_DIALS);
        assertThat(nodes.httpRequests).hasSizeLessThanOrEqualTo(8 * DialLimiter.MAX_DIALS);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void slowPoolCreationPostponesAHedgeOnlyIfTheProcessHasManyClients(boolean hasMany) {
        var owner = hasMany ? connectFleet().get(0) : client;
        sim.result(owner.holdersAsync("x"));
        IntStream.range(0, DialLimiter.MAX_DIALS).forEach(i -> nodes.limiter().onPoolCreated(100));
        nodes.slow.add("a");
        var holders = owner.holdersAsync("x");
        sim.advance((hasMany ? 2_000 : Hedger.MIN_DELAY) - 1);
        assertThat(holders).isNotDone();
        sim.advance(1);
        assertThat(holders).isCompleted();
    }

    @Test
    void manyClientsLeaveAFrozenNodeWithoutLosingALock() {
        var locks = connectFleet().stream().map(each -> sim.hold(each, "x")).toList();
        nodes.isHttpDown = true;
        nodes.frozen.add("a");
        sim.advance(2 * TTL);
        assertThat(locks).allMatch(lock -> lock.isHeld());
    }

    @Test
    void manyClientsKeepTheirSpareStreamsWhileDialsAreLimited() {
        var fleet = connectFleet();
        nodes.slow.add("a");
        fleet.forEach(each -> each.holdersAsync("x"));
        sim.advance(Hedger.MIN_DELAY);
        nodes.received("get").forEach(each -> each.reply(nodes.success("get")));
        sim.advance(2 * StreamTransport.SPARE_IDLE_TIMEOUT);
        assertThat(nodes.connectedNodes()).hasSize(fleet.size() + DialLimiter.MAX_DIALS);
        sim.advance(StreamTransport.IDLE_TIMEOUT);
        assertThat(nodes.connectedNodes()).isEmpty();
    }

    @Test
    void tenThousandWaitersUseOneConnectionAndAtMostThreeToReconnect() {
        var options = LockOptions.builder().ttl(ofMinutes(10)).build();
        IntStream.range(0, 10_000).forEach(i -> client.acquireAsync("busy", options));
        sim.advance(0);
        assertThat(nodes.dials).hasSize(1);
        nodes.received.clear();
        nodes.dials.get(0).close();
        sim.advance(NodeStream.TICK);
        assertThat(nodes.received("acquire").stream().map(Received::session).distinct())
                .hasSize(10_000);
        assertThat(nodes.dials).hasSizeLessThanOrEqualTo(1 + 3);
        assertThat(nodes.httpRequests).isEmpty();
    }

    @Test
    void burstSharesOneConnectionAndFewMessagesWithinTheLimits() {
        var options = LockOptions.builder().value("€".repeat(300)).build();
        var locks = IntStream.range(0, 1_500)
                .mapToObj(i -> client.acquireAsync("x" + i, options))
                .toList();
        sim.advance(TTL);
        assertThat(locks).allMatch(lock -> lock.isDone() && lock.join().isHeld());
        assertThat(nodes.httpRequests).isEmpty();
        assertThat(nodes.dials).hasSize(1);
        assertThat(nodes.dials.get(0).messages)
                .hasSizeLessThan(100)
                .allMatch(message -> message.getBytes(UTF_8).length <= ScriptedStreams.MESSAGE_BYTES)
                .allMatch(message -> Json.parseArray(message).size() <= ScriptedStreams.MESSAGE_REQUESTS);
    }

    @Test
    void oversizedRequestUsesHttpAndKeepsTheStream() {
        sim.hold(client, "x".repeat(ScriptedStreams.MESSAGE_BYTES));
        sim.result(client.holdersAsync("a+b c/é"));
        assertThat(nodes.httpRequests).extracting(Request::op).containsExactly("acquire");
        assertThat(nodes.last("get").fields().string("name")).isEqualTo("a+b c/é");
        assertThat(nodes.dials).hasSize(1);
    }

    @Test
    void renewalOvertakesTheAcquiresThatTheNodeHasNotRead() {
        sim.hold(client, "x");
        nodes.withheld.add("ping");
        startWaiters(client, 1_000);
        nodes.dials.get(0).pushNotice("s1");
        sim.advance(0);
        assertThat(nodes.received("renew")).hasSize(1);
        assertThat(nodes.received("acquire")).hasSizeLessThanOrEqualTo(ScriptedStreams.MESSAGE_REQUESTS);
    }

    @Test
    void waitIsResumedBeforeTheNodeWouldEndIt() {
        var waiter = client.acquireAsync("busy");
        sim.advance(1_799_999);
        assertThat(nodes.received("acquire")).hasSize(1);
        sim.advance(1);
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
        sim.advance(0);
        assertThat(nodes.received("acquire")).extracting(Received::nodeId).containsExactly("a", "a");
    }

    @Test
    void rejectedWaiterReturnsToThePreferredNodeIfTheNextOneHangs() {
        startWaiters(client, 1);
        nodes.frozen.add("b");
        nodes.last("acquire").reply(problem(503, "no-leader"));
        sim.advance(500);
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
    void hedgeBehindOneAddressSkipsTheSlowNodeAndAHangingDial() {
        nodes.balance("a", "a", "b", "c");
        nodes.isHttpDown = true;
        var lock = sim.hold(oneAddress, "x");
        nodes.slow.add("a");
        nodes.frozen.add("b");
        sim.advance(TTL / 3 + 500);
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
        assertThat(nodes.dials).hasSizeBetween(1 + Link.MAX_MISSES, 1 + 7 * Link.MAX_MISSES);
        assertThat(nodes.connectedNodes()).hasSize(2);
    }

    @Test
    void waiterWithALongTtlLeavesAFrozenNodeAfterAPing() {
        nodes.balance("a", "b");
        oneAddress.acquireAsync("busy", LockOptions.builder().ttl(ofMinutes(10)).build());
        sim.advance(500);
        nodes.frozen.add("a");
        sim.advance(1_249);
        assertThat(nodes.dials).hasSize(1);
        sim.advance(251);
        assertThat(nodes.last("acquire").nodeId()).isEqualTo("b");
    }

    @Test
    void clientLeavesANodeThatIsNotReadyAndRenewsBeforeItResumes() {
        sim.hold(client, "x");
        startWaiters(client, 1);
        nodes.received.clear();
        nodes.dials.get(0).pushState(false);
        sim.advance(NodeStream.TICK);
        assertThat(nodes.received)
                .extracting(each -> each.fields().string("op") + " " + each.nodeId())
                .containsExactly("renew b", "acquire b");
    }

    @Test
    void clientPrefersTheLeaderExceptAfterLeavingIt() {
        nodes.leader = "c";
        sim.hold(client, "x");
        sim.advance(5_000);
        assertThat(nodes.connectedNodes()).containsExactly("c");
        assertThat(client.statistics().failovers()).isZero();
        nodes.slow.add("c");
        client.holdersAsync("x");
        sim.advance(Hedger.MIN_DELAY);
        nodes.slow.clear();
        sim.advance(9_999);
        assertThat(nodes.last("renew").nodeId()).isEqualTo("a");
        sim.advance(NodeStream.TICK);
        assertThat(nodes.last("renew").nodeId()).isEqualTo("c");
    }

    @Test
    void addressThatRejectsTheUpgradeUsesHttpAndIsProbedEveryMinute() {
        nodes.dialError = new Dialer.UnsupportedException(404);
        var lock = sim.hold(oneAddress, "x");
        sim.advance(2 * Link.HTTP_ONLY_FOR - 1);
        assertThat(nodes.dials).hasSize(2);
        nodes.dialError = null;
        sim.advance(1);
        assertThat(nodes.received("renew")).isNotEmpty();
        assertThat(lock.isHeld()).isTrue();
        assertThat(sim.infos).singleElement().asString().contains("using HTTP", "404");
        assertThat(sim.warnings).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void proxyThatHangsOrDropsUpgradesLeadsToHttp(boolean hangs) {
        nodes.frozen.add("a");
        nodes.dialError = hangs ? null : new IOException("reset");
        var lock = oneAddress.acquireAsync("x");
        sim.advance(1_500);
        assertThat(lock).isCompleted();
        startWaiters(oneAddress, 100);
        sim.advance(11_000);
        assertThat(lock.join().isHeld()).isTrue();
        assertThat(nodes.httpRequests.stream()
                        .filter(each -> each.blocks() > 0)
                        .map(each -> each.fields().string("session"))
                        .distinct())
                .hasSize(101);
        assertThat(sim.infos).hasSize(1);
    }

    @Test
    void slowHandshakeEndsTheFallbackWhenItCompletes() {
        nodes.frozen.add("a");
        oneAddress.acquireAsync("x");
        sim.advance(20_000);
        assertThat(sim.infos).hasSize(1);
        nodes.frozen.clear();
        nodes.dials.get(0).pushState(true);
        sim.advance(0);
        assertThat(nodes.received("renew")).hasSize(1);
    }

    @Test
    void outageSendsNoWaiterOverHttpAndDoesNotDisableStreaming() {
        startWaiters(oneAddress, 100);
        nodes.dialError = new IOException("cannot connect");
        nodes.isHttpDown = true;
        nodes.dials.get(0).close();
        sim.advance(3_000);
        nodes.received.clear();
        nodes.isHttpDown = false;
        oneAddress.holdersAsync("x");
        sim.advance(0);
        nodes.dialError = null;
        sim.advance(3 * NodeStream.TICK);
        assertThat(nodes.received("acquire")).hasSizeGreaterThanOrEqualTo(100);
        assertThat(nodes.httpRequests).extracting(Request::op).doesNotContain("acquire");
        assertThat(sim.infos).isEmpty();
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
        sim.advance(1_000);
        assertThat(nodes.last("authenticate").fields().string("key")).isEqualTo("second");
        assertThat(nodes.received("acquire")).hasSize(1);
        nodes.newKey = "another account";
        nodes.nextReply.put("authenticate", problem(403, "forbidden"));
        sim.advance(1_000);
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
        sim.advance(1);
        assertThat(nodes.received("authenticate")).hasSize(2);
        sim.advance(2 * delay);
        assertThat(nodes.received("authenticate")).hasSize(2);
        assertThat(nodes.dials).hasSize(1);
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
        assertThat(nodes.httpRequests).extracting(Request::op).containsExactly("renew");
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
        assertThat(nodes.received("ping")).hasSize(6);
        assertThat(nodes.dials).hasSize(1);
        lock.releaseAsync();
        sim.advance(StreamTransport.IDLE_TIMEOUT);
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
    void addressWhoseHandshakesHangHasAtMostSixInProgress() {
        startWaiters(oneAddress, 1);
        nodes.frozen.add("a");
        nodes.isHttpDown = true;
        nodes.dials.get(0).close();
        sim.advance(4_000);
        assertThat(nodes.connectedNodes()).hasSize(2 * Link.MAX_DIALS); // The address also has a spare link.
    }

    @Test
    void requestsOfEachKindUseHttp64AtATimeWhileHandshakesHang() {
        nodes.frozen.add("a");
        nodes.forwardingTo(sim.slow(100));
        var transport = new Cluster(Simulation.urls("a"), sim, nodes).transport;
        var responses = Stream.of(Request.renew("s", new Json()), Request.end("s"))
                .flatMap(request -> Collections.nCopies(70, request).stream())
                .map(request -> transport.send(Simulation.NODE, request))
                .toList();
        sim.advance(599);
        assertThat(nodes.httpRequests).hasSize(2 * Limiter.MAX_CALLS);
        sim.advance(101);
        assertThat(nodes.httpRequests).hasSize(2 * 70);
        assertThat(responses).allMatch(response -> response.isDone());
    }
}
