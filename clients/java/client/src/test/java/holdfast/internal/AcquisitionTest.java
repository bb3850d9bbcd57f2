package holdfast.internal;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import holdfast.UnavailableException;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AcquisitionTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");
    private final LockOptions.Builder options = LockOptions.builder();

    private CompletableFuture<HoldfastLock> acquire() {
        var lock = client.acquireAsync("x", options.build());
        sim.advance(0);
        return lock;
    }

    @Test
    void waitLimitCountsFromTheCallAcrossPolls() {
        sim.hold(sim.rival, "x");
        sim.advance(1_000);
        options.maxWait(ofSeconds(20));
        var lock = acquire();
        sim.advance(19_999);
        assertThat(lock).isNotDone();
        sim.advance(1);
        assertThat(sim.failure(lock)).hasMessageStartingWith("wait-timeout");
        assertThat(sim.sendTimes(Op.END)).containsExactly(21_000L);
    }

    @Test
    void unansweredAcquireFails2SecondsAfterItsWaitLimit() {
        sim.drop(Op.ACQUIRE);
        options.maxWait(ofSeconds(3));
        var lock = acquire();
        sim.advance(4_999);
        assertThat(lock).isNotDone();
        sim.advance(1);
        assertThat(sim.failure(lock)).isInstanceOf(UnavailableException.class);
    }

    @Test
    void acquireWhoseSessionExpiresAtItsDeadlineIsNotRestarted() {
        sim.drop(Op.ACQUIRE);
        options.maxWait(ofSeconds(18));
        var lock = acquire();
        sim.suspend(19_750);
        sim.advance(250);
        assertThat(sim.failure(lock)).hasMessage("the session expired while waiting for \"x\"");
        assertThat(sim.sent(Op.OPEN)).hasSize(1);
    }

    @Test
    void grantThatArrivesAfterTheLeaseIsReleasedAndRequestedAgain() {
        sim.faults.put("a", sim.slow(10));
        var lock = acquire();
        sim.advance(10);
        sim.suspend(13_500);
        sim.advance(30);
        assertThat(sim.result(lock).isHeld()).isTrue();
        assertThat(lock.join().token()).isEqualTo(2);
    }

    @ParameterizedTest
    @CsvSource({"500, 1, 8500", "501, 2, 9000"})
    void grantIsRequestedAgainIfTheWaitWouldCostOver5PercentOfTheMaximumHold(long wait, int requests, long remaining) {
        var holder = sim.hold(sim.rival, "x");
        sim.advance(1_000);
        options.maxHold(ofSeconds(10));
        var lock = acquire();
        sim.advance(wait);
        holder.releaseAsync();
        assertThat(sim.result(lock).remaining()).hasMillis(remaining);
        assertThat(sim.sent(Op.ACQUIRE)).hasSize(requests);
    }

    @Test
    void suspendBeyondTheMaximumHoldIsReportedBeforeTheNextRenewal() {
        options.maxHold(ofSeconds(2));
        var losses = new ArrayList<Reason>();
        sim.result(acquire()).onLost(loss -> losses.add(loss.reason()));
        sim.suspend(2_000);
        sim.advance(250);
        assertThat(losses).containsExactly(Reason.MAX_HOLD);
    }

    @ParameterizedTest
    @CsvSource({"15000, 0", "15001, 1"})
    void minimumHoldIsValidatedOnlyIfItExceedsTheTtl(long atLeast, int requests) {
        options.atLeast(ofMillis(atLeast));
        sim.result(acquire());
        assertThat(sim.sent(Op.RENEW)).hasSize(requests);
    }

    @Test
    void minimumHoldAboveTheMaximumTtlIsRejectedBeforeTheAcquire() {
        options.atLeast(ofDays(2));
        assertThat(sim.failure(acquire())).hasMessageStartingWith("invalid-request");
        assertThat(sim.sent(Op.ACQUIRE)).isEmpty();
    }

    @Test
    void deadlockIsReportedAsATimeoutOnlyToACallerWithAWaitLimit() {
        sim.reject(Op.ACQUIRE, 409, "deadlock");
        assertThat(sim.failure(acquire())).hasMessageStartingWith("deadlock");
        options.maxWait(ofSeconds(60));
        assertThat(sim.failure(acquire())).hasMessageStartingWith("wait-timeout");
    }

    @Test
    void waiterReportsUpTo64HeldLocksAfterASecond() {
        var held = IntStream.range(0, 70)
                .mapToObj(i -> sim.hold(client, "held" + i))
                .toList();
        held.get(0).releaseAsync();
        sim.hold(sim.rival, "x");
        sim.advance(1_000);
        sim.sent.clear();
        options.holding(held);
        acquire();
        sim.advance(1_000);
        var polls = sim.sent(Op.ACQUIRE);
        assertThat(polls.get(0).request().fields().has("holding")).isFalse();
        assertThat(polls.get(1).request().fields().objects("holding"))
                .extracting(lock -> lock.string("name"))
                .hasSize(64)
                .startsWith("held1")
                .endsWith("held64");
    }

    @Test
    void waiterProbesItsNodeWithARenewalAfterHalfASecond() {
        sim.hold(sim.rival, "x");
        acquire();
        sim.advance(5_600);
        assertThat(sim.sendTimes(Op.RENEW)).containsExactly(600L, 5_600L);
    }

    @Test
    void withdrawalIsRetriedAfterAnOutageAndAnInternalError() {
        sim.hold(sim.rival, "x");
        var lock = acquire();
        sim.freeze("a");
        lock.cancel(false);
        sim.advance(20_000);
        sim.runOutOfMemory();
        assertThat(sim.inFlight()).extracting(sent -> sent.request().op()).containsExactly(Op.END);
    }
}
