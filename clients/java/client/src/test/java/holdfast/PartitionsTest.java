package holdfast;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.HoldfastClient.PartitionTask;
import holdfast.testing.FakeCluster;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A worker that joins others has a short TTL, because it waits that long. No test depends on a duration. */
class PartitionsTest {
    private static final int COUNT = 8;

    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient first = cluster.client("first", ofHours(1));
    private final HoldfastClient second = cluster.client("second", ofSeconds(1));
    private final ExecutorService threads = Executors.newCachedThreadPool();
    /** The worker of each running partition. */
    private final Map<Integer, String> running = new ConcurrentHashMap<>();

    @AfterEach
    void stopWorkers() {
        threads.shutdownNow();
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.sleep(5);
        }
    }

    private static void sleepForever() throws InterruptedException {
        new CountDownLatch(1).await();
    }

    private PartitionTask recording(String worker, PartitionTask task) {
        return (partition, lock) -> {
            running.put(partition, worker);
            try {
                task.run(partition, lock);
            } finally {
                running.remove(partition, worker);
            }
        };
    }

    private PartitionTask idle(String worker) {
        return recording(worker, (partition, lock) -> sleepForever());
    }

    private Future<Boolean> start(HoldfastClient client, int count, PartitionTask task) {
        return threads.submit(() -> {
            client.partitions("orders", count, task);
            return true;
        });
    }

    private void awaitShare(String worker, int share) throws Exception {
        await(() -> Collections.frequency(running.values(), worker) == share);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void workersDivideThePartitionsAndTakeOverFromOneThatEnds(boolean closes) throws Exception {
        var call = start(first, COUNT, idle("first"));
        awaitShare("first", COUNT);
        start(second, COUNT, idle("second"));
        awaitShare("second", COUNT / 2);
        awaitShare("first", COUNT / 2);
        if (closes) {
            first.close();
        } else {
            first.stopLeading();
        }
        call.get();
        assertThat(running).doesNotContainValue("first");
        awaitShare("second", COUNT);
    }

    @Test
    void hungTaskKeepsOnlyItsOwnPartitionAndDelaysTheEndOfTheCall() throws Exception {
        var gate = new Semaphore(0);
        var ended = new LinkedBlockingQueue<Exception>();
        var caller = Thread.ofPlatform().daemon().start(() -> {
            try {
                first.partitions("orders", COUNT, recording("first", (partition, lock) -> {
                    if (partition == 3) {
                        gate.acquireUninterruptibly();
                    }
                    sleepForever();
                }));
            } catch (InterruptedException e) {
                ended.add(e);
            }
        });
        awaitShare("first", COUNT);
        caller.interrupt();
        start(second, COUNT, idle("second"));
        awaitShare("second", COUNT - 1);
        await(() -> cluster.waiters("orders/partitions/3") == 1);
        assertThat(running).containsEntry(3, "first");
        assertThat(ended).isEmpty();
        gate.release();
        ended.take();
        awaitShare("second", COUNT);
    }

    @Test
    void taskRunsAgainAfterAFailureAndAfterALossAndDisturbsNoOther() throws Exception {
        var tokens = new LinkedBlockingQueue<Long>();
        var runs = new AtomicInteger();
        var otherRuns = new AtomicInteger();
        start(first, 2, (partition, lock) -> {
            if (partition == 1) {
                otherRuns.incrementAndGet();
            } else if (runs.incrementAndGet() == 1) {
                throw new IOException("expected");
            } else {
                tokens.add(lock.token());
            }
            sleepForever();
        });
        long lost = tokens.take();
        cluster.expire("orders/partitions/0");
        assertThat(tokens.take()).isGreaterThan(lost);
        assertThat(otherRuns).hasValue(1);
    }

    @Test
    void workerThatLosesItsMembershipStopsItsTasksAndRejoins() throws Exception {
        var tokens = new LinkedBlockingQueue<Long>();
        start(first, 1, (partition, lock) -> {
            tokens.add(lock.token());
            sleepForever();
        });
        long before = tokens.take();
        cluster.expire("orders/members");
        assertThat(tokens.take()).isGreaterThan(before);
    }

    @Test
    void workerWhoseTaskAlwaysFailsGivesUpItsPartitions() throws Exception {
        start(first, COUNT, idle("first"));
        awaitShare("first", COUNT);
        var failed = new CountDownLatch(1);
        start(second, COUNT, (partition, lock) -> {
            failed.countDown();
            throw new IOException("expected");
        });
        failed.await();
        await(() -> first.holders("orders/members").stream()
                .anyMatch(holder -> holder.value().startsWith("suspended=")));
        awaitShare("first", COUNT);
    }

    @Test
    void permanentRejectionEndsTheCall() throws InterruptedException {
        first.acquire("orders/partitions/1", LockOptions.builder().permits(2).build());
        assertThatThrownBy(() -> first.partitions("orders", 2, idle("first")))
                .isInstanceOfSatisfying(
                        RejectedException.class,
                        e -> assertThat(e.reason()).isEqualTo(RejectedException.Reason.MODE_CONFLICT));
        assertThat(running).isEmpty();
        assertThat(first.holders("orders/members")).isEmpty();
    }

    @Test
    void invalidArgumentsAreRejected() {
        for (int count : List.of(0, 16_385)) {
            assertThatIllegalArgumentException().isThrownBy(() -> first.partitions("orders", count, idle("first")));
        }
        assertThatIllegalArgumentException().isThrownBy(() -> first.partitions("", 1, idle("first")));
        assertThatIllegalArgumentException()
                .isThrownBy(() -> first.partitions(
                        "orders", 1, LockOptions.builder().shared().build(), idle("first")));
    }
}
