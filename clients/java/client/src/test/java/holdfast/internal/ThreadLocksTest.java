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

/** Tests which acquires are nested. */
class ThreadLocksTest {
    private static final LockOptions UNDECLARED =
            LockOptions.builder().maxWait(ZERO).holding(List.of()).build();

    private final HoldfastClient client = new FakeCluster().client("test", ofHours(1));

    private static boolean isNested(HoldfastLock lock) {
        return ((DefaultLock) lock).session.claim.isNested();
    }

    @Test
    void acquireIsNestedWhileItsThreadHoldsALockWhateverItsOptions() throws InterruptedException {
        client.runWithLock("outer", outer -> {
            assertThat(isNested(outer)).isFalse();
            client.runWithLock(
                    "blocking", UNDECLARED, inner -> assertThat(isNested(inner)).isTrue());
            assertThat(isNested(client.acquireAsync("asynchronous").join())).isTrue();
        });
        assertThat(isNested(client.acquire("later"))).isFalse();
    }

    @Test
    void laterLocksOfOneCallAreNested() throws InterruptedException {
        client.withLocks(
                List.of("a", "b"),
                UNDECLARED,
                locks -> assertThat(locks).map(ThreadLocksTest::isNested).containsExactly(false, true));
    }

    @Test
    void acquireInAsynchronousWorkIsNotNestedAfterTheRelease() {
        var next = client.withLockAsync("a", UNDECLARED, lock -> {
            lock.close();
            return client.acquireAsync("b");
        });
        assertThat(isNested(next.join())).isFalse();
    }
}
