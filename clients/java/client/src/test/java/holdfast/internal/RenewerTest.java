package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RenewerTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");

    private List<HoldfastLock> hold(int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> sim.hold(client, "x" + i))
                .toList();
    }

    @Test
    void manyLocksAreRenewedInBatchesOf500() {
        var locks = hold(1_100);
        sim.advance(15_000);
        assertThat(sim.sent(Request.RENEW_MANY)).hasSize(3 * 3);
        assertThat(sim.sent(Request.RENEW)).isEmpty();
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
    void nodeOfAnEarlierReleaseGetsSingleRenewals() {
        var locks = hold(100);
        Transport old = sim.responding(Request.RENEW_MANY, 404, 3, 0, "{\"type\": \"/problems/not-found\"}");
        sim.faults.put(
                "a",
                (node, request) -> old.send(node, request)
                        .thenApply(r -> new Response(node, r.sentAt(), r.status(), 3, 0, r.body(), null)));
        sim.advance(20_000);
        assertThat(sim.sent(Request.RENEW_MANY)).hasSize(1);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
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
        assertThat(sim.sent(Request.RENEW)).isEmpty();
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
        sim.faults.put("a", sim.responding(Request.RENEW_MANY, 413, 0, 0, ""));
        sim.advance(20_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @Test
    void burstOfUnansweredAcquiresDelaysNoRenewal() {
        var lock = sim.hold(client, "x");
        sim.faults.put(
                "a",
                (node, request) -> request.path().equals(Request.OPEN)
                        ? new CompletableFuture<>()
                        : sim.server.send(node, request));
        IntStream.range(0, 1_000).forEach(i -> client.acquireAsync("y"));
        sim.advance(0);
        assertThat(sim.sent(Request.OPEN)).hasSize(1 + Limiter.MAX_CALLS);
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
        sim.faults.put("a", sim.responding("", 403, 4, 0, "{\"type\": \"/problems/forbidden\"}"));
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
        sim.faults.put("a", sim.responding(Request.RENEW_MANY, status, 0, 0, "{}"));
        sim.advance(30_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @Test
    void locksAreRenewedSinglyIfAProxyDropsBatches() {
        var locks = hold(3);
        sim.faults.put(
                "a",
                (node, request) -> request.path().equals(Request.RENEW_MANY)
                        ? new CompletableFuture<>()
                        : sim.server.send(node, request));
        sim.advance(7_832);
        assertThat(sim.sent(Request.RENEW)).isEmpty();
        sim.advance(1);
        assertThat(sim.sent(Request.RENEW)).hasSize(3);
        sim.advance(1_000);
        assertThat(sim.sent).allMatch(sent -> sent.response().isDone());
        sim.advance(60_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }
}
