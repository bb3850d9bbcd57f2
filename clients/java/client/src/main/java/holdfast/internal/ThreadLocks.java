package holdfast.internal;

import java.lang.ref.WeakReference;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The locks that each thread has acquired with a blocking method. It is thread-safe. Any thread can release such a
 * lock, so the references are weak, and each thread removes its own obsolete entries.
 */
final class ThreadLocks {
    @SuppressWarnings("ThreadLocalUsage") // Each client has its own locks.
    private final ThreadLocal<Deque<WeakReference<Session>>> sessions = ThreadLocal.withInitial(ArrayDeque::new);

    /** The asynchronous grant whose work or dependent actions a worker is running. */
    @SuppressWarnings("ThreadLocalUsage")
    private final ThreadLocal<@Nullable Session> delivered = new ThreadLocal<>();

    /** Runs the application's code for an asynchronous grant. The lock counts only for {@link #count}. */
    void deliver(Session session, Runnable action) {
        delivered.set(session);
        try {
            action.run();
        } finally {
            delivered.remove();
        }
    }

    /** Returns under how many locks the current thread works. */
    int count() {
        Session granted = delivered.get();
        List<Session> asynchronous = granted == null || granted.isReleased() ? List.of() : List.of(granted);
        return Math.max(Claim.countLocks(asynchronous), Claim.countLocks(newest(1)));
    }

    void add(Session session) {
        var own = sessions.get();
        // A scan at each power of two keeps the cost of acquiring many locks linear.
        if (Integer.bitCount(own.size()) == 1) {
            own.removeIf(entry -> {
                Session earlier = entry.get();
                return earlier == null || earlier.isReleased();
            });
        }
        own.addFirst(new WeakReference<>(session));
    }

    /** Returns the current thread's newest sessions that were not released, newest first. They may have been lost. */
    List<Session> newest(int limit) {
        var found = new ArrayList<Session>();
        var entries = sessions.get().iterator();
        while (found.size() < limit && entries.hasNext()) {
            Session session = entries.next().get();
            if (session == null || session.isReleased()) {
                entries.remove();
            } else {
                found.add(session);
            }
        }
        return found;
    }
}
