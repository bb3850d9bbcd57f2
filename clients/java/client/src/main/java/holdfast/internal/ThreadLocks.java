package holdfast.internal;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The locks that each thread has acquired with a blocking method and not released. It is thread-safe. Unlike a {@link
 * ThreadLocal}, it lets any thread release a lock, and keeps nothing for a thread without locks.
 */
final class ThreadLocks {
    private final Map<Thread, Set<DefaultLock>> locks = new HashMap<>();

    void add(DefaultLock lock) {
        Thread thread = Thread.currentThread();
        synchronized (this) {
            locks.computeIfAbsent(thread, unused -> new LinkedHashSet<>()).add(lock);
        }
        lock.session.ending.thenRun(() -> remove(thread, lock));
    }

    /** Returns the locks, newest first. They may have been lost. */
    synchronized List<DefaultLock> ofCurrentThread() {
        var own = new ArrayList<>(locks.getOrDefault(Thread.currentThread(), Set.of()));
        Collections.reverse(own);
        return own;
    }

    private synchronized void remove(Thread thread, DefaultLock lock) {
        locks.computeIfPresent(thread, (unused, own) -> own.remove(lock) && own.isEmpty() ? null : own);
    }
}
