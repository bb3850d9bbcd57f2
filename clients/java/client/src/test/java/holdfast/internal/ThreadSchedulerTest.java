package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.LockLostException.Reason;
import holdfast.UnavailableException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ThreadSchedulerTest {
    private final Scheduler scheduler = new ThreadScheduler();

    @Test
    void lossIsDeliveredWhileTheEventLoopIsBusy() throws Exception {
        var gate = new Semaphore(0);
        scheduler.execute(gate::acquireUninterruptibly);
        var lost = new CompletableFuture<Reason>();
        new Lease(scheduler, 200, scheduler.now()).onStop(reason -> scheduler.deliver(() -> lost.complete(reason)));
        assertThat(lost.get()).isEqualTo(Reason.EXPIRED);
        gate.release();
    }

    @Test
    void loopSkipsCanceledTasksExitsWhenIdleAndStartsAgain() throws InterruptedException {
        scheduler.retire();
        var threads = new LinkedBlockingQueue<Thread>();
        scheduler.execute(() -> {
            scheduler.schedule(Millis.FOREVER, () -> {}).cancel();
            scheduler.schedule(0, () -> threads.add(Thread.currentThread())).cancel();
            scheduler.schedule(1, () -> threads.add(Thread.currentThread()));
        });
        threads.take().join();
        assertThat(threads).isEmpty();
        scheduler.execute(() -> threads.add(Thread.currentThread()));
        assertThat(threads.take().isDaemon()).isTrue();
    }

    @Test
    void loopRepeatsARecoveryThatRunsOutOfMemoryBeforeTheNextTask() throws Exception {
        var recoveries = new AtomicInteger();
        scheduler.recoverWith(error -> {
            if (recoveries.incrementAndGet() < 3) {
                throw new OutOfMemoryError("injected");
            }
        });
        scheduler.execute(() -> {
            throw new OutOfMemoryError("injected");
        });
        assertThat(CompletableFuture.supplyAsync(recoveries::get, scheduler::execute)
                        .get())
                .isEqualTo(3);
    }

    @Test
    void callEndsByItsDeadlineWhileTheEventLoopIsBlocked() {
        var cluster = new Cluster(Simulation.urls("a"), "test", scheduler, new MemoryServer(scheduler));
        var gate = new Semaphore(0);
        scheduler.execute(gate::acquireUninterruptibly);
        var asynchronous = new Operation<Boolean>(cluster, 0, CompletableFuture::new).start();
        assertThatThrownBy(new Operation<Boolean>(cluster, 0, CompletableFuture::new)::run)
                .isInstanceOf(UnavailableException.class);
        assertThatThrownBy(asynchronous::get).hasCauseInstanceOf(UnavailableException.class);
        gate.release();
    }

    @Test
    void warningsBeyond256AreDroppedOnlyWhileTheLogHandlerIsBlocked() throws Exception {
        var gate = new CompletableFuture<Boolean>();
        var logged = new LinkedBlockingQueue<String>();
        var logger = Logger.getLogger("holdfast");
        logger.setFilter(entry -> {
            if (entry.getMessage().startsWith("queued ")) { // The clients of other tests may still log.
                logged.add(entry.getMessage());
                gate.join();
            }
            return false;
        });
        try {
            scheduler.warn("queued first");
            assertThat(logged.take()).isEqualTo("queued first");
            IntStream.range(0, 258).forEach(i -> scheduler.warn("queued " + i));
            scheduler.alarm(0, () -> gate.complete(true));
            for (int i = 0; i < 256; i++) {
                assertThat(logged.take()).isEqualTo("queued " + i);
            }
            scheduler.warn("queued last");
            assertThat(logged.take()).isEqualTo("queued last");
        } finally {
            logger.setFilter(null);
        }
    }
}
