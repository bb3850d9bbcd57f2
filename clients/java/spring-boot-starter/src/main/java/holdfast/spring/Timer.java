package holdfast.spring;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import org.jspecify.annotations.Nullable;

/**
 * A one-shot timer. It is independent of the application's schedulers, which a job can block and a shutdown stops. All
 * timers share a daemon thread, which ends after a second without timers, so their tasks must not block.
 */
final class Timer {
    private static final ScheduledThreadPoolExecutor EXECUTOR = new ScheduledThreadPoolExecutor(1, Timer::daemon);

    static {
        EXECUTOR.setRemoveOnCancelPolicy(true);
        EXECUTOR.setKeepAliveTime(1, SECONDS);
        EXECUTOR.allowCoreThreadTimeOut(true);
    }

    private @Nullable Future<?> pending;
    private boolean isCanceled;

    /** Replaces the pending task. Has no effect after {@link #cancel}, so a task can safely set its own timer. */
    synchronized void set(Duration delay, Runnable task) {
        if (!isCanceled) {
            clear();
            pending = EXECUTOR.schedule(task, NANOSECONDS.convert(delay), NANOSECONDS);
        }
    }

    /** Like {@link #set}, for a task that may block. */
    void setBlocking(Duration delay, Runnable task) {
        set(delay, () -> daemon(task).start());
    }

    synchronized void cancel() {
        isCanceled = true;
        clear();
    }

    private static Thread daemon(Runnable task) {
        var thread = new Thread(null, task, "holdfast-spring-timer", 0, false);
        thread.setDaemon(true);
        return thread;
    }

    private void clear() {
        if (pending != null) {
            pending.cancel(false);
        }
    }
}
