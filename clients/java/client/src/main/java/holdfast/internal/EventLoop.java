package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.Comparator;
import java.util.Queue;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs tasks in the order of their due times, on one thread that exits when it is idle. It is thread-safe.
 *
 * <p>The JDK's scheduled executor has a lock. If a virtual thread is next in line for it while all carriers are busy,
 * the executor's own thread waits behind that thread. This class has no lock.
 *
 * <p>The thread survives every error, including an {@link OutOfMemoryError} in the loop itself, and passes it to a handler.
 */
final class EventLoop {
    static final long PAUSE_AFTER_FAILURE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final ThreadFactory threads;
    private final Consumer<Throwable> onFailure;
    private final long origin = System.nanoTime();
    private final AtomicLong submitted = new AtomicLong();
    private final AtomicReference<@Nullable Thread> thread = new AtomicReference<>();
    /** Tasks that are new or were canceled. */
    private final Queue<Task> changes = new ConcurrentLinkedQueue<>();
    /** Only the loop's thread uses this set. */
    private final TreeSet<Task> tasks =
            new TreeSet<>(Comparator.<Task>comparingLong(task -> task.dueAt).thenComparingLong(task -> task.number));

    private volatile long idleNanos;
    private volatile @Nullable Throwable failure;

    EventLoop(ThreadFactory threads, long idleMillis, Consumer<Throwable> onFailure) {
        this.onFailure = onFailure;
        this.threads = threads;
        setIdleTimeout(idleMillis);
    }

    void setIdleTimeout(long millis) {
        idleNanos = TimeUnit.MILLISECONDS.toNanos(millis);
        LockSupport.unpark(thread.get());
    }

    /** Passes an error to the handler before the next task runs. This method needs no memory. */
    void report(Throwable error) {
        failure = error;
        LockSupport.unpark(thread.get());
    }

    Timer schedule(long delay, Runnable action) {
        long nanos = TimeUnit.MILLISECONDS.toNanos(Math.max(0, Math.min(delay, Millis.FOREVER)));
        var task = new Task(elapsed() + nanos, submitted.incrementAndGet(), action);
        announce(task);
        return task;
    }

    private long elapsed() {
        return System.nanoTime() - origin;
    }

    private void announce(Task task) {
        changes.add(task);
        Thread current = thread.get();
        if (current != null) {
            LockSupport.unpark(current);
            return;
        }
        Thread fresh = threads.newThread(this::run);
        if (thread.compareAndSet(null, fresh)) {
            try {
                fresh.start();
            } catch (OutOfMemoryError e) {
                thread.set(null); // The next task tries again.
                throw e;
            }
        }
    }

    private void run() {
        while (true) {
            try {
                runUntilIdle();
            } catch (Throwable e) {
                failure = e;
                LockSupport.parkNanos(this, PAUSE_AFTER_FAILURE_NANOS);
                continue;
            }
            thread.set(null);
            if ((changes.isEmpty() && failure == null) || !thread.compareAndSet(null, Thread.currentThread())) {
                return;
            }
        }
    }

    private void runUntilIdle() {
        long busyAt = elapsed();
        while (true) {
            Throwable error = failure;
            if (error != null) {
                failure = null;
                onFailure.accept(error);
            }
            // A task leaves the queue last, because adding it to the set can run out of memory.
            for (Task task = changes.peek(); task != null; task = changes.peek()) {
                if (task.isOver) {
                    tasks.remove(task);
                } else {
                    tasks.add(task);
                }
                changes.remove();
            }
            long wait = (tasks.isEmpty() ? busyAt + idleNanos : tasks.first().dueAt) - elapsed();
            if (wait > 0) {
                Thread.interrupted(); // A stray interrupt would make every park return at once.
                LockSupport.parkNanos(this, wait);
                continue;
            }
            Task due = tasks.pollFirst();
            if (due == null) {
                return;
            }
            due.isOver = true;
            due.action.run();
            busyAt = elapsed();
        }
    }

    private final class Task implements Timer {
        final long dueAt;
        final long number;
        final Runnable action;
        volatile boolean isOver;

        Task(long dueAt, long number, Runnable action) {
            this.dueAt = dueAt;
            this.number = number;
            this.action = action;
        }

        @Override
        public void cancel() {
            if (!isOver) {
                isOver = true;
                announce(this);
            }
        }
    }
}
