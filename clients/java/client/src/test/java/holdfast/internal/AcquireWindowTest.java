package holdfast.internal;

import static holdfast.internal.AcquireWindow.INITIAL_SIZE;
import static holdfast.internal.AcquireWindow.MIN_PING_DELAY;
import static holdfast.internal.AcquireWindow.MIN_SIZE;
import static holdfast.internal.AcquireWindow.RESET_AFTER;
import static holdfast.internal.ScriptedStreams.problem;
import static holdfast.internal.StreamConnection.STREAM_OPENS_MAX;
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
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AcquireWindowTest {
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
        return burst("busy", 2 * INITIAL_SIZE);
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

    @Test
    void burstOnACongestedNodeReusesSessions() {
        nodes.queued = 100;
        var calls = IntStream.range(0, 1_000)
                .mapToObj(i -> client.acquireAsync("x" + i).thenCompose(HoldfastLock::releaseAsync))
                .toList();
        calls.forEach(sim::result);
        assertThat(nodes.received("open")).hasSizeLessThan(50);
    }

    @Test
    void pingConfirmsAllAcquiresExceptTheQueuedOnes() {
        congest();
        nodes.queued = MIN_SIZE - 1;
        sim.advance(MIN_PING_DELAY - 1);
        assertThat(nodes.received("acquire")).hasSize(INITIAL_SIZE);
        sim.advance(1);
        assertThat(nodes.received("acquire")).hasSize(INITIAL_SIZE + 1);
    }

    private void assertPingIntervals(long... intervals) {
        for (long interval : intervals) {
            nodes.received.clear();
            sim.advance(interval - 1);
            assertThat(nodes.received("ping")).isEmpty();
            sim.advance(1);
            assertThat(nodes.received("ping")).hasSize(1);
        }
    }

    @Test
    void pingDelayDoublesUntilTheNodeReportsNoQueue() {
        nodes.queued = 100;
        nodes.keepsSpare = false;
        burst("busy", 100);
        assertPingIntervals(50, 100, 200, 400);
        sim.advance(800);
        nodes.queued = 0;
        sim.advance(799);
        assertThat(nodes.received("acquire")).isEmpty();
        sim.advance(1);
        assertThat(nodes.received("acquire")).hasSize(100 - INITIAL_SIZE);
    }

    @Test
    void congestedWindowDelaysPingsThatHaveNoAcquireToConfirm() {
        nodes.withheld.add("open");
        nodes.queued = 100;
        burst("x", 100);
        nodes.queued = 0;
        assertPingIntervals(50, 50, 50);
    }

    @Test
    void occasionalAcquiresKeepOnlyAModerateSizeOfAPastBurst() {
        burst("x", 2_000);
        for (int i = 0; i < 3; i++) {
            sim.advance(RESET_AFTER / 2);
            sim.hold(client, "x");
        }
        nodes.received.clear();
        nodes.queued = 1_000;
        burst("busy", 1_000);
        assertThat(nodes.received("open")).hasSize(StreamConnection.STREAM_OPENS_MAX);
    }

    @Test
    void waitersOnANodeWithoutAQueueDoNotBlockALaterAcquire() {
        burst("busy", 5_000);
        sim.hold(client, "x");
        assertThat(nodes.received("acquire")).hasSize(5_001);
    }

    @Test
    void singleAcquireAfterOldWaitersNeedsNoPing() {
        burst("busy", INITIAL_SIZE);
        assertThat(nodes.received("ping")).isEmpty();
        sim.advance(RESET_AFTER);
        nodes.withheld.add("ping");
        sim.hold(client, "x");
    }

    @Test
    void repeatedModerateBurstsNeedNoPing() {
        burst("x", 32);
        for (int i = 0; i < 5; i++) {
            sim.advance(2 * RESET_AFTER);
            nodes.received.clear();
            burst("x", 16).forEach(sim::result);
            assertThat(nodes.received("ping")).isEmpty();
        }
    }

    @Test
    void windowGrowsWhileItsOpensAwaitASlowCommit() {
        nodes.withheld.add("open");
        burst("x", 1_000);
        assertThat(nodes.received("open")).hasSize(STREAM_OPENS_MAX);
    }

    @Test
    void heldBackAcquireDoesNotOvertakeEarlierOnesWithAnIdleSession() {
        var lock = sim.hold(client, "x");
        nodes.received.clear();
        nodes.withheld.addAll(List.of("open", "ping"));
        burst("busy", 2 * INITIAL_SIZE);
        sim.result(lock.releaseAsync());
        nodes.last("ping").reply(nodes.success("ping"));
        sim.advance(0);
        nodes.received("open").forEach(open -> open.reply(nodes.success("open")));
        sim.advance(0);
        assertThat(nodes.received("acquire").stream()
                        .map(each -> Integer.valueOf(each.fields().string("value"))))
                .hasSize(2 * INITIAL_SIZE)
                .isSorted();
    }

    @Test
    void rejectedOpensDoNotDelayAnAcquireThatFindsAnIdleSession() {
        var lock = sim.hold(client, "x");
        nodes.withheld.add("open");
        burst("x", STREAM_OPENS_MAX);
        nodes.received("open").forEach(open -> open.reply(problem(429, "overloaded")));
        var next = burst("x", 1).get(0);
        assertThat(next).isNotDone();
        sim.result(lock.releaseAsync());
        assertThat(next).isCompleted();
    }

    @ParameterizedTest
    @CsvSource({"1, 500", "4000, 4000", "0, 8000"})
    void acquireThatCongestionHoldsBackFailsAsOverloadedAtItsLimit(long maxWait, long limit) {
        congest();
        assertThat(failureAfter(limit, acquireWithin(maxWait)))
                .isInstanceOf(RejectedException.class)
                .hasMessageStartingWith("overloaded");
        assertThat(nodes.received("open")).hasSize(INITIAL_SIZE);
    }

    @ParameterizedTest
    @CsvSource({"1000, 3000", "0, 10000"})
    void heldBackAcquireFailsAtItsDeadlineWithTheErrorOfAnOutage(long maxWait, long deadline) {
        congest();
        nodes.dialError = new ConnectException("cannot connect");
        nodes.isHttpDown = true;
        nodes.dials.get(0).close();
        assertThat(failureAfter(deadline, acquireWithin(maxWait)))
                .isInstanceOf(UnavailableException.class)
                .hasMessageContaining("cannot connect");
    }

    @Test
    void canceledHeldBackAcquireIsNeverSent() {
        var calls = congest();
        calls.get(INITIAL_SIZE).cancel(false);
        nodes.queued = 0;
        sim.advance(MIN_PING_DELAY);
        assertThat(nodes.received("open")).hasSize(calls.size() - 1);
    }

    @Test
    void closeFailsHeldBackAcquiresWithoutOpeningSessions() {
        var calls = congest();
        sim.result(client.stop());
        assertThat(calls).allMatch(call -> sim.failure(call) instanceof ClosedException);
        assertThat(nodes.received("open")).hasSize(INITIAL_SIZE);
    }

    @Test
    void unansweredPingMovesHeldBackAcquiresToAnotherNode() {
        burst("busy", INITIAL_SIZE);
        nodes.frozen.add("a");
        var call = client.acquireAsync("x");
        sim.advance(700);
        assertThat(call).isCompleted();
    }

    @Test
    void clientStaysLongerWithASlowNodeThatReportsAQueue() {
        nodes.slow.add("a");
        congest();
        sim.advance(1_400);
        assertThat(nodes.received("open")).extracting(Received::nodeId).containsOnly("a");
        sim.advance(400);
        assertThat(nodes.last("open").nodeId()).isEqualTo("b");
    }

    @Test
    void fallbackToHttpStartsAllHeldBackAcquires() {
        nodes.dialError = new Dialer.HandshakeException(404, new Json());
        burst("busy", 40);
        sim.advance(1_000);
        assertThat(nodes.httpRequests)
                .filteredOn(request -> request.op() == Op.OPEN)
                .hasSize(40);
    }
}
