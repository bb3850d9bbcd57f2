package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.Objects;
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
 * Several clients can share the loop, each through its own {@link Member}.
 *
 * <p>The JDK's scheduled executor has a lock. If a virtual thread is next in line for it while all carriers are busy,
 * the executor's own thread waits behind that thread. This class has no lock.
 *
 * <p>The thread survives every error, including an {@link OutOfMemoryError} in the loop itself. The error of a
 * task goes to the handler of its member only.
 */
final class EventLoop {
    static final long PAUSE_AFTER_FAILURE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** A busy loop polls for new and canceled timers at this interval. Only a task that is due earlier wakes it. */
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final ThreadFactory threads;
    private final long origin = System.nanoTime();
    private final AtomicLong submitted = new AtomicLong();
    private final AtomicReference<@Nullable Thread> thread = new AtomicReference<>();
    /** The tasks without a delay, which need no sorting. */
    private final Queue<Task> ready = new ConcurrentLinkedQueue<>();
    /** Timers that are new or were canceled. */
    private final Queue<Task> changes = new ConcurrentLinkedQueue<>();
    /** Only the loop's thread uses this set. */
    private final TreeSet<Task> timers = new TreeSet<>(Task::compare);
    /** The top of a stack of the members with an unhandled error. They are its nodes, so a push needs no memory. */
    private final AtomicReference<@Nullable Member> failed = new AtomicReference<>();

    /** When the loop next polls {@link #changes}, or 0 if it needs a wake-up. */
    private volatile long pollAt;
    /** When the thread exits if it has no task. Only that thread uses this field. */
    private long exitAt;

    EventLoop(ThreadFactory threads) {
        this.threads = threads;
    }

    private long elapsed() {
        return System.nanoTime() - origin;
    }

    private void announce(Queue<Task> queue, Task task) {
        queue.add(task);
        Thread current = thread.get();
        if (current != null) {
            long nextPoll = pollAt;
            if (!current.equals(Thread.currentThread()) && (nextPoll == 0 || task.dueAt < nextPoll)) {
                LockSupport.unpark(current);
            }
            return;
        }
        long idleNanos = task.member.idleNanos;
        Thread fresh = threads.newThread(() -> run(idleNanos));
        if (thread.compareAndSet(null, fresh)) {
            try {
                fresh.start();
            } catch (OutOfMemoryError e) {
                thread.set(null); // The next task tries again.
                throw e;
            }
        }
    }

    private void run(long idleNanos) {
        exitAt = elapsed() + idleNanos;
        while (true) {
            try {
                runUntilIdle();
            } catch (Throwable e) {
                // A member already has the error, or the loop has run out of memory and repeats its step.
                LockSupport.parkNanos(this, PAUSE_AFTER_FAILURE_NANOS);
                continue;
            }
            thread.set(null);
            boolean isIdle = ready.isEmpty() && changes.isEmpty() && failed.get() == null;
            if (isIdle || !thread.compareAndSet(null, Thread.currentThread())) {
                return;
            }
        }
    }

    private void runUntilIdle() {
        while (true) {
            recoverMembers();
            boolean hasChanged = applyChanges();
            Task next = ready.peek();
            if (next != null && (timers.isEmpty() || Task.compare(next, timers.first()) < 0)) {
                ready.remove();
            } else {
                long wait = (timers.isEmpty() ? exitAt : timers.first().dueAt) - elapsed();
                if (wait > 0) {
                    park(wait, hasChanged);
                    continue;
                }
                next = timers.pollFirst();
            }
            if (next == null) {
                return;
            }
            next.run();
        }
    }

    /** Only this thread removes members from the stack. */
    private void recoverMembers() {
        for (Member member = failed.get(); member != null; member = failed.get()) {
            if (failed.compareAndSet(member, member.nextFailed)) {
                member.nextFailed = null;
                member.run(member.recovery);
            }
        }
    }

    /** A timer leaves the queue last, because adding it to the set can run out of memory. */
    private boolean applyChanges() {
        boolean hasChanged = false;
        for (Task task = changes.peek(); task != null; task = changes.peek()) {
            if (task.isOver) {
                timers.remove(task);
            } else {
                timers.add(task);
            }
            changes.remove();
            hasChanged = true;
        }
        return hasChanged;
    }

    private void park(long nanos, boolean isBusy) {
        Thread.interrupted(); // A stray interrupt would make every park return at once.
        pollAt = isBusy ? elapsed() + POLL_NANOS : 0;
        LockSupport.parkNanos(this, isBusy ? Math.min(nanos, POLL_NANOS) : nanos);
        pollAt = 0;
    }

    /** One client's access to the loop. */
    final class Member {
        private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
        private final Runnable recovery;
        private @Nullable Member nextFailed;
        private volatile long idleNanos;

        Member(long idleMillis, Consumer<Throwable> onFailure) {
            recovery = () -> onFailure.accept(Objects.requireNonNull(failure.getAndSet(null)));
            idleNanos = TimeUnit.MILLISECONDS.toNanos(idleMillis);
        }

        /** Sets how long the thread waits for further tasks after a task of this member. */
        void setIdleTimeout(long millis) {
            idleNanos = TimeUnit.MILLISECONDS.toNanos(millis);
            if (thread.get() != null) {
                schedule(0, () -> {});
            }
        }

        Timer schedule(long delay, Runnable action) {
            long nanos = TimeUnit.MILLISECONDS.toNanos(Math.max(0, Math.min(delay, Millis.FOREVER)));
            var task = new Task(this, elapsed() + nanos, submitted.incrementAndGet(), action);
            announce(nanos == 0 ? ready : changes, task);
            return task;
        }

        /** Passes an error to the handler before the next task runs. This method needs no memory. */
        void report(Throwable error) {
            if (failure.getAndSet(error) == null) {
                do {
                    nextFailed = failed.get();
                } while (!failed.compareAndSet(nextFailed, this));
            }
            LockSupport.unpark(thread.get());
        }

        private void run(Runnable action) {
            try {
                action.run();
            } catch (Throwable e) {
                report(e);
                throw e;
            } finally {
                exitAt = elapsed() + idleNanos;
            }
        }
    }

    private final class Task implements Timer {
        final Member member;
        final long dueAt;
        final long number;
        final Runnable action;
        volatile boolean isOver;

        Task(Member member, long dueAt, long number, Runnable action) {
            this.member = member;
            this.dueAt = dueAt;
            this.number = number;
            this.action = action;
        }

        static int compare(Task a, Task b) {
            return a.dueAt != b.dueAt ? Long.compare(a.dueAt, b.dueAt) : Long.compare(a.number, b.number);
        }

        void run() {
            if (!isOver) {
                isOver = true;
                member.run(action);
            }
        }

        @Override
        public void cancel() {
            if (!isOver) {
                isOver = true;
                announce(changes, this);
            }
        }
    }
}
