package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Limits the rate at which long polls are resent, in FIFO order. One fault affects all waiters at once, and their
 * retries would overload the next node.
 */
final class Pacer {
    static final int BURST = 25;
    static final long INTERVAL = 250;

    private final Scheduler scheduler;
    private final Set<Runnable> queued = new LinkedHashSet<>();
    private Timer timer = Timer.NONE;
    private long refillAt;
    private int budget;

    Pacer(Scheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Runs the action now or later. An action that is already queued keeps its place. */
    void add(Runnable action) {
        queued.add(action);
        admit();
    }

    void remove(Runnable action) {
        queued.remove(action);
    }

    private void admit() {
        long now = scheduler.now();
        if (now >= refillAt) {
            refillAt = now + INTERVAL;
            budget = BURST;
        }
        while (budget > 0 && !queued.isEmpty()) {
            budget--;
            Runnable next = queued.iterator().next();
            queued.remove(next);
            next.run();
        }
        timer.cancel();
        timer = queued.isEmpty() ? Timer.NONE : scheduler.schedule(refillAt - now, this::admit);
    }
}
