package holdfast.spring;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.testing.FakeCluster;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.LockingTaskExecutor.Task;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.context.properties.bind.Binder;

class HoldfastLockProviderTest {
    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test", ofHours(1));
    private final LockProvider enforcing = new HoldfastLockProvider(client);
    private final LockProvider lenient = new HoldfastLockProvider(client, "", false);
    private final LockProvider renewing = new HoldfastLockProvider(client, "", true, ShedLockMode.RENEW);

    private static LockConfiguration job(String name, Duration atMost, Duration atLeast) {
        return new LockConfiguration(Instant.now(), name, atMost, atLeast);
    }

    private static void run(LockProvider provider, LockConfiguration job, Task task) throws Throwable {
        var result = new DefaultLockingTaskExecutor(provider)
                .executeWithLock(
                        () -> {
                            task.call();
                            return true;
                        },
                        job);
        assertThat(result.wasExecuted()).isTrue();
    }

    @Test
    void jobExcludesOthersAndSeesItsInnermostLock() throws Throwable {
        run(enforcing, job("outer", ofHours(1), ZERO), () -> {
            assertThat(enforcing.lock(job("outer", ofHours(1), ZERO))).isEmpty();
            run(
                    enforcing,
                    job("inner", ofHours(1), ZERO),
                    () -> assertThat(HoldfastLockProvider.currentLock().name()).isEqualTo("inner"));
            assertThat(client.check("outer", HoldfastLockProvider.currentLock().token()))
                    .isTrue();
        });
        assertThatIllegalStateException().isThrownBy(HoldfastLockProvider::currentLock);
        assertThat(client.holders("outer")).isEmpty();
    }

    @Test
    void lockAtMostForLimitsTheLockOnlyIfItIsEnforced() throws Throwable {
        run(
                enforcing,
                job("x", ofMinutes(30), ZERO),
                () -> assertThat(HoldfastLockProvider.currentLock().remaining())
                        .isBetween(ofMinutes(29), ofMinutes(30)));
        run(lenient, job("x", Duration.ofMillis(1), ZERO), () -> {
            Thread.sleep(1_100);
            HoldfastLockProvider.currentLock().check();
        });
    }

    @Test
    void lockAtLeastForOutlastsALoss() throws InterruptedException {
        var lock = enforcing.lock(job("x", ofHours(3), ofHours(2))).orElseThrow();
        client.close();
        assertThatThrownBy(HoldfastLockProvider.currentLock()::check).isInstanceOf(LockLostException.class);
        lock.unlock();
        assertThat(cluster.client("rival").tryAcquire("x")).isEmpty();
    }

    @Test
    void grantThatArrivesAfterLockAtLeastForIsReleasedAndTheJobIsSkipped() throws InterruptedException {
        Instant fired = Instant.now().minusSeconds(4);
        assertThat(enforcing.lock(new LockConfiguration(fired, "x", ofHours(1), ofSeconds(3))))
                .isEmpty();
        assertThat(client.holders("x")).isEmpty();
        enforcing
                .lock(new LockConfiguration(fired, "x", ofHours(1), ZERO))
                .orElseThrow()
                .unlock();
    }

    @Test
    void failureOfTheClientIsALockException() {
        client.close();
        assertThatThrownBy(() -> enforcing.lock(job("x", ofHours(1), ZERO))).isInstanceOf(LockException.class);
    }

    @Test
    void inRenewModeDurationsAboveTheClusterLimitsAreLoggedOnceAndTheJobRuns() throws Throwable {
        var warnings = new CopyOnWriteArrayList<String>();
        Logger logger = Logger.getLogger(HoldfastLockProvider.class.getName());
        logger.setFilter(record -> !warnings.add(record.getMessage()));
        run(renewing, job("long", ofDays(7), ZERO), () -> {});
        run(renewing, job("long", ofDays(7), ofDays(6)), () -> {});
        logger.setFilter(null);
        assertThat(String.join("\n", warnings))
                .containsOnlyOnce("rejects lockAtMostFor = PT168H")
                .contains("is kept only for PT24H");
        assertThat(client.tryAcquire("long")).isEmpty();
    }

    @Test
    void extensionWorksOnlyWithinTheMaximumHoldAndAFailedOneStillReleases() throws Throwable {
        run(enforcing, job("x", ofHours(1), ZERO), () -> LockExtender.extendActiveLock(ofMinutes(30), ZERO));
        run(
                enforcing,
                job("x", ofHours(1), ZERO),
                () -> assertThatThrownBy(() -> LockExtender.extendActiveLock(ofHours(2), ZERO))
                        .hasMessageContaining("enforce-lock-at-most-for"));
        run(lenient, job("x", ofHours(1), ZERO), () -> {
            cluster.revoke("x", ZERO, "");
            assertThatThrownBy(() -> LockExtender.extendActiveLock(ofHours(2), ZERO))
                    .isInstanceOf(LockExtender.LockCanNotBeExtendedException.class);
        });
        run(lenient, job("x", ofHours(1), ZERO), () -> {
            LockExtender.extendActiveLock(ofHours(2), ofHours(1));
            HoldfastLockProvider.currentLock().check();
        });
        assertThatIllegalStateException().isThrownBy(HoldfastLockProvider::currentLock);
        assertThat(client.tryAcquire("x")).isEmpty();
    }

    @Test
    void extensionOfALostLockIsEmptyAndTheLockCanStillBeReleased() throws InterruptedException {
        var lock = enforcing.lock(job("x", ofHours(1), ZERO)).orElseThrow();
        client.close();
        assertThat(lock.extend(ofHours(2), ZERO)).isEmpty();
        assertThat(cluster.client("rival").holders("x")).hasSize(1);
        lock.unlock();
        assertThat(cluster.client("rival").holders("x")).isEmpty();
        assertThatIllegalStateException().isThrownBy(lock::unlock);
    }

    @Test
    void jobThatContinuesAfterAFailedExtensionKeepsItsLock() throws InterruptedException {
        var lock = lenient.lock(job("x", Duration.ofMillis(1), ZERO)).orElseThrow();
        client.close();
        assertThat(lock.extend(ofHours(2), ZERO)).isEmpty();
        var wait = LockOptions.builder().maxWait(ofSeconds(1)).build();
        assertThat(cluster.client("rival").tryAcquire("x", wait)).isEmpty();
        lock.unlock();
    }

    @Test
    void hungJobIsNotifiedAtLockAtMostFor() throws InterruptedException {
        var lock = enforcing.lock(job("x", ofSeconds(1), ZERO)).orElseThrow();
        var loss = new CompletableFuture<LockLostException>();
        HoldfastLockProvider.currentLock().onLost(loss::complete);
        cluster.client("rival").acquire("x").close();
        assertThat(loss.join().reason()).isEqualTo(LockLostException.Reason.MAX_HOLD);
        lock.unlock();
    }

    @Test
    void lostLockOfAHungJobIsReleasedAtLockAtMostForAndNotAtTheMaximumHold() throws InterruptedException {
        // The maximum hold counts from the grant, so it would last for more than an hour.
        Instant fired = Instant.now().minus(ofHours(1));
        var host = cluster.client("host", ofSeconds(3));
        var lock = new HoldfastLockProvider(host)
                .lock(new LockConfiguration(fired, "x", ofHours(1), ZERO))
                .orElseThrow();
        host.close();
        client.acquire("x").close();
        lock.unlock();
    }

    @Test
    void unlockShortensAReservationToLockAtLeastFor() throws Throwable {
        run(enforcing, job("none", ofHours(5), ZERO), () -> {});
        run(enforcing, job("short", ofHours(5), ofSeconds(2)), () -> {});
        run(enforcing, job("long", ofHours(5), ofHours(2)), () -> {});
        assertThat(client.holders("none")).isEmpty();
        client.acquire("short").close();
        assertThat(client.holders("long")).hasSize(1);
    }

    @Test
    void jobWithoutLockAtLeastForIsNotReservedIfItsStartIsMorePreciseThanShedLocksClock() throws Throwable {
        Instant fired = Instant.now().truncatedTo(ChronoUnit.MILLIS).plusNanos(900_000);
        ClockProvider.setClock(Clock.fixed(fired, ZoneOffset.UTC));
        try {
            for (LockProvider provider : List.of(enforcing, renewing)) {
                for (int i = 0; i < 20; i++) {
                    run(provider, new LockConfiguration(fired, "x", ofHours(1), ZERO), () -> {});
                }
            }
        } finally {
            ClockProvider.setClock(Clock.systemUTC());
        }
    }

    /** Returns a client whose locks record their reservations, and reject those above the limit. */
    private HoldfastClient limitedTo(Duration limit, BlockingQueue<Duration> reserved) {
        InvocationHandler limiting = (lock, method, args) -> {
            if (method.getName().equals("reserve") && args[0] instanceof Duration duration) {
                if (duration.compareTo(limit) > 0) {
                    throw new RejectedException("invalid-request", "", "ttlMs", List.of());
                }
                reserved.add(duration);
            }
            return method.invoke(lock, args);
        };
        return proxy(HoldfastClient.class, client, (target, tryAcquire, args) -> {
            var grant = (Optional<?>) tryAcquire.invoke(target, args);
            return grant.map(lock -> proxy(HoldfastLock.class, lock, limiting));
        });
    }

    private static <T> T proxy(Class<T> type, Object target, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, method, args) -> {
            try {
                return handler.invoke(target, method, args);
            } catch (InvocationTargetException e) {
                throw e.getTargetException();
            }
        }));
    }

    @Test
    void byDefaultAJobStartsWithLockAtMostForReserved() throws Throwable {
        var reserved = new LinkedBlockingQueue<Duration>();
        run(
                new HoldfastLockProvider(limitedTo(ofDays(1), reserved)),
                job("x", ofHours(5), ZERO),
                () -> assertThat(reserved.remove()).isBetween(ofHours(4), ofHours(5)));
        var bound = new Binder().bindOrCreate("holdfast", HoldfastProperties.class);
        assertThat(bound.shedlock().mode()).isEqualTo(ShedLockMode.RESERVE);
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 23})
    void lockAtMostForAboveTheLimitReservesTheLimitAndSearchesForItOnce(int hours) throws Throwable {
        var reserved = new LinkedBlockingQueue<Duration>();
        var provider = new HoldfastLockProvider(limitedTo(ofHours(hours), reserved));
        run(provider, job("x", ofDays(7), ZERO), reserved::clear);
        run(provider, job("x", ofDays(7), ZERO), () -> {});
        assertThat(reserved.remove()).isBetween(ofMinutes(59L * hours), ofHours(hours));
        assertThat(client.holders("x")).isEmpty();
    }

    @Test
    void reservationThatTheLimitHasShortenedIsRenewed() throws Throwable {
        var reserved = new LinkedBlockingQueue<Duration>();
        run(new HoldfastLockProvider(limitedTo(ofSeconds(3), reserved)), job("x", ofHours(1), ZERO), () -> {
            reserved.clear();
            assertThat(List.of(reserved.take(), reserved.take()))
                    .allSatisfy(duration -> assertThat(duration).isBetween(ofSeconds(2), ofSeconds(3)));
        });
    }

    @Test
    void onlyLockAtLeastForAboveTheClusterLimitFailsAndFreesTheLock() throws Throwable {
        assertThatThrownBy(() -> enforcing.lock(job("x", ofDays(7), ofDays(6))))
                .isInstanceOf(LockException.class)
                .hasCauseInstanceOf(RejectedException.class);
        run(enforcing, job("x", ofDays(7), ofHours(1)), () -> {});
        assertThat(client.holders("x")).hasSize(1);
    }
}
