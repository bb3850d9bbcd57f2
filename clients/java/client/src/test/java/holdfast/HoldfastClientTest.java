package holdfast;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofNanos;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import holdfast.testing.FakeCluster;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests the blocking API on real threads. No test depends on a duration, and the TTL outlasts any stall. */
class HoldfastClientTest {
    private static final LockOptions LONG =
            LockOptions.builder().ttl(ofHours(1)).build();

    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test");
    private final HoldfastClient rival = cluster.client("rival");
    private final ExecutorService threads = Executors.newCachedThreadPool();

    @AfterEach
    void stopThreads() {
        threads.shutdownNow();
    }

    private static void sleepForever() throws InterruptedException {
        new CountDownLatch(1).await();
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.sleep(5);
        }
    }

    private long bytesPerLock(int count) throws InterruptedException {
        var bean = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        var names = IntStream.range(0, count).mapToObj(i -> "lock-" + i).toList();
        long before = bean.getCurrentThreadAllocatedBytes();
        long after = client.withLocks(names, LONG, locks -> bean.getCurrentThreadAllocatedBytes());
        return (after - before) / count;
    }

    @Test
    void withLocksAllocatesInProportionToItsLocks() throws InterruptedException {
        bytesPerLock(2); // Loads the classes.
        long few = bytesPerLock(100);
        assertThat(bytesPerLock(1_000)).isLessThan(3 * few);
    }

    @Test
    void lockExcludesOthersUntilItIsClosed() throws InterruptedException {
        long token;
        try (var lock = client.acquire("x", LONG.toBuilder().value("v").build())) {
            token = lock.token();
            assertThat(rival.tryAcquire("x")).isEmpty();
            assertThat(rival.leader("x").orElseThrow())
                    .extracting(Holder::label, Holder::token, Holder::value)
                    .containsExactly("test", token, "v");
            assertThat(rival.check("x", token)).isTrue();
        }
        assertThat(rival.check("x", token)).isFalse();
        assertThat(rival.tryAcquire("x", LONG).orElseThrow().token()).isGreaterThan(token);
        assertThat(rival.statistics())
                .extracting(Statistics::held, Statistics::acquired, Statistics::contended)
                .containsExactly(1L, 1L, 1L);
    }

    @Test
    void readersShareALockAndASemaphoreCountsPermits() throws InterruptedException {
        var shared = LONG.toBuilder().shared().build();
        assertThat(List.of(client.tryAcquire("x", shared), client.tryAcquire("x", shared)))
                .allMatch(lock -> lock.isPresent());
        var two = LONG.toBuilder().permits(3).take(2).build();
        assertThat(client.tryAcquire("pool", two)).isPresent();
        assertThat(client.tryAcquireAsync("pool", two).join()).isEmpty();
        assertThatThrownBy(() -> client.tryAcquire("pool"))
                .isInstanceOfSatisfying(
                        RejectedException.class,
                        e -> assertThat(e.reason()).isEqualTo(RejectedException.Reason.MODE_CONFLICT));
    }

    @Test
    void interruptedWaiterLeavesTheQueue() throws Exception {
        rival.acquire("x", LONG);
        var waiter = threads.submit(() -> client.acquire("x", LONG));
        await(() -> cluster.waiters("x") == 1);
        waiter.cancel(true);
        await(() -> cluster.waiters("x") == 0);
        assertThat(client.statistics().failed()).isZero();
    }

    @Test
    void interruptedThreadStillReleasesItsLock() throws InterruptedException {
        var lock = client.acquire("x", LONG);
        Thread.currentThread().interrupt();
        lock.close();
        assertThat(Thread.interrupted()).isTrue();
        assertThat(rival.holders("x")).isEmpty();
    }

    @Test
    void lossInterruptsTheWorkDespiteBlockedListenersAndClearsTheInterrupt() {
        var gate = new Semaphore(0);
        assertThatThrownBy(() -> client.runWithLock("x", LONG, lock -> {
                    lock.onLost(loss -> gate.acquireUninterruptibly());
                    cluster.expire("x");
                    while (!Thread.currentThread().isInterrupted()) {
                        Thread.onSpinWait();
                    }
                }))
                .isInstanceOf(LockLostException.class)
                .hasMessageContaining("the cluster ended its session");
        assertThat(Thread.interrupted()).isFalse();
        assertThat(client.statistics().lost()).isEqualTo(1);
        gate.release();
    }

    @Test
    void blockedListenerOrDependentActionDelaysNoOther() throws InterruptedException {
        var gate = new Semaphore(0);
        var holder = rival.acquire("y", LONG);
        client.acquireAsync("y", LONG).thenRun(gate::acquireUninterruptibly);
        holder.close();
        var lock = client.acquire("x", LONG);
        var notified = new CountDownLatch(3);
        for (int i = 0; i < 3; i++) {
            lock.onLost(loss -> {
                notified.countDown();
                gate.acquireUninterruptibly();
            });
        }
        cluster.revoke("x", ZERO, "");
        notified.await();
        assertThat(lock.isHeld()).isFalse();
        gate.release(4);
    }

    @Test
    void lossOfTheOuterLockInterruptsWorkThatSurvivesTheInnerLoss() {
        assertThatThrownBy(() -> client.runWithLock("outer", LONG, outer -> {
                    assertThatThrownBy(() -> client.runWithLock("inner", LONG, inner -> {
                                cluster.expire("outer");
                                assertThatThrownBy(HoldfastClientTest::sleepForever)
                                        .isInstanceOf(InterruptedException.class);
                                cluster.expire("inner");
                                sleepForever();
                            }))
                            .isInstanceOf(LockLostException.class);
                    sleepForever();
                }))
                .hasMessageContaining("\"outer\"");
        assertThat(Thread.interrupted()).isFalse();
    }

    @Test
    void checkedExceptionOfTheWorkPropagatesAfterTheRelease() throws InterruptedException {
        assertThatThrownBy(() -> client.runWithLock("x", LONG, lock -> {
                    throw new IOException("disk");
                }))
                .isInstanceOf(IOException.class);
        assertThat(rival.holders("x")).isEmpty();
    }

    @Test
    void workThatWouldContinueAfterTheReleaseIsRejected() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> client.withLock("x", LONG, lock -> new CompletableFuture<>()));
        assertThatIllegalArgumentException().isThrownBy(() -> client.withLock("x", LONG, lock -> Stream.of(1)));
    }

    @Test
    void finishedFutureIsAcceptedUnlessItsValueIsUnfinished() throws InterruptedException {
        var finished = CompletableFuture.completedFuture(1);
        CompletableFuture<Integer> result = client.withLock("x", LONG, lock -> finished);
        assertThat(result).isSameAs(finished);
        client.withLock("x", LONG, lock -> CompletableFuture.completedStage(1));
        var nested = CompletableFuture.completedFuture(new CompletableFuture<>());
        assertThatIllegalArgumentException().isThrownBy(() -> client.withLock("x", LONG, lock -> nested));
        assertThatThrownBy(client.withLockAsync("x", LONG, lock -> nested)::get)
                .hasCauseInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void rejectedResultKeepsTheMinimumHold() throws InterruptedException {
        var job = LONG.toBuilder().atLeast(ofHours(1)).build();
        assertThatIllegalArgumentException().isThrownBy(() -> client.withLock("x", job, lock -> Stream.of(1)));
        assertThat(rival.tryAcquire("x")).isEmpty();
    }

    @Test
    void reservationOfALostLockThrows() throws InterruptedException {
        var expired = client.acquire("x", LONG);
        var closed = client.acquire("y", LONG);
        cluster.expire("x");
        assertThatThrownBy(() -> expired.reserve(ofHours(2))).isInstanceOf(LockLostException.class);
        expired.close();
        client.close();
        assertThatThrownBy(() -> closed.reserve(ofHours(2))).isInstanceOf(LockLostException.class);
    }

    @Test
    void releaseAfterReplacesTheReservation() throws InterruptedException {
        var lock = client.acquire("x", LONG);
        lock.reserve(ofHours(2));
        lock.releaseAfter(ZERO);
        client.tryAcquire("x", LONG).orElseThrow().releaseAfter(ofHours(1));
        assertThat(rival.tryAcquire("x")).isEmpty();
    }

    @Test
    void stopLeadingEndsTheLeaderAndAllCandidatesButNoOtherLock() throws Exception {
        var other = client.acquire("other", LONG);
        Callable<Boolean> campaign = () -> {
            client.lead("x", LONG, lock -> sleepForever());
            return true;
        };
        var campaigns = List.of(threads.submit(campaign), threads.submit(campaign));
        await(() -> cluster.waiters("x") == 1);
        client.stopLeading();
        campaigns.forEach(each -> assertThatThrownBy(each::get).hasCauseInstanceOf(ClosedException.class));
        assertThatThrownBy(campaign::call).isInstanceOf(ClosedException.class);
        rival.acquire("x", LONG);
        assertThat(other.isHeld()).isTrue();
    }

    @Test
    void asynchronousWorkKeepsItsLockUntilItCompletesEvenIfTheCallerCancels() throws Exception {
        var work = new CompletableFuture<String>();
        var started = new CountDownLatch(1);
        var result = client.withLockAsync("x", LONG, lock -> {
            started.countDown();
            return work;
        });
        started.await();
        result.cancel(true);
        assertThat(client.tryAcquire("x")).isEmpty();
        work.complete("done");
        assertThat(client.withLockAsync("x", LONG, lock -> work).get()).isEqualTo("done");
        var lost = client.withLockAsync("x", LONG, lock -> {
            cluster.expire("x");
            return work;
        });
        assertThatThrownBy(lost::get).hasCauseInstanceOf(LockLostException.class);
    }

    @Test
    void nestedAcquireOfTheSameLockIsADeadlockUnlessAnotherThreadWillReleaseIt() throws Exception {
        var lock = client.acquire("x", LONG);
        assertThatThrownBy(() -> client.acquire("x", LONG)).hasMessageStartingWith("deadlock");
        threads.submit(() -> {
            await(() -> cluster.waiters("x") == 1);
            Thread.sleep(1_500);
            lock.close();
            return true;
        });
        assertThat(client.acquire("x", LONG.toBuilder().holding(List.of()).build())
                        .isHeld())
                .isTrue();
    }

    @Test
    void lossOfOneOfSeveralLocksEndsTheWaitForTheNextAndReleasesAll() throws Exception {
        rival.acquire("c", LONG);
        var all = threads.submit(() -> client.withLocks(List.of("c", "b", "a"), LONG, List::size));
        await(() -> cluster.waiters("c") == 1);
        cluster.expire("a");
        assertThatThrownBy(all::get).hasCauseInstanceOf(LockLostException.class);
        assertThat(rival.holders("b")).isEmpty();
        List<String> names = client.withLocks(
                List.of("b", "a", "b"),
                LONG,
                locks -> locks.stream().map(HoldfastLock::name).toList());
        assertThat(names).containsExactly("b", "a", "b");
    }

    @Test
    void leaderCampaignsAgainAfterALoss() throws InterruptedException {
        var tokens = new ArrayList<Long>();
        client.lead("x", LONG, lock -> {
            tokens.add(lock.token());
            if (tokens.size() == 1) {
                cluster.expire("x");
                sleepForever();
            }
        });
        assertThat(tokens).hasSize(2).isSorted().doesNotHaveDuplicates();
    }

    @Test
    void releaseNowIgnoresTheMinimumHold() throws InterruptedException {
        var job = LONG.toBuilder().atLeast(ofHours(2)).build();
        client.acquire("x", job).releaseNow();
        client.tryAcquire("x", job).orElseThrow().close();
        assertThat(rival.tryAcquire("x")).isEmpty();
    }

    @Test
    void callWithAMinimumHoldDoesNotWaitByDefault() throws InterruptedException {
        var job = LONG.toBuilder().atLeast(ofHours(1)).build();
        rival.runWithLock("x", job, lock -> {});
        assertThat(List.<ThrowingCallable>of(
                        () -> client.acquire("x", job),
                        () -> client.acquireAsync("x", job).get(),
                        () -> client.runWithLock("x", job, lock -> {}),
                        () -> client.withLocks(List.of("x"), job, List::size),
                        () -> client.withLockAsync("x", job, CompletableFuture::completedFuture)
                                .get()))
                .allSatisfy(call -> assertThatThrownBy(call).hasMessageContaining("lock-held"));
    }

    @Test
    void electionSemaphoreAndExplicitWaitStillWaitWithAMinimumHold() throws Exception {
        var job = LONG.toBuilder().atLeast(ofHours(1)).build();
        var pool = job.toBuilder().permits(2).take(2).build();
        rival.acquire("x", LONG);
        rival.acquire("pool", pool);
        client.acquireAsync("pool", pool);
        client.acquireAsync("x", job.toBuilder().maxWait(ofHours(1)).build());
        var campaign = threads.submit(() -> {
            client.lead("x", job, lock -> {});
            return true;
        });
        await(() -> cluster.waiters("x") == 2 && cluster.waiters("pool") == 1);
        assertThat(campaign).isNotDone();
    }

    @Test
    void closeEndsWaitsAndWaitsForTheWorkOfOtherThreadsOnly() throws Exception {
        var own = client.acquire("own", LONG);
        var other = client.acquireAsync("x", LONG).get();
        var waiter = client.acquireAsync("x", LONG);
        var watch = client.watch("none");
        var wasTaken = new CompletableFuture<Boolean>();
        other.onLost(loss -> {
            wasTaken.complete(!rival.holdersAsync("x").join().isEmpty());
            other.close();
        });
        client.close();
        assertThat(wasTaken).isCompletedWithValue(true);
        assertThat(rival.holders("x")).isEmpty();
        assertThat(own.isHeld()).isFalse();
        assertThatThrownBy(waiter::get).hasCauseInstanceOf(ClosedException.class);
        assertThatThrownBy(watch::next).isInstanceOf(ClosedException.class);
        assertThatThrownBy(() -> client.acquire("y")).isInstanceOf(ClosedException.class);
        own.close();
        assertThat(rival.holders("own")).isEmpty();
    }

    @Test
    void watchLosesNoEventToATimeoutAndEndsWhenAnotherThreadClosesIt() throws Exception {
        var events = client.watch("jobs/");
        assertThatThrownBy(() -> events.next(ofMillis(1))).isInstanceOf(TimeoutException.class);
        rival.acquire("other", LONG).close();
        rival.acquire("jobs/a", LONG).close();
        assertThat(List.of(events.next(), events.next()))
                .extracting(LockEvent::type)
                .containsExactly("granted", "released");
        var blocked = threads.submit(() -> events.next());
        events.close();
        assertThatThrownBy(blocked::get).hasCauseInstanceOf(ClosedException.class);
    }

    @Test
    void observerReceivesTheCurrentLeaderAndEachChange() throws InterruptedException {
        try (var leaders = client.observe("x")) {
            assertThat(leaders.next()).isEmpty();
            var lock = rival.acquire("x", LONG);
            assertThat(leaders.next()).map(Holder::token).contains(lock.token());
            lock.close();
            assertThat(leaders.next()).isEmpty();
        }
    }

    @Test
    void invalidArgumentsAreRejectedAtOnce() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> LockOptions.builder().ttl(ofNanos(15)));
        assertThatIllegalArgumentException()
                .isThrownBy(() -> LockOptions.builder().maxWait(ofMillis(-1)));
        assertThatIllegalArgumentException()
                .isThrownBy(() -> LockOptions.builder().take(2).build());
        assertThatIllegalArgumentException().isThrownBy(() -> client.acquireAsync("\ud800"));
    }

    @Test
    void maximumHoldMustCoverTheMinimumHold() {
        var job = LockOptions.builder().atLeast(ofHours(1));
        assertThat(job.maxHold(ofHours(1)).build().maxHold()).contains(ofHours(1));
        assertThatIllegalArgumentException()
                .isThrownBy(job.maxHold(ofHours(1).minusMillis(1))::build)
                .withMessageContainingAll("maxHold", "atLeast");
    }

    @Test
    void heldLockDoesNotKeepTheJvmAlive() throws InterruptedException {
        client.acquire("x", LONG);
        assertThat(Thread.getAllStackTraces().keySet())
                .filteredOn(thread -> thread.getName().startsWith("holdfast-"))
                .isNotEmpty()
                .allMatch(Thread::isDaemon);
    }

    @Test
    void virtualThreadsWaitTogetherAndAreInterruptedByALoss() throws Exception {
        var virtual = Executors.newVirtualThreadPerTaskExecutor();
        var first = virtual.submit(() -> {
            client.runWithLock("x", LONG, lock -> sleepForever());
            return true;
        });
        await(() -> !rival.holders("x").isEmpty());
        var inside = new AtomicInteger();
        var waiters = new ArrayList<Future<Integer>>();
        for (int i = 0; i < 500; i++) {
            waiters.add(virtual.submit(() -> client.withLock("x", LONG, lock -> {
                inside.incrementAndGet();
                Thread.sleep(1);
                return inside.getAndDecrement();
            })));
        }
        await(() -> cluster.waiters("x") == 500);
        cluster.expire("x");
        assertThatThrownBy(first::get).hasCauseInstanceOf(LockLostException.class);
        for (var waiter : waiters) {
            assertThat(waiter.get()).isEqualTo(1);
        }
    }

    @Test
    void virtualThreadsThatOccupyAllCarriersDelayNoNotification() throws Exception {
        var virtual = Executors.newVirtualThreadPerTaskExecutor();
        var released = client.acquire("released", LONG);
        released.close();
        var lock = client.acquire("x", LONG);
        var lost = new CompletableFuture<LockLostException>();
        lock.onLost(lost::complete);
        // Each thread contends with the client briefly, and keeps its carrier unless that makes it park.
        for (int i = 0; i < 50 * Runtime.getRuntime().availableProcessors(); i++) {
            virtual.execute(() -> {
                for (int step = 0; !lost.isDone(); step++) {
                    if (step < 2_000) {
                        released.close();
                    }
                    lock.remaining();
                }
            });
        }
        Thread.sleep(200);
        cluster.expire("x");
        assertThat(lost.get().reason()).isEqualTo(LockLostException.Reason.SESSION_ENDED);
    }
}
