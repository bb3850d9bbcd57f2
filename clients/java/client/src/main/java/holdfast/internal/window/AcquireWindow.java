package holdfast.internal.window;

import static holdfast.internal.manager.Constants.NEVER;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Flow control for a client's new acquires, as a deterministic state machine without I/O. Each event is a method, and
 * returns the actions for the driver. The reference explains the constants.
 *
 * @param <A> an acquire
 */
public final class AcquireWindow<A> {
    public static final int SIZE_MIN = 4;
    public static final int SIZE_INITIAL = 16;
    public static final int SIZE_HEALTHY = 128;
    public static final int SIZE_MAX = 4_096;
    public static final long OVERLOAD_MILLIS = 2_000;
    public static final long PING_INTERVAL_MILLIS = 1_000;

    private static final int OVERDUE_FACTOR = 4;
    private static final int OVERTAKES_MAX = 32;
    private static final long LIMIT_MILLIS_MIN = 500;
    private static final long BURST_ALLOWANCE_MILLIS = 400;
    private static final long CONGESTION_ALLOWANCE_MILLIS = 5_000;

    /** The held-back acquires whose callers hold the same number of locks. */
    private static final class Level<A> {
        final Set<A> acquires = new LinkedHashSet<>();
        int overtakes;
    }

    private record Ticket<A>(A acquire, Level<A> level, long limitAt, long order) {}

    private final int sizeMax;
    // The held-back acquires, by the number of locks that their callers hold, and by their limits.
    private final List<Level<A>> levels = new ArrayList<>();
    private final Map<A, Ticket<A>> tickets = new HashMap<>();
    private final TreeSet<Ticket<A>> limits =
            new TreeSet<>(Comparator.<Ticket<A>>comparingLong(Ticket::limitAt).thenComparingLong(Ticket::order));
    // The acquires in the window: not yet sent, sent after the latest ping, and sent before it.
    private final Set<A> unsent = new LinkedHashSet<>();
    private final Set<A> sent = new LinkedHashSet<>();
    private final Set<A> pinged = new LinkedHashSet<>();

    private boolean isEnabled = true;
    private int size = SIZE_INITIAL;
    private long lastOrder;
    private long startsSincePing;
    private boolean awaitsPong;
    /** How many acquires started between the previous ping and the unanswered one. */
    private long startsBeforePing;

    private long pongAt;
    /** The first of the consecutive pongs that have reported a queue. */
    private long queuedSince = NEVER;

    private long congestedSince = NEVER;
    private int failed;
    private long reportAt;

    public AcquireWindow(int sizeMax) {
        this.sizeMax = sizeMax;
    }

    int size() {
        return size;
    }

    public boolean isCongested() {
        return congestedSince < NEVER;
    }

    /** Returns the time by which the manager extends its timeouts. */
    public long allowanceMillis() {
        if (isCongested()) {
            return CONGESTION_ALLOWANCE_MILLIS;
        }
        return heldBack() > 0 ? BURST_ALLOWANCE_MILLIS : 0;
    }

    /** Returns when {@link #tick} must be called. Every event can change this time, also to one in the past. */
    public long dueAt() {
        return Math.min(limits.isEmpty() ? NEVER : limits.first().limitAt, pingAt());
    }

    // Events

    /** A new acquire, which may be held back for the given time. Its caller holds {@code locksHeld} other locks. */
    public List<Action<A>> enter(long now, A acquire, long limitMillis, int locksHeld) {
        if (!isEnabled || started() < size) {
            return List.of(start(acquire));
        }
        if (!hasReport()) {
            reportAt = now + PING_INTERVAL_MILLIS;
        }
        while (levels.size() <= locksHeld) {
            levels.add(new Level<>());
        }
        long limitAt = now + Math.max(limitMillis, LIMIT_MILLIS_MIN);
        var ticket = new Ticket<>(acquire, levels.get(locksHeld), limitAt, ++lastOrder);
        ticket.level.acquires.add(acquire);
        tickets.put(acquire, ticket);
        if (limitAt < NEVER) {
            limits.add(ticket);
        }
        return List.of();
    }

    /** The acquire's request precedes any later ping on the connection. */
    public void sent(A acquire) {
        if (unsent.remove(acquire)) {
            sent.add(acquire);
        }
    }

    /** The acquire has ended. The flag counts it as failed for the next report. */
    public List<Action<A>> leave(A acquire, boolean isOverloaded) {
        if (isOverloaded) {
            failed++;
        }
        if (!unsent.remove(acquire) && !sent.remove(acquire) && !pinged.remove(acquire)) {
            removeHeldBack(acquire);
        }
        return fill();
    }

    /** The response to the latest ping. The node has not yet admitted this many of the client's acquires and opens. */
    public List<Action<A>> pong(long now, long queued) {
        if (!awaitsPong) {
            return List.of();
        }
        if (queued > 0) {
            // Only new acquires count, so that repeated pings during one slow commit shrink the window once.
            int excess = (int) Math.min(Math.min(queued, startsBeforePing), size);
            size = Math.max(SIZE_MIN, size - (excess + 1) / 2);
            congestedSince = Math.min(congestedSince, now);
        } else if (heldBack() > 0) {
            grow();
        }
        queuedSince = queued > 0 ? Math.min(queuedSince, now) : NEVER;
        awaitsPong = false;
        pongAt = now;
        while (pinged.size() > queued) {
            pinged.remove(pinged.iterator().next());
        }
        List<Action<A>> actions = fill();
        if (queued == 0 && heldBack() == 0) {
            congestedSince = NEVER;
        }
        return actions;
    }

    /** The node has rejected an acquire or an open because of its load. */
    public void rejected(long now) {
        if (isEnabled) {
            size = SIZE_MIN;
            congestedSince = Math.min(congestedSince, now);
        }
    }

    /** A connection has become active. Without a stream there are no pings, and so there is no window. */
    public List<Action<A>> connected(boolean isStream) {
        isEnabled = isStream;
        awaitsPong = false;
        queuedSince = NEVER;
        if (isStream) {
            return List.of();
        }
        congestedSince = NEVER;
        List.of(unsent, sent, pinged).forEach(Set::clear);
        return fill();
    }

    /** Removes and returns the held-back acquires, because the client is closed or its credentials were rejected. */
    public List<A> abort() {
        var aborted = new ArrayList<A>();
        while (heldBack() > 0) {
            aborted.add(removeHeldBack(next()));
        }
        return aborted;
    }

    /** During an outage, an acquire starts at its limit, so that it fails with the error of that outage. */
    public List<Action<A>> tick(long now, boolean isAvailable) {
        var actions = new ArrayList<Action<A>>();
        boolean hasLasted = now - congestedSince >= OVERLOAD_MILLIS;
        while (!limits.isEmpty() && limits.first().limitAt <= now) {
            A due = limits.first().acquire;
            if (isAvailable && (hasLasted || started() >= OVERDUE_FACTOR * sizeMax)) {
                failed++;
                actions.add(new Action.Fail<>(removeHeldBack(due)));
            } else {
                actions.add(start(due));
            }
        }
        if (pingAt() <= now) {
            actions.add(ping(now));
        }
        return actions;
    }

    // Rules

    private int heldBack() {
        return tickets.size();
    }

    private int started() {
        return unsent.size() + sent.size() + pinged.size();
    }

    private boolean hasReport() {
        return heldBack() > 0 || failed > 0;
    }

    private long pingAt() {
        if (!isEnabled || awaitsPong) {
            return NEVER;
        }
        long nextReportAt = hasReport() ? reportAt : NEVER;
        boolean mayJump = !isCongested() && size < SIZE_HEALTHY;
        // A pong can start a held-back acquire, or end the congestion.
        boolean needsPong = heldBack() > 0 ? !sent.isEmpty() || !pinged.isEmpty() || mayJump : isCongested();
        if (!needsPong) {
            return nextReportAt;
        }
        // The delay equals the age of the queue, and thus doubles with each ping.
        long delay = Math.min(PING_INTERVAL_MILLIS, Math.max(0, pongAt - queuedSince));
        return Math.min(nextReportAt, pongAt + delay);
    }

    private Action<A> ping(long now) {
        awaitsPong = true;
        startsBeforePing = startsSincePing;
        startsSincePing = 0;
        pinged.addAll(sent);
        sent.clear();
        if (!hasReport() || now < reportAt) {
            return new Action.Ping<>(null);
        }
        var report = new Action.Report(heldBack(), failed);
        failed = 0;
        reportAt = now + PING_INTERVAL_MILLIS;
        return new Action.Ping<>(report);
    }

    /** If most of the window is waiting for sessions, more acquires would only wait too. */
    private void grow() {
        if (2 * unsent.size() <= size) {
            size = Math.min(sizeMax, 2 * size);
        }
        if (!isCongested()) {
            size = Math.max(size, SIZE_HEALTHY);
        }
    }

    private List<Action<A>> fill() {
        var actions = new ArrayList<Action<A>>();
        while (heldBack() > 0 && started() < size) {
            actions.add(start(next()));
        }
        return actions;
    }

    /** The caller that holds more locks goes first, so that a burst finishes its calls before it starts others. */
    private A next() {
        Set<A> next = Set.of();
        for (int i = levels.size() - 1; i >= 0; i--) {
            Level<A> level = levels.get(i);
            if (!level.acquires.isEmpty()) {
                next = level.acquires;
                if (++level.overtakes <= OVERTAKES_MAX) {
                    break;
                }
                level.overtakes = 0;
            }
        }
        return next.iterator().next();
    }

    private Action<A> start(A acquire) {
        removeHeldBack(acquire);
        if (isEnabled) {
            unsent.add(acquire);
            startsSincePing++;
        }
        return new Action.Start<>(acquire);
    }

    private A removeHeldBack(A acquire) {
        Ticket<A> ticket = tickets.remove(acquire);
        if (ticket != null) {
            ticket.level.acquires.remove(acquire);
            limits.remove(ticket);
        }
        return acquire;
    }
}
