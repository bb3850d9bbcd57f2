package holdfast.internal;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.UnavailableException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FailoverTest {
    private static final LockOptions ONCE =
            LockOptions.builder().maxWait(ofMillis(0)).build();

    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a", "b", "c");

    @Test
    void overdueRenewalIsResentAndLaterRequestsUseTheFasterNode() {
        sim.hold(client, "x");
        sim.faults.put("a", sim.slow(3_000));
        sim.advance(7_800);
        assertThat(sim.sent(Op.RENEW)).extracting(Simulation.Sent::host).containsExactly("a");
        sim.advance(100);
        assertThat(sim.sent(Op.RENEW)).extracting(Simulation.Sent::host).containsExactly("a", "b");
        sim.sent.clear();
        sim.hold(client, "y");
        assertThat(sim.sent).extracting(Simulation.Sent::host).containsOnly("b");
        assertThat(client.statistics().failovers()).isEqualTo(1);
    }

    @Test
    void slowClusterGetsFewDuplicates() {
        List.of("a", "b", "c").forEach(host -> sim.faults.put(host, sim.slow(300)));
        for (int i = 0; i < 100; i++) {
            client.holdersAsync("x");
            sim.advance(300);
        }
        assertThat(sim.sent).hasSizeBetween(100, 115);
    }

    @Test
    void waiterLeavesAFrozenNodeAndKeepsItsPlace() {
        var holder = sim.hold(sim.rival, "x");
        var first = client.acquireAsync("x");
        sim.advance(1_000);
        var second = sim.rival.acquireAsync("x");
        sim.freeze("a");
        sim.advance(5_500);
        assertThat(sim.sent(Op.ACQUIRE)).extracting(Simulation.Sent::host).containsExactly("a", "b");
        assertThat(sim.sent(Op.ACQUIRE).get(0).response()).isNotCancelled();
        holder.releaseAsync();
        sim.result(first);
        assertThat(second).isNotDone();
    }

    @Test
    void manyWaitsAreResentToTheSameAddressOnlyAfterItHasResponded() {
        var single = sim.client("a");
        var options = LockOptions.builder().ttl(ofMinutes(1)).build();
        sim.hold(sim.rival, "x");
        IntStream.range(0, 40).forEach(i -> single.acquireAsync("x", options));
        sim.advance(1);
        sim.freeze("a");
        sim.advance(10_000);
        assertThat(sim.sent(Op.ACQUIRE)).hasSize(40);
        var gateway = sim.responding(null, 404, 0, "{}");
        sim.faults.put(
                "a",
                (node, request) -> request.op() == Op.READY ? gateway.send(node, request) : new CompletableFuture<>());
        sim.advance(10_000);
        assertThat(sim.sent(Op.ACQUIRE)).hasSizeGreaterThanOrEqualTo(80);
    }

    @Test
    void switchResendsRenewalsBeforeWaits() {
        sim.hold(sim.rival, "x");
        client.acquireAsync("x");
        sim.advance(1_000);
        sim.freeze("a");
        sim.advance(5_500);
        assertThat(sim.sent)
                .filteredOn(each -> each.host().equals("b"))
                .extracting(each -> each.request().op())
                .startsWith(Op.RENEW, Op.ACQUIRE);
    }

    @Test
    void holderWithManyWaitsKeepsItsLockIfItsSocketsAndTheReadinessCheckHang() {
        var single = sim.client("a");
        var lock = sim.hold(single, "x");
        IntStream.range(0, 40).forEach(i -> single.acquireAsync("x"));
        sim.advance(1_000);
        sim.freeze("a");
        sim.advance(7_000);
        assertThat(sim.sent(Op.READY)).isNotEmpty();
        sim.drop(Op.READY);
        sim.advance(2 * Simulation.TTL);
        assertThat(lock.isHeld()).isTrue();
    }

    @Test
    void nestedAcquireThatIsRetriedInItsFirstSecondIsStillValid() {
        var outer = sim.hold(client, "outer");
        sim.hold(sim.rival, "x");
        var failing = new CompletableFuture<Response>();
        sim.faults.put("a", (node, request) -> request.isWait() ? failing : sim.server.send(node, request));
        var nested = client.acquireAsync(
                "x", LockOptions.builder().holding(List.of(outer)).build());
        sim.advance(300);
        failing.completeExceptionally(new IOException("reset"));
        sim.advance(5_000);
        assertThat(nested).isNotDone();
        assertThat(sim.server.waiters("x")).isEqualTo(1);
    }

    @Test
    void waiterWhoseSessionExpiresJoinsTheQueueAgain() {
        var holder = sim.hold(sim.rival, "x");
        var waiter = client.acquireAsync("x");
        sim.advance(0);
        sim.freeze("a", "b", "c");
        sim.advance(20_000);
        assertThat(sim.server.waiters("x")).isZero();
        sim.faults.clear();
        sim.advance(5_000);
        holder.releaseAsync();
        assertThat(sim.result(waiter).isHeld()).isTrue();
    }

    @Test
    void outageNamesEachNodeAndIsLoggedOnce() {
        sim.freeze("a");
        sim.faults.put("b", (node, request) -> CompletableFuture.failedFuture(new IOException("refused")));
        sim.faults.put("c", sim.responding(null, 200, 0, "<html>Log in</html>"));
        var attempt = client.tryAcquireAsync("x", ONCE);
        sim.advance(9_999);
        assertThat(attempt).isNotDone();
        sim.advance(1);
        assertThat(sim.failure(attempt))
                .isInstanceOf(UnavailableException.class)
                .hasCauseInstanceOf(IOException.class)
                .hasMessage("no node is available: http://a (no response), http://b (refused), http://c (status 200)");
        assertThat(sim.warnings).hasSize(1);
        assertThat(sim.discarded).extracting(Node::toString).containsOnly("http://b");
    }

    @Test
    void accountLimitIsOverloadedAndHonorsRetryAfter() {
        var limited = sim.responding(Op.ACQUIRE, 429, 1_000, "{\"type\": \"/problems/overloaded\"}");
        List.of("a", "b", "c").forEach(host -> sim.faults.put(host, limited));
        var attempt = client.tryAcquireAsync("x", ONCE);
        sim.advance(10_000);
        assertThat(sim.failure(attempt)).hasMessageStartingWith("overloaded");
        assertThat(sim.sent(Op.ACQUIRE)).hasSizeBetween(7, 10);
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 5, 15, 25})
    void cancellationAtAnyStepLeavesNothingBehind(long cancelAt) {
        sim.faults.put("a", sim.slow(10));
        var acquire = client.acquireAsync("x");
        sim.advance(cancelAt);
        if (!acquire.cancel(false)) {
            acquire.join().releaseAsync();
        }
        sim.advance(100);
        assertThat(sim.isTaken("x")).isFalse();
        assertThat(client.statistics().held() + client.statistics().waiting()).isZero();
    }

    @Test
    void timeoutOfADerivedStageEndsTheWait() {
        sim.hold(sim.rival, "x");
        var stage = client.acquireAsync("x").thenApply(HoldfastLock::token).thenAccept(token -> {});
        sim.advance(0);
        stage.completeExceptionally(new TimeoutException());
        sim.advance(0);
        assertThat(sim.server.waiters("x")).isZero();
    }

    @Test
    void burstOfReadsUsesALimitedNumberOfConnections() {
        sim.freeze("a");
        IntStream.range(0, 1_000).forEach(i -> client.checkAsync("x", 1));
        sim.advance(0);
        assertThat(sim.sent).hasSize(HttpConnection.HTTP_SOCKETS);
    }

    @Test
    void statisticsIncludeAnAcquireByTheTimeItReturns() {
        sim.hasEagerWorkers = true;
        var held =
                client.acquireAsync("x").thenApply(lock -> client.statistics().held());
        assertThat(sim.result(held)).isEqualTo(1);
        var contended = client.tryAcquireAsync("x")
                .thenApply(lock -> client.statistics().contended());
        assertThat(sim.result(contended)).isEqualTo(1);
    }

    @Test
    void grantThatArrivesDuringACancellationIsReleased() {
        var holder = sim.hold(sim.rival, "x");
        var acquire = client.acquireAsync("x");
        sim.advance(0);
        // The cancellation runs after the event loop has accepted the grant, and before a worker delivers it.
        sim.sent(Op.ACQUIRE)
                .get(0)
                .response()
                .thenRun(() -> sim.execute(() -> sim.execute(() -> acquire.cancel(false))));
        holder.releaseAsync();
        sim.advance(0);
        assertThat(acquire).isCancelled();
        assertThat(client.statistics().acquired()).isEqualTo(1);
        assertThat(sim.isTaken("x")).isFalse();
    }

    @Test
    void eachAddressOfANameIsANodeAndChangesAreFollowed() throws UnknownHostException {
        sim.dns.put(
                "locks", List.of(InetAddress.getAllByName("127.0.0.1")[0], InetAddress.getAllByName("127.0.0.2")[0]));
        var lock = sim.hold(sim.client("locks"), "x");
        sim.freeze("locks", "127.0.0.1");
        sim.advance(20_000);
        assertThat(lock.isHeld()).isTrue();
        sim.freeze("127.0.0.2");
        sim.dns.put(
                "locks", List.of(InetAddress.getAllByName("127.0.0.1")[0], InetAddress.getAllByName("127.0.0.3")[0]));
        sim.advance(20_000);
        assertThat(lock.isHeld()).isTrue();
    }

    @Test
    void watchResumesAfterItsLastEventOnAnotherNode() {
        var watcher = new Watcher(new Cluster(Simulation.urls("a", "b"), "test", sim, sim.network), "x");
        sim.result(watcher.open());
        var lock = sim.hold(sim.rival, "x");
        assertThat(sim.result(watcher.nextEvent()).type()).isEqualTo("granted");
        sim.freeze("a");
        sim.sent.get(0).response().join().discard();
        lock.releaseAsync();
        var next = watcher.nextEvent();
        sim.advance(800);
        assertThat(sim.result(next).type()).isEqualTo("released");
    }

    @Test
    void failoverMovesWaitersAtALimitedRate() {
        sim.hold(sim.rival, "x");
        IntStream.range(0, 4 * HttpConnection.HTTP_WAIT_BURST).forEach(i -> client.acquireAsync("x"));
        sim.advance(1_000);
        sim.freeze("a");
        sim.sent.clear();
        client.holdersAsync("x");
        sim.advance(979);
        assertThat(sim.sent(Op.ACQUIRE)).hasSize(HttpConnection.HTTP_WAIT_BURST);
        sim.advance(161);
        assertThat(sim.sent(Op.ACQUIRE))
                .hasSize(4 * HttpConnection.HTTP_WAIT_BURST)
                .allMatch(sent -> sent.host().equals("b"));
    }

    @Test
    void clusterThatIsSlowerThanTheTimeoutGetsFewDuplicates() {
        List.of("a", "b", "c").forEach(host -> sim.faults.put(host, sim.slow(2_000)));
        for (int i = 0; i < 200; i++) {
            client.holdersAsync("x");
            sim.advance(200);
        }
        assertThat(sim.sent).hasSizeLessThan(280);
    }

    @Test
    void callKeepsItsOldestAndItsFiveLatestAttemptsOpen() {
        var lock = sim.hold(sim.client("a"), "x");
        sim.freeze("a");
        lock.releaseAsync();
        sim.advance(25_000);
        var attempts = new ArrayList<>(sim.sent(Op.END));
        assertThat(attempts).hasSizeGreaterThan(6);
        attempts.subList(1, attempts.size() - 5).clear();
        assertThat(sim.inFlight()).isEqualTo(attempts);
    }

    @Test
    void waiterLeavesAnAddressThatPassesRenewalsButNoLongPolls() {
        sim.drop(Op.ACQUIRE);
        var lock = client.acquireAsync("x");
        sim.advance(Simulation.TTL + 1_500);
        assertThat(lock).isCompleted();
    }
}
