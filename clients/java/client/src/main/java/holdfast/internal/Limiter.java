package holdfast.internal;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;

/** Limits concurrent calls, and with them the number of connections. Calls start in FIFO order. */
final class Limiter {
    static final int MAX_CALLS = 64;

    private final Set<Runnable> running = new HashSet<>();
    private final Set<Runnable> queued = new LinkedHashSet<>();
    private final int limit;

    Limiter() {
        this(MAX_CALLS);
    }

    Limiter(int limit) {
        this.limit = limit;
    }

    int running() {
        return running.size();
    }

    /** Starts a call now or later. The result frees the call's place, and can be run repeatedly. */
    Runnable enter(Runnable start) {
        queued.add(start);
        admit();
        return () -> {
            queued.remove(start);
            running.remove(start);
            admit();
        };
    }

    void clear() {
        running.clear();
        queued.clear();
    }

    private void admit() {
        if (running.size() < limit && !queued.isEmpty()) {
            Runnable next = queued.iterator().next();
            queued.remove(next);
            running.add(next);
            next.run();
        }
    }
}
