package holdfast.internal;

import holdfast.HoldfastClient.Work;
import holdfast.LockLostException;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs work under locks on the calling thread, interrupts it after a loss, and releases the locks. The interrupt never
 * outlives the work.
 *
 * <p>A section that reenters a lock leaves the interrupt to the section that acquired the lock.
 */
final class CriticalSection {
    private static final ThreadLocal<@Nullable CriticalSection> INNERMOST = new ThreadLocal<>();

    private final Thread thread = Thread.currentThread();
    private final @Nullable CriticalSection enclosing = INNERMOST.get();
    private final List<DefaultLock> locks;

    private boolean isOver;
    private boolean isNotified;
    /** Whether this section set the interrupt status, and therefore has to clear it. */
    private boolean ownsInterrupt;

    CriticalSection(List<DefaultLock> locks) {
        this.locks = locks;
    }

    /** Returns the innermost matching lock of this thread's running sections, or null. */
    static @Nullable DefaultLock findEnclosing(Predicate<DefaultLock> matches) {
        for (var section = INNERMOST.get(); section != null; section = section.enclosing) {
            for (DefaultLock lock : section.locks) {
                if (matches.test(lock)) {
                    return lock;
                }
            }
        }
        return null;
    }

    <L, T extends @Nullable Object, E extends Exception> T run(L argument, Work<L, T, E> work)
            throws E, InterruptedException {
        T result;
        IllegalArgumentException rejection;
        try {
            INNERMOST.set(this);
            for (DefaultLock lock : locks) {
                if (!lock.isInner) {
                    lock.session.onBlockStarted();
                    lock.beat(); // Progress timeouts start only now, because a waiting caller cannot report progress.
                    lock.onLost(loss -> interrupt());
                }
            }
            locks.forEach(DefaultLock::check);
            result = work.call(argument);
            rejection = LazyResults.rejection(result); // A future must have finished before the release.
        } catch (Throwable failure) {
            for (int i = 0; i < locks.size() && !locks.get(i).isInner; i++) { // This loop needs no memory.
                locks.get(i).session.onBlockFailed();
            }
            LockLostException loss = exit();
            if (loss == null || failure instanceof Error) {
                throw failure;
            }
            if (failure instanceof InterruptedException && !ownsInterrupt()) {
                thread.interrupt(); // The application's own interrupt must survive.
            }
            loss.addSuppressed(failure);
            throw loss;
        }
        LockLostException loss = exit();
        if (loss != null) {
            throw loss;
        }
        if (rejection != null) {
            throw rejection;
        }
        return result;
    }

    private synchronized void interrupt() {
        if (!isOver && !isNotified) {
            isNotified = true;
            ownsInterrupt = !thread.isInterrupted();
            thread.interrupt();
        }
    }

    private synchronized boolean ownsInterrupt() {
        return ownsInterrupt;
    }

    /** Releases the locks, and returns the first loss. */
    private @Nullable LockLostException exit() {
        locks.forEach(DefaultLock::endBlock);
        synchronized (this) {
            isOver = true;
        }
        if (enclosing == null) {
            INNERMOST.remove();
        } else {
            INNERMOST.set(enclosing);
        }
        if (ownsInterrupt()) {
            Thread.interrupted();
            for (var outer = enclosing; outer != null; outer = outer.enclosing) {
                outer.repeatInterrupt();
            }
        }
        if (locks.get(0).isInner && locks.get(0).loss() != null) {
            restoreInterrupt();
        }
        locks.forEach(DefaultLock::awaitRelease);
        return locks.stream()
                .map(DefaultLock::loss)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /** A loss stops every block, even if the work of an inner block has consumed the interrupt. */
    private void restoreInterrupt() {
        for (var outer = enclosing; outer != null; outer = outer.enclosing) {
            if (outer.ownsInterrupt()) {
                thread.interrupt();
            }
        }
    }

    /** A thread has one interrupt status, so a nested section may have cleared this section's interrupt. */
    private synchronized void repeatInterrupt() {
        if (isNotified) {
            ownsInterrupt = true;
            thread.interrupt();
        }
    }
}
