package holdfast.internal;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import holdfast.internal.UnreliableServer.Responses;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs every lease rule on both transports, with one lock and with many, with and without a wait, and with late, retried
 * and partly failed responses. After each step, a lock that the client reports as held must be held at the server.
 */
class LeaseRulesTest {
    /** The safety margin of this TTL is shorter than the delay of a late response. */
    private static final long TTL = 12_000;

    private static final long STEP = 250;

    private final Simulation sim = new Simulation();
    private final LockOptions.Builder options = LockOptions.builder().ttl(ofMillis(TTL));
    private final List<DefaultLock> locks = new ArrayList<>();
    /** Every second lock, which a test ends while the others must stay held. */
    private final List<DefaultLock> affected = new ArrayList<>();

    private final List<DefaultLock> others = new ArrayList<>();
    private long firstGrantAt = Millis.FOREVER;

    record Variation(boolean isStreamed, int count, long waitTime, Responses responses) {}

    static List<Variation> variations() {
        var all = new ArrayList<Variation>();
        for (Responses responses : Responses.values()) {
            for (int count : List.of(1, 4)) {
                for (long waitTime : List.of(0L, 15_000L)) {
                    all.add(new Variation(false, count, waitTime, responses));
                    all.add(new Variation(true, count, waitTime, responses));
                }
            }
        }
        return all;
    }

    private UnreliableServer acquire(Variation variation) {
        var server = new UnreliableServer(sim, variation.responses);
        sim.faults.put("a", server);
        var client = variation.isStreamed
                ? new ScriptedStreams(sim).forwardingTo(server).client("a")
                : sim.client("a");
        for (int i = 0; i < variation.count; i++) {
            if (variation.waitTime > 0) {
                sim.schedule(variation.waitTime, sim.hold(sim.rival, "x" + i)::releaseAsync);
            }
            var group = i % 2 == 0 ? affected : others;
            client.acquireAsync("x" + i, options.build()).thenAccept(lock -> {
                firstGrantAt = Math.min(firstGrantAt, sim.now());
                locks.add((DefaultLock) lock);
                group.add((DefaultLock) lock);
            });
        }
        runUntil(() -> locks.size() == variation.count);
        assertThat(firstGrantAt).isGreaterThanOrEqualTo(variation.waitTime);
        return server;
    }

    private boolean isGranted(DefaultLock lock) {
        var check = new Request(Op.CHECK, new Json().with("name", lock.name()).with("token", lock.token()));
        return sim.server.send(Simulation.NODE, check).join().body().isTrue("valid");
    }

    private void run(long millis) {
        for (long left = millis; left > 0; left -= STEP) {
            sim.advance(Math.min(left, STEP));
            for (DefaultLock lock : locks) {
                if (lock.isHeld() && !isGranted(lock)) {
                    throw new AssertionError("at " + sim.now() + " ms, the client relies on the ended " + lock);
                }
            }
        }
    }

    private void runUntil(BooleanSupplier condition) {
        for (long waited = 0; !condition.getAsBoolean(); waited += STEP) {
            if (waited > 3 * TTL) {
                throw new AssertionError("the condition was not met within three TTLs");
            }
            run(STEP);
        }
    }

    private void runUntilFree(List<DefaultLock> group) {
        runUntil(() -> group.stream().noneMatch(this::isGranted));
    }

    private static void assertLost(List<DefaultLock> group, Reason reason) {
        assertThat(group).extracting(lock -> lock.session.lease.stopReason()).containsOnly(reason);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void leaseEndsAt90PercentOfTheTtlAfterASuccessfulRequestWasSent(Variation variation) {
        var server = acquire(variation);
        for (long elapsed = 0; elapsed < TTL; elapsed += STEP) {
            for (DefaultLock lock : locks) {
                long startedAt = sim.now() + lock.remaining().toMillis() - 10_800;
                assertThat(startedAt).isIn(server.confirmedAt(lock.session.id));
            }
            run(STEP);
        }
        assertThat(locks).allMatch(HoldfastLock::isHeld);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void lockIsLostBeforeItExpiresAfterAPartitionAtTheGrant(Variation variation) {
        acquire(variation).isPartitioned = true;
        runUntilFree(locks);
        assertLost(locks, Reason.EXPIRED);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void renewalThatSucceedsAfterTheLeaseRevivesNoLockAndEachHolderIsNotifiedOnce(Variation variation) {
        var server = acquire(variation);
        var notified = new ArrayList<DefaultLock>();
        locks.forEach(lock -> lock.onLost(loss -> notified.add(lock)));
        server.gate = new CompletableFuture<>();
        run(TTL / 2);
        sim.suspend(locks.stream()
                .mapToLong(lock -> lock.remaining().toMillis())
                .max()
                .orElseThrow());
        server.gate.complete(true);
        sim.advance(STEP);
        assertThat(notified).hasSameSizeAs(locks);
        sim.advance(TTL);
        assertThat(notified).containsExactlyInAnyOrderElementsOf(locks);
        assertLost(locks, Reason.EXPIRED);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void lockWhoseSessionHasEndedIsLostAtTheNextRenewal(Variation variation) {
        acquire(variation);
        affected.forEach(lock -> sim.server.expire(lock.name()));
        sim.advance(TTL / 3 + UnreliableServer.DELAY);
        assertLost(affected, Reason.SESSION_ENDED);
        run(TTL);
        assertThat(others).allMatch(HoldfastLock::isHeld);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void lockIsLostBeforeItsMaximumHoldEndsAndTheWaitDoesNotCount(Variation variation) {
        options.maxHold(ofSeconds(12));
        acquire(variation);
        int rivalGrants = variation.waitTime > 0 ? variation.count : 0;
        assertThat(locks).as("no grant was discarded").allMatch(lock -> lock.token() <= rivalGrants + variation.count);
        run(7_000);
        assertThat(locks).allMatch(HoldfastLock::isHeld);
        runUntilFree(locks);
        assertLost(locks, Reason.MAX_HOLD);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void revokedLockGetsANoticeAndIsLostBeforeTheGracePeriodEnds(Variation variation) {
        acquire(variation);
        affected.forEach(lock -> sim.server.revoke(lock.name(), 9_000, ""));
        runUntil(() -> affected.stream().allMatch(lock -> lock.notice().isPresent()));
        assertThat(locks).allMatch(HoldfastLock::isHeld);
        runUntilFree(affected);
        assertLost(affected, Reason.FREED);
        assertThat(others).allMatch(lock -> lock.isHeld() && lock.notice().isEmpty());
    }

    @ParameterizedTest
    @MethodSource("variations")
    void lockWithoutProgressIsLostBeforeItExpires(Variation variation) {
        options.progress(ofSeconds(6));
        acquire(variation);
        runUntil(() -> {
            others.forEach(HoldfastLock::beat);
            return affected.stream().noneMatch(this::isGranted);
        });
        assertLost(affected, Reason.NO_PROGRESS);
        assertThat(others).allMatch(HoldfastLock::isHeld);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void minimumHoldKeepsAReleasedLockBeyondItsTtlAndThenEnds(Variation variation) {
        options.atLeast(ofSeconds(20)).maxWait(ofSeconds(3_600));
        acquire(variation);
        long lastEnd = sim.now() + 20_000;
        locks.forEach(HoldfastLock::releaseAsync);
        run(firstGrantAt + 19_999 - sim.now());
        assertThat(locks).allMatch(this::isGranted);
        run(lastEnd - sim.now());
        assertThat(locks).noneMatch(this::isGranted);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void reservationOutlastsAPartitionButDoesNotExtendTheLease(Variation variation) {
        var server = acquire(variation);
        var reservations = affected.stream()
                .map(lock -> lock.reservation(ofMillis(3 * TTL)).start())
                .toList();
        run(TTL);
        assertThat(reservations).allMatch(reservation -> reservation.getNow(false));
        server.isPartitioned = true;
        run(TTL);
        assertLost(locks, Reason.EXPIRED);
        assertThat(others).noneMatch(this::isGranted);
        run(TTL - 1);
        assertThat(affected).allMatch(this::isGranted);
        run(1);
        assertThat(affected).noneMatch(this::isGranted);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void lockThatIsRenewedUntilReleasedStaysTakenAfterAPossibleLoss(Variation variation) {
        options.renewUntilReleased();
        var server = acquire(variation);
        server.gate = new CompletableFuture<>();
        run(TTL);
        server.gate.complete(true);
        run(2 * TTL);
        assertLost(locks, Reason.EXPIRED);
        assertThat(locks).allMatch(this::isGranted);
    }

    @ParameterizedTest
    @MethodSource("variations")
    void releaseFreesOnlyItsOwnLock(Variation variation) {
        acquire(variation);
        var releases = affected.stream().map(HoldfastLock::releaseAsync).toList();
        run(UnreliableServer.DELAY);
        releases.forEach(sim::result);
        assertThat(affected).noneMatch(this::isGranted);
        run(TTL);
        assertThat(others).allMatch(HoldfastLock::isHeld);
    }
}
