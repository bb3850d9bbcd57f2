package holdfast;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.testing.FakeCluster;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how blocks end in a shutdown. */
class ShutdownTest {
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void blockUnderAClosedClientKeepsItsMinimumHoldOnlyIfItReturns(boolean returns) throws InterruptedException {
        var cluster = new FakeCluster();
        var client = cluster.client("test", ofHours(1));
        assertThatThrownBy(() -> client.runWithLock(
                        "x", LockOptions.builder().atLeast(ofHours(1)).build(), lock -> {
                            client.close();
                            if (!returns) {
                                lock.check();
                            }
                        }))
                .isInstanceOf(LockLostException.class);
        assertThat(cluster.client("rival").holders("x")).hasSize(returns ? 1 : 0);
    }

    @Test
    void interruptedJobKeepsItsLockUntilItEndsAndCanDropItsMinimumHold() throws InterruptedException {
        var cluster = new FakeCluster();
        var rival = cluster.client("rival");
        var options = LockOptions.builder().ttl(ofHours(1)).atLeast(ofHours(1)).build();
        var started = new Semaphore(0);
        var step = new Semaphore(0);
        var job = new FutureTask<Boolean>(() -> {
            try (var client = cluster.client("test")) {
                client.runWithLock("x", options, lock -> {
                    started.release();
                    step.acquireUninterruptibly();
                    if (Thread.interrupted()) {
                        lock.check();
                        lock.releaseNow();
                        throw new InterruptedException();
                    }
                });
            }
            return true;
        });
        var thread = new Thread(job);
        thread.start();
        started.acquire();
        thread.interrupt();
        assertThat(rival.tryAcquire("x")).isEmpty();
        step.release();
        assertThatThrownBy(job::get).hasCauseInstanceOf(InterruptedException.class);
        assertThat(rival.holders("x")).isEmpty();
    }
}
