package holdfast.internal;

import static holdfast.internal.ScriptedStreams.TTL;
import static holdfast.internal.ScriptedStreams.problem;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.internal.ScriptedStreams.Received;
import java.net.ConnectException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The safety rules of the driver, and the load that a client causes during an outage. */
class DriverTest {
    private static final List<String> ALL = List.of("a", "b", "c");

    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b", "c");

    /** Withholds the responses to an operation until it has been sent twice, and returns both attempts. */
    private List<Received> twoAttempts(String op) {
        nodes.withheld.add(op);
        while (nodes.received(op).size() < 2 && sim.now() < TTL) {
            sim.advance(10);
        }
        assertThat(nodes.received(op)).extracting(Received::nodeId).containsExactly("a", "b");
        return nodes.received(op);
    }

    private HoldfastLock holdWithSpare() {
        var lock = sim.hold(client, "x", LockOptions.builder().ttl(ofMinutes(10)));
        sim.advance(12_000);
        assertThat(nodes.connectedNodes()).containsExactly("a", "b");
        return lock;
    }

    @Test
    void streamOfAnUnsupportedNodeCarriesNoRequest() {
        nodes.acceptsReports = false;
        nodes.forwardingTo((node, request) -> CompletableFuture.completedFuture(Response.nodeTooOld(node, sim.now())));
        assertThat(sim.failure(client.acquireAsync("x"))).hasMessageStartingWith("node-too-old");
        assertThat(nodes.received("open")).isEmpty();
    }

    @Test
    void tokenOfARestoredClusterIsReceivedAndSentExactly() {
        long token = 1_799_155_065_123_457L;
        nodes.nextReply.put("acquire", Json.parse("{status: 200, expiresInMs: 6000, token: " + token + "}"));
        var lock = sim.hold(client, "x");
        assertThat(lock.token()).isEqualTo(token);
        sim.result(lock.releaseAsync());
        assertThat(nodes.last("release").fields().string("token")).isEqualTo("1799155065123457");
    }

    @Test
    void holderWithoutASpareHasOneConnectionAndStillFailsOver() {
        nodes.keepsSpare = false;
        var lock = sim.hold(client, "x");
        sim.advance(60_000);
        assertThat(nodes.dials).hasSize(1);
        nodes.frozen.add("a");
        sim.advance(60_000);
        assertThat(lock.isHeld()).isTrue();
        assertThat(nodes.connectedNodes()).containsExactly("b");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void canceledAcquireStopsAwaitingItsWithdrawalAfter100MillisecondsOnlyIfTheNodeHasSentNothing(boolean isSilent) {
        var engine = new Engine(Simulation.urls("a"), "test", sim, nodes);
        var claim = new Claim("x", "", LockOptions.defaults(), TTL, Millis.FOREVER, List.of(), 0);
        sim.result(sim.result(engine.acquire(claim).start()).releaseAsync()); // The next acquire reuses the session.
        nodes.withheld.addAll(List.of("acquire", "end"));
        var acquire = engine.acquire(claim);
        acquire.start();
        sim.advance(100);
        if (!isSilent) {
            nodes.dials.get(0).pushState(true);
        }
        acquire.result.cancel(false);
        var cleanup = acquire.cleanUp();
        sim.advance(99);
        assertThat(cleanup).isNotDone();
        sim.advance(1);
        assertThat(cleanup.isDone()).isEqualTo(isSilent);
        sim.result(engine.stop());
        assertThat(nodes.connectedNodes()).containsExactly("a");
        nodes.last("end").reply(nodes.success("end"));
        sim.advance(0);
        assertThat(nodes.connectedNodes()).isEmpty();
    }

    @Test
    void leaseCountsFromTheSendingOfTheAttemptThatWasAnswered() {
        var lock = sim.hold(client, "x");
        twoAttempts("renew").get(0).reply(nodes.success("renew"));
        sim.advance(0);
        assertThat(lock.remaining()).hasMillis(TTL / 3 + Millis.usable(TTL) - sim.now());
    }

    @Test
    void resendKeepsItsSequenceNumberAndAnOlderErrorCompletesNothing() {
        var lock = client.tryAcquireAsync("x");
        var attempts = twoAttempts("acquire");
        assertThat(attempts).allMatch(each -> each.fields().number("seq") == 1);
        attempts.get(0).reply(problem(409, "lock-held"));
        attempts.get(1).reply(nodes.success("acquire"));
        assertThat(sim.result(lock)).isPresent();
    }

    @Test
    void overdueRequestIsNotSentAgainOnItsStream() {
        var lock = sim.hold(nodes.client("a"), "x", LockOptions.builder().ttl(ofMinutes(10)));
        nodes.withheld.add("release");
        nodes.withheld.add("end");
        lock.releaseAsync();
        sim.advance(20_000);
        assertThat(nodes.received("end")).hasSize(1);
    }

    @Test
    void sessionOfADuplicateOpenIsEnded() {
        var lock = client.acquireAsync("x");
        twoAttempts("open").forEach(each -> each.reply(nodes.success("open")));
        assertThat(sim.result(lock).isHeld()).isTrue();
        assertThat(nodes.received("end")).extracting(Received::session).containsExactly("s2");
    }

    @Test
    void switchRepeatsAtMost128Opens() {
        nodes.withheld.add("open");
        IntStream.range(0, 1_000).forEach(i -> client.acquireAsync("x"));
        sim.advance(0);
        nodes.dials.get(0).close();
        sim.advance(0);
        assertThat(nodes.received("open")).hasSize(2 * 128);
    }

    @ParameterizedTest
    @CsvSource({"0, 2", "15000, 1"})
    void switchResendsARenewalOnlyWhileItsLeaseIsValid(long pause, int renewals) {
        sim.hold(sim.client("a", "b"), "x");
        sim.freeze("a");
        sim.advance(Simulation.TTL / 3);
        sim.suspend(pause);
        sim.inFlight().get(0).response().completeExceptionally(new ConnectException("refused"));
        sim.advance(0);
        assertThat(sim.sent(Op.RENEW)).hasSize(renewals);
    }

    @Test
    void failoverToTheSpareNeedsNoDialAndNoTimer() {
        holdWithSpare();
        nodes.dials.get(0).close();
        sim.advance(0);
        assertThat(nodes.last("renew").nodeId()).isEqualTo("b");
        assertThat(nodes.dials).hasSize(2);
        assertThat(client.statistics().failovers()).isEqualTo(1);
    }

    @Test
    void onlyARepeatedAcquireMovesTheClientToTheLeaderWhichIsNoFailover() {
        nodes.leader = "c";
        holdWithSpare();
        for (int i = 0; i < 100; i++) {
            client.holdersAsync("x");
            sim.advance(20);
        }
        assertThat(nodes.last("get").nodeId()).isEqualTo("a");
        sim.hold(client, "y");
        sim.advance(500);
        sim.result(client.holdersAsync("x"));
        assertThat(nodes.last("get").nodeId()).isEqualTo("c");
        assertThat(client.statistics().failovers()).isZero();
    }

    @Test
    void switchDoesNotEndTheDelayAfterA429() {
        holdWithSpare();
        nodes.nextReply.put("get", problem(429, "overloaded"));
        var holders = client.holdersAsync("x");
        sim.advance(0);
        nodes.dials.get(0).close();
        sim.advance(999);
        assertThat(holders).isNotDone();
        sim.advance(300);
        assertThat(holders).isCompleted();
    }

    @Test
    void newLeaderEndsTheBackoff() {
        nodes.nextReply.put("get", problem(503, "no-leader"));
        var holders = client.holdersAsync("x");
        sim.advance(0);
        assertThat(holders).isNotDone();
        nodes.leader = "b";
        nodes.dials.get(0).pushState(true);
        assertThat(sim.result(holders)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"1, 3", "60, 2"})
    void onlyACallWithAShortDeadlineGetsAnEarlyDial(long waitSeconds, int dials) {
        nodes.frozen.addAll(ALL);
        var acquire = client.acquireAsync(
                "x", LockOptions.builder().maxWait(ofSeconds(waitSeconds)).build());
        sim.advance(950);
        assertThat(acquire).isNotDone();
        assertThat(nodes.dials).hasSize(dials);
    }

    /** Over a minute: one dial per second, one per 4 s, or a backoff from 4 s; and one resend per 4 s or switch. */
    @ParameterizedTest
    @CsvSource({"down, 90, 1", "frozen, 18, 5", "slow, 5, 20"})
    void outageOfAllNodesStaysWithinTheBudgetOfDialsAndResends(String fault, int maxDials, int maxAttempts) {
        var lock = holdWithSpare();
        IntStream.range(0, 100)
                .forEach(i -> sim.hold(client, "y" + i, LockOptions.builder().ttl(ofMinutes(10))));
        nodes.forwardingTo((node, request) -> new CompletableFuture<>());
        if (fault.equals("down")) {
            nodes.dialError = new ConnectException("refused");
            nodes.dials.forEach(each -> each.close());
        } else if (fault.equals("frozen")) {
            nodes.frozen.addAll(ALL);
        }
        lock.releaseAsync();
        sim.advance(60_000);
        assertThat(nodes.dials.size() - 2 + nodes.httpRequests.size()).isBetween(2, maxDials);
        assertThat(nodes.received("end")).hasSizeLessThanOrEqualTo(maxAttempts);
        assertThat(nodes.received("renew")).hasSizeLessThanOrEqualTo(100 * maxAttempts);
        assertThat(sim.warnings).singleElement().asString().endsWith("still trying");
    }
}
