package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The sessions whose lock was released, and which can save a later acquire one commit. An idle session is not renewed,
 * and is ended when its renewal would be due.
 *
 * <p>An idle session belongs to its stream. Once that has closed, the session is left to expire: a revocation notice may
 * have been lost, or this process may be a clone whose original still uses the session.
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
     * @param stream the stream of the previous grant, or null
     */
    record Entry(
            String id,
            long ttl,
            long renewedAt,
            long seq,
            long token,
            @Nullable StreamConnection stream) {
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
        return ttl <= MAX_TTL && entries.size() < MAX_SIZE && !cluster.isClosed() && areAllowed();
    }

    /** Only a stream reports whether idle sessions would count against a limit. */
    private boolean areAllowed() {
        StreamConnection stream = cluster.driver.stream();
        return stream != null && !stream.hasSessionLimit();
    }

    /** Keeps the session, or ends it. */
    void add(Entry entry) {
        if (accepts(entry.ttl)) {
            entries.addFirst(entry);
            sweepBy(entry.dueAt());
            cluster.window.onIdleSession(entry.ttl);
        } else {
            end(entry);
        }
    }

    @Nullable
    Entry take(long ttl) {
        if (!areAllowed()) {
            endAll();
        }
        for (var iterator = entries.iterator(); iterator.hasNext(); ) {
            Entry entry = iterator.next();
            if (isUsable(entry, ttl)) {
                iterator.remove();
                return entry;
            }
        }
        return null;
    }

    boolean has(long ttl) {
        return entries.stream().anyMatch(entry -> isUsable(entry, ttl));
    }

    private boolean isUsable(Entry entry, long ttl) {
        return entry.ttl == ttl && scheduler.now() < entry.dueAt() && entry.stream == cluster.driver.stream();
    }

    void onNotices(Set<String> ids) {
        sweep(entry -> ids.contains(entry.id));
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
        if (entry.stream != null && entry.stream.isOpen()) {
            var ended = cluster.cleanups.expect(entry.ttl, SurplusSessions.MAX_WAIT_IF_CLOSED);
            entry.stream.control("end", new Json().with("session", entry.id), reply -> ended.complete(true));
        }
    }
}
