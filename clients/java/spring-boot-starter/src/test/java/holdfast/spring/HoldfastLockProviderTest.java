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
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.testing.FakeCluster;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.LockingTaskExecutor.Task;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Test;

class HoldfastLockProviderTest {
    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test", ofHours(1));
    private final LockProvider enforcing = new HoldfastLockProvider(client);
    private final LockProvider lenient = new HoldfastLockProvider(client, "", false);
    private final LockProvider reserving = new HoldfastLockProvider(client, "", true, ShedLockMode.RESERVE);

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
    void durationsAboveTheClusterLimitsAreLoggedOnceAndTheJobRuns() throws Throwable {
        var warnings = new CopyOnWriteArrayList<String>();
        Logger logger = Logger.getLogger(HoldfastLockProvider.class.getName());
        logger.setFilter(record -> !warnings.add(record.getMessage()));
        run(enforcing, job("long", ofDays(7), ZERO), () -> {});
        run(enforcing, job("long", ofDays(7), ofDays(6)), () -> {});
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
        run(reserving, job("none", ofHours(5), ZERO), () -> {});
        run(reserving, job("short", ofHours(5), ofSeconds(2)), () -> {});
        run(reserving, job("long", ofHours(5), ofHours(2)), () -> {});
        assertThat(client.holders("none")).isEmpty();
        client.acquire("short").close();
        assertThat(client.holders("long")).hasSize(1);
    }

    @Test
    void jobWithoutLockAtLeastForIsNotReservedIfItsStartIsMorePreciseThanShedLocksClock() throws Throwable {
        Instant fired = Instant.now().truncatedTo(ChronoUnit.MILLIS).plusNanos(900_000);
        ClockProvider.setClock(Clock.fixed(fired, ZoneOffset.UTC));
        try {
            for (LockProvider provider : List.of(enforcing, reserving)) {
                for (int i = 0; i < 20; i++) {
                    run(provider, new LockConfiguration(fired, "x", ofHours(1), ZERO), () -> {});
                }
            }
        } finally {
            ClockProvider.setClock(Clock.systemUTC());
        }
    }

    @Test
    void reservationAboveTheClusterLimitFailsAndFreesTheLock() throws InterruptedException {
        assertThatThrownBy(() -> reserving.lock(job("x", ofDays(7), ofHours(1))))
                .isInstanceOf(LockException.class)
                .hasCauseInstanceOf(RejectedException.class);
        assertThat(client.holders("x")).isEmpty();
    }
}
