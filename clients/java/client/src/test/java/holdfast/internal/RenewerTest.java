package holdfast.internal;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RenewerTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");

    private List<HoldfastLock> hold(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> sim.hold(client, "x" + i))
                .toList();
    }

    private List<Integer> batchSizes() {
        return sim.sent(Op.RENEW_MANY).stream()
                .map(batch -> batch.request().fields().objects("sessions").size())
                .toList();
    }

    @Test
    void manyLocksAreRenewedInBatchesOf500() {
        var locks = hold(1_100);
        sim.advance(15_000);
        assertThat(sim.sent(Op.RENEW_MANY)).hasSize(3 * 3);
        assertThat(sim.sent(Op.RENEW)).isEmpty();
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @Test
    void expiredSessionInABatchEndsOnlyItsOwnLock() {
        var locks = hold(3);
        sim.server.expire("x1");
        sim.advance(5_000);
        assertThat(locks).extracting(HoldfastLock::isHeld).containsExactly(true, false, true);
    }

    @Test
    void batchesResumeAfterAnOutage() {
        var locks = hold(2);
        sim.freeze("a");
        sim.advance(9_500);
        sim.faults.clear();
        sim.advance(1_000);
        sim.sent.clear();
        sim.advance(20_000);
        assertThat(sim.sent(Op.RENEW)).isEmpty();
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @Test
    void batchIsAbandonedWhenAllItsLocksAreLost() {
        hold(2);
        sim.freeze("a");
        sim.advance(14_000);
        assertThat(sim.sent).allMatch(sent -> sent.response().isDone());
    }

    @Test
    void batchThatIsTooLargeIsSplit() {
        var locks = hold(5);
        sim.faults.put("a", sim.responding(Op.RENEW_MANY, 413, 0, ""));
        sim.advance(5_000);
        assertThat(batchSizes()).containsExactly(5, 3, 2, 2);
        assertThat(sim.sent(Op.RENEW)).hasSize(5);
        sim.advance(20_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @Test
    void burstOfUnansweredAcquiresDelaysNoRenewal() {
        var lock = sim.hold(client, "x");
        sim.drop(Op.OPEN);
        IntStream.range(0, 1_000).forEach(i -> client.acquireAsync("y"));
        sim.advance(0);
        assertThat(sim.sent(Op.OPEN)).hasSize(1 + HttpConnection.HTTP_SOCKETS);
        sim.advance(20_000);
        assertThat(lock.isHeld()).isTrue();
    }

    @Test
    void burstOfCancellationsDelaysNoRelease() {
        var lock = sim.hold(client, "x");
        var waiters =
                IntStream.range(0, 200).mapToObj(i -> client.acquireAsync("x")).toList();
        sim.advance(0);
        sim.freeze("a");
        waiters.forEach(waiter -> waiter.cancel(false));
        sim.advance(0);
        assertThat(client.statistics().waiting()).isZero();
        sim.faults.clear();
        sim.result(lock.releaseAsync());
    }

    @Test
    void rejectedRenewalIsRetriedAndLoggedOnce() {
        var lock = sim.hold(client, "x");
        sim.faults.put("a", sim.responding(null, 403, 0, "{\"type\": \"/problems/forbidden\"}"));
        sim.advance(10_000);
        sim.faults.clear();
        sim.advance(10_000);
        assertThat(lock.isHeld()).isTrue();
        assertThat(sim.warnings).singleElement().asString().contains("cannot renew lock \"x\"");
    }

    @ParameterizedTest
    @ValueSource(ints = {200, 302, 401, 403, 429, 503})
    void locksAreRenewedSinglyIfAProxyRespondsToBatches(int status) {
        var locks = hold(510);
        sim.faults.put("a", sim.responding(Op.RENEW_MANY, status, 0, "{}"));
        sim.advance(30_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @Test
    void locksAreRenewedSinglyIfAProxyDropsBatches() {
        var locks = hold(3);
        sim.drop(Op.RENEW_MANY);
        sim.advance(8_749);
        assertThat(sim.sent(Op.RENEW)).isEmpty();
        sim.advance(1);
        assertThat(sim.sent(Op.RENEW)).hasSize(3);
        sim.advance(1_000);
        assertThat(sim.sent).allMatch(sent -> sent.response().isDone());
        sim.advance(60_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @ParameterizedTest
    @ValueSource(ints = {500, 501})
    void eachLockIsRenewedOnceAtTheBoundaryOfABatch(int count) {
        var locks = hold(count);
        sim.advance(5_000);
        assertThat(batchSizes()).containsExactly(500);
        assertThat(sim.sent(Op.RENEW)).hasSize(count - 500);
        assertThat(locks).extracting(HoldfastLock::remaining).containsOnly(ofMillis(13_500));
    }

    @ParameterizedTest
    @CsvSource({"1250, 1", "1251, 0"})
    void lockJoinsABatchOnlyInTheLastQuarterOfItsPeriod(long acquiredAt, int batches) {
        sim.hold(client, "x");
        sim.advance(acquiredAt);
        sim.hold(client, "y");
        sim.advance(5_000);
        assertThat(sim.sendTimes(Op.RENEW_MANY)).hasSize(batches);
    }

    @Test
    void renewalThatBecameDueDuringASuspendStartsWithin250Milliseconds() {
        hold(1);
        sim.suspend(8_000);
        sim.advance(250);
        assertThat(sim.sendTimes(Op.RENEW)).containsExactly(8_250L);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{expiresInMs: 1} | 8500",
                "{expiresInMs: 1}, {expiresInMs: 1}, {expiresInMs: 1} | 8500",
                "{expiresInMs: 1}, {} | 13500",
                "{expiresInMs: 1}, {expiresInMs: 1, type: unknown} | 13500"
            })
    void batchExtendsOnlyTheLeasesWithADefiniteSuccessAndIsRetried(String results, long firstRemaining) {
        var locks = hold(2);
        var batches = sim.responding(Op.RENEW_MANY, 200, 0, "{results: [" + results + "]}");
        sim.faults.put("a", (node, request) -> (request.op() == Op.RENEW ? sim.slow(10) : batches).send(node, request));
        sim.advance(5_000);
        assertThat(locks).extracting(lock -> lock.remaining().toMillis()).containsExactly(firstRemaining, 8_500L);
        sim.faults.clear();
        sim.advance(50);
        assertThat(locks.get(1).remaining()).isGreaterThan(ofSeconds(13));
    }

    @Test
    void retriesOfABatchOmitAReleasedLock() {
        var locks = hold(3);
        sim.drop(Op.RENEW_MANY);
        sim.advance(5_000);
        locks.get(0).releaseAsync();
        sim.advance(3_750);
        assertThat(batchSizes()).containsExactly(3, 2);
        assertThat(sim.sent(Op.RENEW)).hasSize(2);
    }

    @Test
    void batchIsRetriedAtThePaceOfItsShortestTtl() {
        sim.hold(client, "x", LockOptions.builder().ttl(ofSeconds(3)));
        sim.hold(client, "y", LockOptions.builder().ttl(ofSeconds(4)));
        sim.freeze("a");
        sim.advance(1_750);
        assertThat(sim.sendTimes(Op.RENEW_MANY)).containsExactly(1_000L, 1_600L);
        assertThat(sim.sendTimes(Op.RENEW)).containsExactly(1_750L);
    }

    @Test
    void batchThatSucceedsLateCancelsTheSingleRenewalsWithoutStartingQueuedOnes() {
        hold(HttpConnection.HTTP_SOCKETS + 6);
        sim.faults.put(
                "a",
                (node, request) ->
                        sim.slow(request.op() == Op.RENEW ? 40 : 3_800).send(node, request));
        sim.advance(8_800);
        // The first single renewal tests the route, and the batch has one socket.
        assertThat(sim.sent(Op.RENEW).stream().skip(1)).hasSize(HttpConnection.HTTP_SOCKETS - 1);
        assertThat(sim.inFlight()).isEmpty();
    }

    @Test
    void batchThatSucceedsLateCausesOneSingleRenewalAndCancelsIt() {
        hold(HttpConnection.HTTP_SOCKETS + 6);
        sim.faults.put("a", sim.slow(3_800));
        sim.advance(8_800);
        assertThat(sim.sent(Op.RENEW)).hasSize(1);
        assertThat(sim.inFlight()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"14999, 1", "15000, 0"})
    void closeWaitsForTheWorkOfALostLockUntilItsSessionExpires(long closeAt, int sessions) {
        hold(1);
        sim.freeze("a");
        sim.advance(closeAt);
        assertThat(sim.result(client.stop())).hasSize(sessions);
    }

    @Test
    void internalErrorRestartsABatchAtOnce() {
        var locks = hold(2);
        sim.freeze("a");
        sim.advance(5_100);
        sim.faults.clear();
        sim.runOutOfMemory();
        assertThat(locks).extracting(HoldfastLock::remaining).containsOnly(ofMillis(13_500));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void locksStayHeldWithoutDuplicatesIfEachBatchOccupiesTheClusterFor11Seconds(boolean isStreamed) {
        var busyUntil = new AtomicLong();
        var renewals = new AtomicLong();
        Transport leader = (node, request) -> {
            if (sim.now() < 20_000) {
                return sim.server.send(node, request);
            }
            int count = Math.max(1, request.fields().objects("sessions").size());
            renewals.addAndGet(count);
            busyUntil.set(Math.max(busyUntil.get(), sim.now()) + count * 11_000L / 50);
            return sim.slow(busyUntil.get() - sim.now()).send(node, request);
        };
        List.of("a", "b", "c").forEach(host -> sim.faults.put(host, leader));
        var owner = isStreamed
                ? new ScriptedStreams(sim).forwardingTo(leader).client("a", "b", "c")
                : sim.client("a", "b", "c");
        var locks = IntStream.range(0, 50)
                .mapToObj(i -> sim.hold(owner, "x" + i, LockOptions.builder().ttl(ofSeconds(60))))
                .toList();
        sim.advance(199_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
        assertThat(renewals).hasValue(9 * 50);
    }

    @Test
    void batchIsRetriedAsABatchDuringABriefOutageOfAProxy() {
        hold(100);
        sim.faults.put("a", sim.responding(null, 502, 0, ""));
        sim.advance(8_000);
        assertThat(batchSizes()).hasSizeGreaterThan(1);
        assertThat(sim.sent(Op.RENEW)).hasSizeLessThan(100);
    }
}
