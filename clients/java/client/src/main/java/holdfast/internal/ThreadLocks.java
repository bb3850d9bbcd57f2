package holdfast.internal;

import java.lang.ref.WeakReference;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;

/**
 * The locks that each thread has acquired with a blocking method. It is thread-safe. Any thread can release such a
 * lock, so the references are weak, and each thread removes its own obsolete entries.
 */
final class ThreadLocks {
    @SuppressWarnings("ThreadLocalUsage") // Each client has its own locks.
    private final ThreadLocal<Deque<WeakReference<Session>>> sessions = ThreadLocal.withInitial(ArrayDeque::new);

    void add(Session session) {
        pruned().addFirst(new WeakReference<>(session));
    }

    /** Returns the sessions that were not released, newest first. They may have been lost. */
    List<Session> ofCurrentThread() {
        return pruned().stream()
                .map(WeakReference::get)
                .filter(Objects::nonNull)
                .toList();
    }

    private Deque<WeakReference<Session>> pruned() {
        var own = sessions.get();
        own.removeIf(entry -> {
            Session session = entry.get();
            return session == null || session.isReleased();
        });
        return own;
    }
}
