package holdfast.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A scheduler on daemon threads that exit when they are idle. They are platform threads, because an application can
 * starve both the common pool and the carriers of virtual threads.
 */
final class ThreadScheduler implements Scheduler {
    private static final int MAX_QUEUED_WARNINGS = 256;
    private static final long IDLE_SECONDS = 30;
    private static final long RETIRED_IDLE_MILLIS = 100;
    private static final long WORKER_IDLE_SECONDS = 3;
    /** All clients share their workers, because starting a thread blocks an event loop while the JVM is busy. */
    private static final ThreadPoolExecutor WORKERS = new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, WORKER_IDLE_SECONDS, SECONDS, new SynchronousQueue<>(), daemons("holdfast-worker"));
    /** With a loop for each of many clients, every request, response and timer would have to wake a thread. */
    private static final List<Loops> SHARED_LOOPS = Stream.generate(Loops::new)
            .limit(Runtime.getRuntime().availableProcessors())
            .toList();

    private static final AtomicInteger SHARING_CLIENTS = new AtomicInteger();

    private record Loops(EventLoop tasks, EventLoop alarms) {
        Loops() {
            this(new EventLoop(daemons("holdfast-loop")), new EventLoop(daemons("holdfast-alarms")));
        }
    }

    private final LeaseClock clock = LeaseClock.system();
    private final List<Consumer<Throwable>> recoveries = new CopyOnWriteArrayList<>();
    private final EventLoop.Member loop;
    private final EventLoop.Member alarms;
    // A log handler may write to a full pipe or an unreachable server. Warnings are then dropped.
    private final ThreadPoolExecutor log = new ThreadPoolExecutor(
            0,
            1,
            IDLE_SECONDS,
            SECONDS,
            new ArrayBlockingQueue<>(MAX_QUEUED_WARNINGS),
            daemons("holdfast-log"),
            new ThreadPoolExecutor.DiscardPolicy());

    private volatile boolean isRetired;

    /** Creates a scheduler with its own event loop. */
    ThreadScheduler() {
        this(new Loops());
    }

    private ThreadScheduler(Loops loops) {
        loop = loops.tasks.new Member(SECONDS.toMillis(IDLE_SECONDS), this::recover);
        alarms = loops.alarms.new Member(SECONDS.toMillis(IDLE_SECONDS), loop::report);
    }

    /** Returns a scheduler on one of the JVM's event loops, of which there is one per processor. */
    static ThreadScheduler shared() {
        int index = Math.floorMod(SHARING_CLIENTS.getAndIncrement(), SHARED_LOOPS.size());
        return new ThreadScheduler(SHARED_LOOPS.get(index));
    }

    @Override
    public long now() {
        return clock.now();
    }

    @Override
    public void execute(Runnable task) {
        schedule(0, task);
    }

    @Override
    public Timer schedule(long delay, Runnable task) {
        return loop.schedule(delay, task);
    }

    @Override
    public Timer alarm(long delay, Runnable task) {
        return alarms.schedule(delay, () -> runUntilMemorySuffices(task));
    }

    @Override
    public void offload(Runnable task) {
        if (!isRetired) {
            WORKERS.setKeepAliveTime(WORKER_IDLE_SECONDS, SECONDS); // Another client may have shortened it.
        }
        WORKERS.execute(logFailure(task));
    }

    @Override
    public void report(Throwable error) {
        loop.report(error);
    }

    @Override
    public void recoverWith(Consumer<Throwable> action) {
        recoveries.add(action);
    }

    @Override
    public void warn(String message, @Nullable Throwable cause) {
        Runnable write = () -> System.getLogger("holdfast").log(System.Logger.Level.WARNING, message, cause);
        alarms.schedule(0, () -> {
            try {
                log.execute(write);
            } catch (OutOfMemoryError e) {
                // No thread can be started, and the alarms must continue.
            }
        });
    }

    @Override
    public void retire() {
        isRetired = true;
        loop.setIdleTimeout(RETIRED_IDLE_MILLIS);
        alarms.setIdleTimeout(RETIRED_IDLE_MILLIS);
        execute(() -> List.of(WORKERS, log).forEach(pool -> pool.setKeepAliveTime(RETIRED_IDLE_MILLIS, MILLISECONDS)));
    }

    private void recover(Throwable error) {
        try {
            recoveries.forEach(action -> action.accept(error));
            warn("the client has recovered from an internal error; the requests in progress have failed", error);
        } catch (OutOfMemoryError e) {
            throw e; // The event loop repeats the recovery.
        } catch (RuntimeException | Error e) {
            warn("the client cannot recover from " + error, e); // Another attempt would fail in the same way.
        }
    }

    /** Alarms report the loss of a lock, so none may be dropped. */
    private static void runUntilMemorySuffices(Runnable alarm) {
        while (true) {
            try {
                alarm.run();
                return;
            } catch (OutOfMemoryError e) {
                LockSupport.parkNanos(EventLoop.PAUSE_AFTER_FAILURE_NANOS);
            }
        }
    }

    private Runnable logFailure(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (OutOfMemoryError e) {
                report(e);
            } catch (RuntimeException | Error e) {
                warn("a background task or listener has failed", e);
            }
        };
    }

    private static ThreadFactory daemons(String name) {
        return task -> {
            var thread = new Thread(null, task, name, 0, /* inheritThreadLocals= */ false);
            thread.setDaemon(true);
            thread.setContextClassLoader(ThreadScheduler.class.getClassLoader());
            return thread;
        };
    }
}
