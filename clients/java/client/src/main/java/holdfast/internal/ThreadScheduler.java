package holdfast.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import org.jspecify.annotations.Nullable;

/**
 * A scheduler on daemon threads that exit when they are idle. They are platform threads, because an application can
 * starve both the common pool and the carriers of virtual threads.
 */
final class ThreadScheduler implements Scheduler {
    private static final int MAX_QUEUED_WARNINGS = 256;
    private static final long IDLE_SECONDS = 30;

    private final LeaseClock clock = LeaseClock.system();
    private final ScheduledThreadPoolExecutor loop = new ScheduledThreadPoolExecutor(1, daemons("holdfast-loop"));
    private final ThreadPoolExecutor workers = new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, IDLE_SECONDS, SECONDS, new SynchronousQueue<>(), daemons("holdfast-worker"));
    // A log handler may write to a full pipe or an unreachable server. Warnings are then dropped.
    private final ThreadPoolExecutor log = new ThreadPoolExecutor(
            0,
            1,
            IDLE_SECONDS,
            SECONDS,
            new ArrayBlockingQueue<>(MAX_QUEUED_WARNINGS),
            daemons("holdfast-log"),
            new ThreadPoolExecutor.DiscardPolicy());

    ThreadScheduler() {
        loop.setRemoveOnCancelPolicy(true);
        loop.setKeepAliveTime(IDLE_SECONDS, SECONDS);
        loop.allowCoreThreadTimeOut(true);
    }

    @Override
    public long now() {
        return clock.now();
    }

    @Override
    public void execute(Runnable task) {
        loop.execute(logFailure(task));
    }

    @Override
    public Timer schedule(long delay, Runnable task) {
        var scheduled = loop.schedule(logFailure(task), delay, MILLISECONDS);
        return () -> scheduled.cancel(false);
    }

    @Override
    public void offload(Runnable task) {
        workers.execute(logFailure(task));
    }

    @Override
    public void warn(String message, @Nullable Throwable cause) {
        log.execute(() -> System.getLogger("holdfast").log(System.Logger.Level.WARNING, message, cause));
    }

    @Override
    public void retire() {
        for (var pool : List.of(loop, workers, log)) {
            pool.setKeepAliveTime(100, MILLISECONDS);
        }
    }

    private Runnable logFailure(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                warn("a background task or listener has failed", e);
            }
        };
    }

    private static ThreadFactory daemons(String name) {
        return task -> {
            var thread = new Thread(null, task, name, 0, /* inheritThreadLocals= */ false);
            thread.setDaemon(true);
            return thread;
        };
    }
}
