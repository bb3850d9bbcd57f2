package holdfast.internal;

import static holdfast.internal.ScriptedStreams.problem;
import static holdfast.internal.Simulation.TTL;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockLostException;
import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.UnavailableException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the requests of {@link KeyedRun} under faults. Its blocking steps cannot run in virtual time. */
class CompletionTest {
    private static final Claim CLAIM = new Claim("x", "k", LockOptions.defaults(), TTL, 0, List.of(), 0);

    private final Simulation sim = new Simulation();
    private final Engine engine = engineOn(sim.network);

    private Engine engineOn(Transport transport) {
        return new Engine(Simulation.urls("a"), "test", sim, transport);
    }

    private DefaultLock start(Engine owner) {
        DefaultLock lock = sim.result(owner.acquire(CLAIM).start());
        lock.session.onBlockStarted();
        return lock;
    }

    private static CompletableFuture<Boolean> complete(DefaultLock lock) {
        lock.session.lease.stop(Reason.RELEASED);
        return lock.completion().start();
    }

    private boolean isDone() {
        var acquire = engineOn(sim.server).acquire(CLAIM).start();
        sim.advance(0);
        return acquire.isCompletedExceptionally() && sim.failure(acquire) instanceof KeyedRun.AlreadyDoneException;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void completionIsRetriedAndTheLockIsRenewedBeyondItsLease(boolean isClosed) {
        DefaultLock lock = start(engine);
        sim.reject(Op.RELEASE, 503, "no-leader");
        var completion = complete(lock);
        if (isClosed) {
            sim.result(engine.stop());
        }
        sim.advance(3 * TTL);
        assertThat(sim.isTaken("x")).isTrue();
        sim.faults.clear();
        sim.advance(2_000);
        assertThat(sim.result(completion)).isTrue();
        assertThat(isDone()).isTrue();
    }

    @Test
    void completionFailsAfter60Seconds() {
        DefaultLock lock = start(engine);
        sim.drop(Op.RELEASE);
        var completion = complete(lock);
        sim.advance(59_999);
        assertThat(completion).isNotDone();
        sim.advance(1);
        assertThat(sim.failure(completion)).isInstanceOf(UnavailableException.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void retryReportsTheTrueOutcomeAfterTheSessionHasExpired(boolean hasArrived) {
        DefaultLock lock = start(engine);
        sim.faults.put("a", (node, request) -> {
            if (hasArrived && request.op() == Op.RELEASE) {
                sim.server.send(node, request);
            }
            return sim.responding(null, 504, 0, problem(504, "outcome-unknown").toString())
                    .send(node, request);
        });
        var completion = complete(lock);
        sim.advance(2 * TTL);
        sim.faults.clear();
        sim.advance(5_000);
        if (hasArrived) {
            assertThat(sim.result(completion)).isTrue();
        } else {
            assertThat(sim.failure(completion)).isInstanceOf(LockLostException.class);
        }
        assertThat(isDone()).isEqualTo(hasArrived);
    }

    @Test
    void renewalOfAReservationDoesNotMakeARetryStale() {
        DefaultLock lock = start(engine);
        sim.result(lock.reservation(Duration.ofHours(1)).start());
        sim.reject(Op.RELEASE, 503, "no-leader");
        var completion = complete(lock);
        sim.advance(TTL);
        sim.faults.clear();
        sim.advance(2_000);
        assertThat(sim.result(completion)).isTrue();
    }

    @Test
    void releaseWithoutTheCompletedFlagConfirmsNothing() {
        DefaultLock lock = start(engine);
        sim.faults.put("a", sim.responding(Op.RELEASE, 200, 0, "{released: true}"));
        assertThat(sim.failure(complete(lock))).isInstanceOf(LockLostException.class);
    }

    @Test
    void runOnAStreamTakesOneReleaseAndItsSessionIsReused() {
        var nodes = new ScriptedStreams(sim).forwardingTo(sim.server);
        Engine streaming = engineOn(nodes);
        DefaultLock lock = start(streaming);
        sim.result(complete(lock));
        sim.result(lock.releaseAsync());
        sim.result(streaming.acquire(CLAIM.withRunKey("next")).start());
        assertThat(nodes.received)
                .extracting(request -> request.fields().string("op"))
                .filteredOn(op -> !op.equals("ping") && !op.equals("renew"))
                .containsExactly("open", "acquire", "release", "acquire");
    }

    @Test
    void nodeWithoutRunKeysIsTooOld() {
        String rejection =
                problem(400, "invalid-request").with("field", "runKey").toString();
        sim.faults.put("a", sim.responding(Op.ACQUIRE, 400, 0, rejection));
        assertThat(sim.failure(engine.acquire(CLAIM).start()))
                .isInstanceOfSatisfying(
                        RejectedException.class,
                        e -> assertThat(e.reason()).isEqualTo(RejectedException.Reason.NODE_TOO_OLD));
    }

    @Test
    void lackOfSpaceForRunKeysIsNotRetried() {
        String rejection = problem(429, "overloaded").with("limit", "run-keys").toString();
        sim.faults.put("a", sim.responding(Op.ACQUIRE, 429, 1_000, rejection));
        assertThat(sim.failure(engine.acquire(CLAIM).start()))
                .isInstanceOfSatisfying(
                        RejectedException.class, e -> assertThat(e.limit()).contains("run-keys"));
    }

    @Test
    void progressTimeoutDoesNotApplyToTheCompletion() {
        var options = LockOptions.builder().progress(Duration.ofSeconds(1)).build();
        DefaultLock lock = sim.result(engine.acquire(new Claim("x", "k", options, TTL, 0, List.of(), 0))
                .start());
        lock.session.onBlockStarted();
        lock.beat();
        sim.advance(TTL / 2);
        sim.reject(Op.RELEASE, 503, "no-leader");
        var completion = complete(lock);
        sim.advance(3 * TTL);
        sim.faults.clear();
        sim.advance(2_000);
        assertThat(sim.result(completion)).isTrue();
    }
}
