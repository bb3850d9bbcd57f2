package holdfast.internal;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.IntSupplier;

/** Limits concurrent calls, and with them the number of connections. Calls start in FIFO order. */
final class Limiter {
    static final int MAX_CALLS = 64;
    /** Calls on a stream share one connection, so their limit only keeps a burst from overloading the node. */
    static final int MAX_STREAMED_CALLS = 1_024;

    private final Set<Runnable> running = new HashSet<>();
    private final Set<Runnable> queued = new LinkedHashSet<>();
    private final IntSupplier limit;

    Limiter() {
        this(() -> MAX_CALLS);
    }

    Limiter(IntSupplier limit) {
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
        while (!queued.isEmpty() && running.size() < limit.getAsInt()) {
            Runnable next = queued.iterator().next();
            queued.remove(next);
            running.add(next);
            next.run();
        }
    }
}
