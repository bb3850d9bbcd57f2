package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The sessions whose lock was released, and which can save a later acquire one commit. An idle session is not renewed,
 * and is ended when its renewal would be due.
 */
final class IdleSessions {
    static final int MAX_SIZE = 1_024;

    private static final long MAX_TTL = 60_000;

    /**
     * All that a lock inherits from the previous lock of its session.
     *
     * @param renewedAt when the last successful open or renewal was sent
     * @param seq the last sequence number, whose outcome is known
     * @param token the token of the previous grant, or 0
     */
    record Entry(String id, long ttl, long renewedAt, long seq, long token) {
        long dueAt() {
            return renewedAt + ttl / 3;
        }
    }

    private final Cluster cluster;
    private final Scheduler scheduler;
    /** Newest first, so that the sessions of a past burst stay idle and end. */
    private final Deque<Entry> entries = new ArrayDeque<>();

    private Timer timer = Timer.NONE;
    private long sweepAt = Millis.FOREVER;

    IdleSessions(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    boolean accepts(long ttl) {
        return ttl <= MAX_TTL
                && entries.size() < MAX_SIZE
                && !cluster.isClosed()
                && cluster.transport.allowsIdleSessions();
    }

    /** Keeps the session, or ends it. */
    void add(Entry entry) {
        if (accepts(entry.ttl)) {
            entries.addFirst(entry);
            sweepBy(entry.dueAt());
        } else {
            end(entry);
        }
    }

    @Nullable
    Entry take(long ttl) {
        if (!cluster.transport.allowsIdleSessions()) {
            endAll();
        }
        for (var iterator = entries.iterator(); iterator.hasNext(); ) {
            Entry entry = iterator.next();
            if (entry.ttl == ttl && scheduler.now() < entry.dueAt()) {
                iterator.remove();
                return entry;
            }
        }
        return null;
    }

    void endAll() {
        sweep(entry -> true);
    }

    private void sweepBy(long time) {
        if (time < sweepAt) {
            sweepAt = time;
            timer.cancel();
            timer = scheduler.schedule(time - scheduler.now(), () -> sweep(entry -> entry.dueAt() <= scheduler.now()));
        }
    }

    private void sweep(Predicate<Entry> isObsolete) {
        timer.cancel();
        sweepAt = Millis.FOREVER;
        for (var iterator = entries.iterator(); iterator.hasNext(); ) {
            Entry entry = iterator.next();
            if (isObsolete.test(entry)) {
                iterator.remove();
                end(entry);
            }
        }
        entries.stream().mapToLong(Entry::dueAt).min().ifPresent(this::sweepBy);
    }

    private void end(Entry entry) {
        cluster.surplusSessions.end(entry.id, cluster.idleEnds);
    }
}
