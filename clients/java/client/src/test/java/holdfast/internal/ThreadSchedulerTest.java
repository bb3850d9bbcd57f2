package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockLostException.Reason;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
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
}
