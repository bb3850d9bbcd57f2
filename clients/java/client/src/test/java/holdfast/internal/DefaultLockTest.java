package holdfast.internal;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.testing.FakeCluster;
import org.junit.jupiter.api.Test;

class DefaultLockTest {
    @Test
    void reservationThrowsIfTheClientIsClosingAndHasNotStoppedTheLeaseYet() throws InterruptedException {
        try (var client = new FakeCluster().client("test");
                var lock = (DefaultLock) client.acquire(
                        "x", LockOptions.builder().ttl(ofHours(1)).build())) {
            Cluster cluster = lock.session.cluster;
            cluster.scheduler.execute(cluster::close);
            assertThatThrownBy(() -> lock.reserve(ofHours(2))).isInstanceOf(LockLostException.class);
        }
    }
}
