package holdfast.internal;

import static holdfast.internal.ScriptedStreams.problem;
import static holdfast.internal.window.AcquireWindow.OVERLOAD_MILLIS;
import static holdfast.internal.window.AcquireWindow.PING_INTERVAL_MILLIS;
import static holdfast.internal.window.AcquireWindow.SIZE_HEALTHY;
import static holdfast.internal.window.AcquireWindow.SIZE_INITIAL;
import static holdfast.internal.window.AcquireWindow.SIZE_MIN;
import static java.time.Duration.ofMillis;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.ClosedException;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.UnavailableException;
import holdfast.internal.ScriptedStreams.Received;
import java.net.ConnectException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class WindowDriverTest {
    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b");

    /** The value of each acquire is its position in the burst. */
    private List<CompletableFuture<HoldfastLock>> burst(String name, int count) {
        var calls = IntStream.range(0, count)
                .mapToObj(i -> client.acquireAsync(
                        name, LockOptions.builder().value(String.valueOf(i)).build()))
                .toList();
        sim.advance(0);
        return calls;
    }

    /** Fills the window with waits that the node does not admit, and holds back as many. */
    private List<CompletableFuture<HoldfastLock>> congest() {
        nodes.queued = 100;
        var calls = burst("busy", 2 * SIZE_INITIAL);
        sim.advance(1);
        return calls;
    }

    private CompletableFuture<HoldfastLock> acquireWithin(long maxWait) {
        return client.acquireAsync(
                "x", LockOptions.builder().maxWait(ofMillis(maxWait)).build());
    }

    private Throwable failureAfter(long millis, CompletableFuture<?> call) {
        sim.advance(millis - 1);
        assertThat(call).isNotDone();
        sim.advance(1);
        return sim.failure(call);
    }

    private List<Json> acquiresOf(String name) {
        return nodes.received("acquire").stream()
                .map(Received::fields)
                .filter(fields -> fields.string("name").equals(name))
                .toList();
    }

    private void answerPing() {
        nodes.last("ping").reply(nodes.success("ping"));
        sim.advance(0);
    }

    private void rejectOpens(Json problem) {
        nodes.received("open").forEach(open -> open.reply(Json.parse(problem.toString())));
        sim.advance(0);
    }

    @Test
    void singleAcquireNeedsNoPing() {
        sim.hold(client, "x");
        assertThat(nodes.received("ping")).isEmpty();
    }

    @Test
    void firstBurstStartsAfterOnePingWhichFollowsItsOpensAndDoesNotAwaitThem() {
        nodes.withheld.addAll(List.of("open", "ping"));
        burst("x", 1_000);
        assertThat(nodes.received).hasSize(SIZE_INITIAL + 1).last().isEqualTo(nodes.last("ping"));
        answerPing();
        assertThat(nodes.received("open")).hasSize(SIZE_HEALTHY);
    }

    @Test
    void burstOnACongestedNodeReusesSessions() {
        nodes.queued = 100;
        var calls = IntStream.range(0, 1_000)
                .mapToObj(i -> client.acquireAsync("x" + i).thenCompose(HoldfastLock::releaseAsync))
                .toList();
        calls.forEach(sim::result);
        assertThat(nodes.received("open")).hasSizeLessThan(100);
    }

    @Test
    void waitersOnANodeWithoutAQueueDoNotBlockALaterAcquire() {
        burst("busy", 5_000);
        sim.hold(client, "x");
        assertThat(nodes.received("acquire")).hasSize(5_001);
    }

    @Test
    void heldBackAcquireDoesNotOvertakeEarlierOnesWithAnIdleSession() {
        var lock = sim.hold(client, "x");
        nodes.received.clear();
        nodes.withheld.addAll(List.of("open", "ping"));
        burst("busy", 2 * SIZE_INITIAL);
        sim.result(lock.releaseAsync());
        answerPing();
        nodes.received("open").forEach(open -> open.reply(nodes.success("open")));
        sim.advance(0);
        assertThat(acquiresOf("busy").stream().map(each -> Integer.valueOf(each.string("value"))))
                .hasSize(2 * SIZE_INITIAL)
                .isSorted();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void acquireWhoseOpenIsRejectedTakesAnIdleSessionAndSendsNoFurtherOpen(boolean isIdleFirst) {
        var lock = sim.hold(client, "x");
        nodes.received.clear();
        nodes.withheld.add("open");
        var next = burst("x", 1).get(0);
        if (isIdleFirst) {
            sim.result(lock.releaseAsync());
        }
        assertThat(next).isNotDone();
        rejectOpens(problem(429, "overloaded").with("limit", "load"));
        sim.result(lock.releaseAsync());
        assertThat(next).isCompleted();
        sim.advance(3_000);
        assertThat(nodes.received("open")).hasSize(1);
        assertThat(next.join().isHeld()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({
        "load, Reworded., true",
        "'', There is more to do than the limits allow., false",
        "account, There is more to do than the limits allow., false",
        "'', The account has too many sessions., false"
    })
    void rejectionShrinksTheWindowOnlyIfItsLimitIsLoad(String limit, String detail, boolean isLoad) {
        nodes.withheld.addAll(List.of("open", "ping"));
        burst("x", SIZE_MIN);
        Json problem = problem(429, "overloaded").with("detail", detail);
        rejectOpens(limit.isEmpty() ? problem : problem.with("limit", limit));
        nodes.received.clear();
        burst("y", SIZE_INITIAL);
        assertThat(nodes.received("open")).hasSize(isLoad ? 0 : SIZE_INITIAL);
    }

    @Test
    void rejectionThatLastsNamesItsLimit() {
        nodes.withheld.add("open");
        var call = acquireWithin(1);
        sim.advance(10); // Leaves no time for a retry, whatever its jitter.
        rejectOpens(problem(429, "overloaded").with("limit", "account"));
        assertThat(sim.failure(call))
                .isInstanceOfSatisfying(
                        RejectedException.class, e -> assertThat(e.limit()).contains("account"));
    }

    @Test
    void heldBackAcquireIsSentWithAMinimalWaitAtItsLimit() {
        congest();
        var call = acquireWithin(200);
        sim.advance(499);
        assertThat(acquiresOf("x")).isEmpty();
        sim.advance(1);
        assertThat(call).isCompleted();
        assertThat(acquiresOf("x")).extracting(each -> each.number("waitMs")).containsExactly(1L);
    }

    @Test
    void heldBackAcquireThatHasStartedDoesNotStartAgainAtItsLimit() {
        congest();
        client.acquireAsync("busy", LockOptions.builder().maxWait(ofMillis(900)).build());
        nodes.queued = 0;
        sim.advance(2_000);
        assertThat(nodes.received("open")).hasSize(2 * SIZE_INITIAL + 1);
        assertThat(nodes.received("acquire")).hasSize(2 * SIZE_INITIAL + 1);
    }

    @ParameterizedTest
    @CsvSource({"1, 500", "4000, 4000", "0, 8000"})
    void heldBackAcquireFailsAsOverloadedAtItsLimitIfTheCongestionHasLasted(long maxWait, long limit) {
        congest();
        sim.advance(OVERLOAD_MILLIS);
        assertThat(failureAfter(limit, acquireWithin(maxWait))).isInstanceOfSatisfying(RejectedException.class, e -> {
            assertThat(e.reason()).isEqualTo(RejectedException.Reason.OVERLOADED);
            assertThat(e.limit()).contains("load");
        });
        assertThat(nodes.received("open")).hasSize(SIZE_INITIAL);
    }

    @ParameterizedTest
    @CsvSource({"3000, 5000", "0, 10000"})
    void heldBackAcquireFailsAtItsDeadlineWithTheErrorOfAnOutage(long maxWait, long deadline) {
        congest();
        nodes.dialError = new ConnectException("cannot connect");
        nodes.isHttpDown = true;
        nodes.dials.get(0).close();
        assertThat(failureAfter(deadline, acquireWithin(maxWait)))
                .isInstanceOf(UnavailableException.class)
                .hasMessageContaining("cannot connect");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void acquireWithoutAResponseAtItsDeadlineIsOverloadedOnlyIfTheNodeReportsAQueue(boolean isCongested) {
        if (isCongested) {
            congest();
        }
        nodes.withheld.add("acquire");
        assertThat(failureAfter(2_100, acquireWithin(100)))
                .isInstanceOf(isCongested ? RejectedException.class : UnavailableException.class);
        assertThat(nodes.last("end").session()).isEqualTo(acquiresOf("x").get(0).string("session"));
    }

    @Test
    void heldBackAcquireIsNotOverloadedIfTheNodeHasBeenSilent() {
        congest();
        nodes.frozen.addAll(List.of("a", "b"));
        nodes.isHttpDown = true;
        var call = acquireWithin(WindowDriver.MAX_SILENCE + 10);
        assertThat(failureAfter(WindowDriver.MAX_SILENCE + 2_010, call)).isInstanceOf(UnavailableException.class);
    }

    @Test
    void pingReportsTheBacklog() {
        congest();
        sim.advance(OVERLOAD_MILLIS);
        acquireWithin(1);
        sim.advance(3 * PING_INTERVAL_MILLIS);
        var reports = nodes.received("ping").stream()
                .map(Received::fields)
                .filter(ping -> ping.has("heldBack") || ping.has("failed"))
                .toList();
        assertThat(reports.stream().mapToLong(ping -> ping.number("failed")).sum())
                .isEqualTo(1);
        assertThat(reports).hasSize(5).allMatch(ping -> ping.number("heldBack") >= SIZE_INITIAL);
    }

    /** Returns the most first locks that a burst of pairs holds at once. */
    private long peakOfPairs(Function<Integer, CompletableFuture<?>> pair) {
        nodes.queued = 100;
        IntStream.range(0, 2_000).boxed().map(pair).toList().forEach(sim::result);
        long held = 0;
        long peak = 0;
        for (Received request : nodes.received) {
            if (request.fields().string("name").startsWith("a")) {
                held += request.fields().string("op").equals("acquire") ? 1 : -1;
                peak = Math.max(peak, held);
            }
        }
        return peak;
    }

    @Test
    void acquireInAsynchronousWorkStartsBeforeTheBacklog() {
        var options = LockOptions.defaults();
        assertThat(peakOfPairs(i -> client.withLockAsync(
                        "a" + i,
                        options,
                        first -> client.withLockAsync("b" + i, options, CompletableFuture::completedFuture))))
                .isLessThan(200);
    }

    @Test
    void acquireInADependentStageOfAGrantStartsBeforeTheBacklog() {
        assertThat(peakOfPairs(i -> client.acquireAsync("a" + i)
                        .thenCompose(first -> client.acquireAsync("b" + i)
                                .thenCompose(HoldfastLock::releaseAsync)
                                .thenCompose(released -> first.releaseAsync()))))
                .isLessThan(200);
    }

    @Test
    void nestedAcquireStartsFirstButDoesNotBypassTheWindow() {
        var outer = sim.hold(client, "outer");
        var calls = congest();
        var nested = client.acquireAsync(
                "x", LockOptions.builder().holding(List.of(outer)).build());
        sim.advance(100);
        assertThat(nested).isNotDone();
        calls.subList(0, SIZE_INITIAL).forEach(call -> call.cancel(false));
        nodes.received.clear();
        sim.result(nested);
        assertThat(nodes.received("acquire").get(0).fields().string("name")).isEqualTo("x");
    }

    @Test
    void canceledHeldBackAcquireIsNeverSent() {
        var calls = congest();
        calls.get(SIZE_INITIAL).cancel(false);
        nodes.queued = 0;
        sim.advance(PING_INTERVAL_MILLIS);
        assertThat(nodes.received("open")).hasSize(calls.size() - 1);
    }

    @Test
    void closeFailsHeldBackAcquiresWithoutOpeningSessions() {
        var calls = congest();
        sim.result(client.stop());
        assertThat(calls).allMatch(call -> sim.failure(call) instanceof ClosedException);
        assertThat(nodes.received("open")).hasSize(SIZE_INITIAL);
    }

    @Test
    void finalRejectionOfTheCredentialsFailsAllAcquiresWithoutASession() {
        var waiter = burst("busy", 1).get(0);
        nodes.withheld.add("open");
        var calls = burst("x", 1_000);
        Json problem = problem(401, "unauthenticated");
        nodes.forwardingTo(sim.responding(null, 401, 0, problem.toString()));
        int opens = nodes.received("open").size();
        nodes.last("open").reply(problem);
        assertThat(calls).allSatisfy(call -> assertThat(sim.failure(call)).hasMessageStartingWith("unauthenticated"));
        assertThat(nodes.received("open")).hasSize(opens);
        assertThat(waiter).isNotDone();
    }

    @Test
    void oneHttpRequestConfirmsTheRejectionOfAllWaitsOnAStream() {
        var calls = burst("busy", 1_000);
        Json problem = problem(401, "unauthenticated");
        nodes.forwardingTo(sim.responding(null, 401, 0, problem.toString()));
        nodes.received("acquire").forEach(acquire -> acquire.reply(problem(401, "unauthenticated")));
        assertThat(calls).allSatisfy(call -> assertThat(sim.failure(call)).hasMessageStartingWith("unauthenticated"));
        assertThat(nodes.httpRequests).extracting(Request::op).containsOnlyOnce(Op.ACQUIRE);
    }

    @ParameterizedTest
    @CsvSource({"true, 0", "false, 99"})
    void revocationFailsAllWaitersWithoutResendingEach(boolean isKeyKnown, int maxResends) {
        var calls = burst("busy", 1_000);
        Json problem = problem(401, "unauthenticated").with("keyKnown", isKeyKnown);
        List.of("a", "b").forEach(node -> nodes.rejecting.put(node, problem));
        nodes.forwardingTo(sim.responding(null, 401, 0, problem.toString()));
        List.copyOf(nodes.dials).forEach(ScriptedStreams.Connection::close);
        sim.advance(500);
        assertThat(calls).allSatisfy(call -> assertThat(sim.failure(call)).hasMessageStartingWith("unauthenticated"));
        assertThat(nodes.httpRequests)
                .filteredOn(request -> request.op() == Op.ACQUIRE)
                .hasSizeLessThanOrEqualTo(maxResends);
    }

    @Test
    void unansweredPingMovesHeldBackAcquiresToAnotherNode() {
        burst("busy", SIZE_INITIAL);
        nodes.frozen.add("a");
        var call = client.acquireAsync("x");
        sim.advance(800);
        assertThat(call).isNotDone();
        sim.advance(300);
        assertThat(call).isCompleted();
    }

    @Test
    void clientStaysLongerWithASlowNodeThatReportsAQueue() {
        nodes.slow.add("a");
        congest();
        sim.advance(1_900);
        assertThat(nodes.received("open")).extracting(Received::nodeId).containsOnly("a");
        sim.advance(400);
        assertThat(nodes.last("open").nodeId()).isEqualTo("b");
    }

    @Test
    void fallbackToHttpStartsAllHeldBackAcquiresOnce() {
        nodes.dialError = new Dialer.HandshakeException(404, new Json());
        burst("busy", 40);
        sim.advance(1_000);
        assertThat(nodes.httpRequests)
                .filteredOn(request -> request.op() == Op.OPEN)
                .hasSize(40);
    }
}
