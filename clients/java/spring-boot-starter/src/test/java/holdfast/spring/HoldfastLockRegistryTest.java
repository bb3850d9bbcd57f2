package holdfast.spring;

import static java.time.Duration.ofHours;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.HoldfastClient;
import holdfast.LockLostException;
import holdfast.testing.FakeCluster;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.Lock;
import org.junit.jupiter.api.Test;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

class HoldfastLockRegistryTest {
    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test", ofHours(1));
    private final HoldfastLockRegistry registry = new HoldfastLockRegistry(client, "app/");

    @Test
    void lockIsReentrantAndBelongsToOneThread() throws InterruptedException {
        registry.obtain("x").lock();
        assertThat(registry.obtain("x").tryLock(-1, MILLISECONDS)).isTrue();
        var lock = registry.obtain("x");
        assertThat(CompletableFuture.supplyAsync(lock::tryLock).join()).isFalse();
        assertThatThrownBy(CompletableFuture.runAsync(lock::unlock)::join)
                .hasCauseInstanceOf(IllegalMonitorStateException.class);
        lock.unlock();
        assertThat(client.check("app/x", lock.grant().token())).isTrue();
        lock.unlock();
        assertThat(client.holders("app/x")).isEmpty();
        assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
    }

    @Test
    void lockIgnoresAnInterruptAndLockInterruptiblyDoesNot() {
        Lock lock = registry.obtain("x");
        Thread.currentThread().interrupt();
        lock.lock();
        try {
            assertThatThrownBy(lock::lockInterruptibly).isInstanceOf(InterruptedException.class);
        } finally {
            lock.unlock();
        }
    }

    @Test
    void lostLockCannotBeReenteredAndItsUnlockReportsTheLoss() {
        var lock = registry.obtain("x");
        lock.lock();
        cluster.expire("app/x");
        assertThatThrownBy(lock::lock).isInstanceOf(LockLostException.class);
        assertThat(lock.tryLock()).isFalse();
        assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
        assertThat(lock.tryLock()).isTrue();
    }

    @Test
    void nestedRetriesDoNotReplaceALostLockThatWasReentered() {
        var lock = registry.obtain("x");
        assertThat(lock.tryLock()).isTrue();
        assertThat(lock.tryLock()).isTrue();
        cluster.expire("app/x");
        assertThat(lock.tryLock()).isFalse();
        assertThat(lock.tryLock()).isFalse();
        lock.unlock();
        assertThatThrownBy(lock::unlock).isInstanceOf(LockLostException.class);
    }

    @Test
    void locksInOppositeOrdersEndWithADeadlockError() throws Exception {
        var bothHold = new CountDownLatch(2);
        var outcomes = new LinkedBlockingQueue<String>();
        for (String order : new String[] {"ab", "ba"}) {
            new Thread(() -> {
                        try {
                            registry.executeLocked(order.substring(0, 1), () -> {
                                bothHold.countDown();
                                bothHold.await();
                                registry.executeLocked(order.substring(1), () -> {});
                            });
                            outcomes.add("done");
                        } catch (InterruptedException | RuntimeException e) {
                            outcomes.add(e.toString());
                        }
                    })
                    .start();
        }
        assertThat(outcomes.take() + outcomes.take()).contains("done", "deadlock");
    }

    @Test
    void leaderInitiatorIsRevokedAfterALossIsElectedAgainAndReleasesWhenItStops() throws InterruptedException {
        var events = new LinkedBlockingQueue<String>();
        var initiator = new LockRegistryLeaderInitiator(registry, new DefaultCandidate("one", "leader") {
            @Override
            public void onGranted(Context context) {
                events.add("granted " + registry.obtain("leader").grant().token());
            }

            @Override
            public void onRevoked(Context context) {
                events.add("revoked");
            }
        });
        initiator.setApplicationEventPublisher(event -> {});
        initiator.start();
        String first = events.take();
        assertThat(first).startsWith("granted");
        cluster.expire("app/leader");
        assertThat(events.take()).isEqualTo("revoked");
        assertThat(events.take()).startsWith("granted").isNotEqualTo(first);
        initiator.stop();
        assertThat(events.take()).isEqualTo("revoked");
        assertThat(client.holders("app/leader")).isEmpty();
    }
}
