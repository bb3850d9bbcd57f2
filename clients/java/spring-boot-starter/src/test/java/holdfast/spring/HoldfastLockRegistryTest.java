package holdfast.spring;

import static java.time.Duration.ofHours;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.testing.FakeCluster;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.task.support.TaskExecutorAdapter;
import org.springframework.integration.leader.Context;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

class HoldfastLockRegistryTest {
    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test", ofHours(1));
    private final HoldfastLockRegistry registry = new HoldfastLockRegistry(client, "app/");
    private final Logger logger = Logger.getLogger(HoldfastReentrantLock.class.getName());
    private final BlockingQueue<String> warnings = new LinkedBlockingQueue<>();
    // Closing the client would wait for the locks that these tests leave held.
    private final ApplicationContextRunner application = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class))
            .withBean(HoldfastClient.class, () -> client, bean -> bean.setDestroyMethodName(""))
            .withPropertyValues("holdfast.integration.prefix=app/");

    @BeforeEach
    void captureWarnings() {
        logger.setFilter(record -> !warnings.add(record.getMessage()));
    }

    @AfterEach
    void restoreLogger() {
        logger.setFilter(null);
    }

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

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void waitInTheCommonPoolRunsNoOtherTaskOnItsThread(boolean isInterruptible) {
        var isInCall = ThreadLocal.withInitial(() -> false);
        var nested = new AtomicInteger();
        Runnable task = () -> {
            nested.addAndGet(isInCall.get() ? 1 : 0);
            isInCall.set(true);
            Lock lock = registry.obtain("x");
            if (isInterruptible) {
                assertThatNoException().isThrownBy(lock::lockInterruptibly);
            } else {
                lock.lock();
            }
            lock.unlock();
            isInCall.set(false);
        };
        CompletableFuture.completedFuture(true)
                .thenComposeAsync(started -> CompletableFuture.allOf(IntStream.range(0, 32)
                        .mapToObj(i -> CompletableFuture.runAsync(task))
                        .toArray(CompletableFuture<?>[]::new)))
                .join();
        assertThat(nested).hasValue(0);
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

    @Test
    void lockOfAThreadThatHasEndedStaysHeldByDefaultEvenWithATtl() {
        application.run(context -> {
            var bean = context.getBean(HoldfastLockRegistry.class);
            assertKeptAfterThreadExit("app/bean", () -> bean.obtain("bean").lock());
            assertKeptAfterThreadExit("app/ttl", () -> registry.obtain("ttl").lock(ofHours(1)));
        });
    }

    private void assertKeptAfterThreadExit(String name, Runnable lock) throws InterruptedException {
        new Thread(lock, "starter").start();
        assertThat(warnings.take()).contains("starter", name, "stays held", "release-on-thread-exit");
        assertThat(client.tryAcquire(name)).isEmpty();
    }

    @Test
    void propertyReleasesALockOnlyIfItsThreadHasEndedWithoutCallingGrant() {
        application
                .withPropertyValues("holdfast.integration.release-on-thread-exit=true")
                .run(context -> assertReleasesOnThreadExit(context.getBean(HoldfastLockRegistry.class)));
    }

    private void assertReleasesOnThreadExit(HoldfastLockRegistry registry) throws InterruptedException {
        assertThat(registry.obtain("alive").tryLock()).isTrue();
        var exposed = new CompletableFuture<HoldfastLock>();
        new Thread(() -> {
                    registry.obtain("exposed").lock();
                    exposed.complete(registry.obtain("exposed").grant());
                })
                .start();
        assertThat(warnings.take()).contains("app/exposed", "stays held");

        new Thread(() -> registry.obtain("orphan").lock(ofHours(1)), "worker").start();
        assertThat(warnings.take()).contains("worker", "app/orphan", "Releasing");
        client.acquire("app/orphan").close();
        assertThat(client.check("app/exposed", exposed.join().token())).isTrue();
        registry.obtain("alive").unlock();
        assertThat(warnings).isEmpty();
    }

    @Test
    void repeatedRejectionIsThrownEachTimeAndLoggedOnce() {
        for (int attempt = 0; attempt < 3; attempt++) {
            assertThatThrownBy(() -> registry.obtain("x").tryLock(ofHours(1), ofHours(100)))
                    .isInstanceOf(RejectedException.class);
        }
        assertThat(warnings).singleElement().asString().contains("app/x", "invalid-request");
    }

    @Test
    void everyLockMethodRenewsUntilTheUnlock() throws InterruptedException {
        var requested = new ArrayList<LockOptions>();
        InvocationHandler recording = (proxy, method, arguments) -> {
            requested.add((LockOptions) arguments[1]);
            return method.invoke(client, arguments);
        };
        var recorded = new HoldfastLockRegistry(
                (HoldfastClient) Proxy.newProxyInstance(
                        getClass().getClassLoader(), new Class<?>[] {HoldfastClient.class}, recording),
                "");
        recorded.obtain("a").lock();
        recorded.obtain("b").lock(ofHours(1));
        recorded.obtain("c").lockInterruptibly();
        assertThat(recorded.obtain("d").tryLock()).isTrue();
        assertThat(recorded.obtain("e").tryLock(1, MILLISECONDS)).isTrue();
        assertThat(recorded.obtain("f").tryLock(ofHours(1), ofHours(1))).isTrue();
        assertThat(requested).hasSize(6).allMatch(LockOptions::renewsUntilReleased);
    }

    /** Causes a loss while the cluster keeps the grant. The interrupt keeps the client from waiting for the holder. */
    private void closeClient() {
        Thread.currentThread().interrupt();
        client.close();
        Thread.interrupted();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void lostLockOfAnEndedThreadIsReleasedOnlyIfThePropertyIsSet(boolean isSet) throws InterruptedException {
        var lock = new HoldfastLockRegistry(client, "", isSet).obtain("x");
        var isReentered = new CompletableFuture<Boolean>();
        Thread.ofPlatform().start(() -> {
            lock.lock();
            closeClient();
            isReentered.complete(lock.tryLock());
        });
        assertThat(isReentered.join()).isFalse();
        assertThat(warnings.take()).contains(isSet ? "Releasing" : "stays held");
        var rival = cluster.client("rival", ofHours(1));
        if (isSet) {
            rival.acquire("x").close();
        } else {
            assertThat(rival.tryAcquire("x")).isEmpty();
        }
    }

    @Test
    void lostLockOfALeaderInitiatorOnAPooledThreadIsReleasedWhenItHasStopped() throws InterruptedException {
        var elected = new CountDownLatch(1);
        var revoking = new CountDownLatch(1);
        var workStopped = new CompletableFuture<Boolean>();
        var initiator = new LockRegistryLeaderInitiator(registry, new DefaultCandidate("one", "leader") {
            @Override
            public void onGranted(Context context) {
                elected.countDown();
            }

            @Override
            public void onRevoked(Context context) {
                revoking.countDown();
                workStopped.join();
            }
        });
        var rival = cluster.client("rival", ofHours(1));
        try (var pool = Executors.newSingleThreadExecutor()) {
            initiator.setTaskExecutor(new TaskExecutorAdapter(pool));
            initiator.setApplicationEventPublisher(event -> {});
            initiator.start();
            elected.await();
            closeClient();
            revoking.await();
            initiator.stop();
            Thread.sleep(1_200); // The registry checks the owner twice a second.
            boolean isKept = rival.holders("app/leader").size() == 1;
            workStopped.complete(true);
            assertThat(isKept).isTrue();
            rival.acquire("app/leader").close();
        }
    }
}
