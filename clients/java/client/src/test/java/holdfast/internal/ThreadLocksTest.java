package holdfast.internal;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.testing.FakeCluster;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how many locks the caller of an acquire holds. */
class ThreadLocksTest {
    private static final LockOptions UNDECLARED =
            LockOptions.builder().maxWait(ZERO).holding(List.of()).build();

    private final HoldfastClient client = new FakeCluster().client("test", ofHours(1));

    private static int locksHeld(HoldfastLock lock) {
        return ((DefaultLock) lock).session.claim.locksHeld();
    }

    @Test
    void acquireIsNestedWhileItsThreadHoldsALockWhateverItsOptions() throws InterruptedException {
        client.runWithLock("outer", outer -> {
            assertThat(locksHeld(outer)).isZero();
            client.runWithLock(
                    "blocking",
                    UNDECLARED,
                    inner -> assertThat(locksHeld(inner)).isOne());
            assertThat(locksHeld(client.acquireAsync("asynchronous").join())).isOne();
        });
        assertThat(locksHeld(client.acquire("later"))).isZero();
    }

    @Test
    void laterLocksOfOneCallAreNested() throws InterruptedException {
        client.withLocks(
                List.of("a", "b"),
                UNDECLARED,
                locks -> assertThat(locks).map(ThreadLocksTest::locksHeld).containsExactly(0, 1));
    }

    @Test
    void acquiresUnderALeaderCountItsLockToo() throws InterruptedException {
        client.lead("leader", LockOptions.defaults(), leader -> {
            client.withLocks(
                    List.of("a", "b"),
                    UNDECLARED,
                    locks -> assertThat(locks).map(ThreadLocksTest::locksHeld).containsExactly(1, 2));
            var inner = client.withLockAsync("c", UNDECLARED, outer -> client.acquireAsync("d"));
            assertThat(locksHeld(inner.join())).isEqualTo(2);
        });
    }

    @Test
    void acquireInAsynchronousWorkIsNotNestedAfterTheRelease() {
        var next = client.withLockAsync("a", UNDECLARED, lock -> {
            lock.close();
            return client.acquireAsync("b");
        });
        assertThat(locksHeld(next.join())).isZero();
    }
}
