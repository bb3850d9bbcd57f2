package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The sessions whose lock was released or whose acquire was rejected, and which can save a later acquire one commit. An
 * idle session is ended when its renewal is due, except that a client that takes locks repeatedly renews the newest one.
 *
 * <p>An idle session belongs to its stream. Once that has closed, the session is left to expire: a revocation notice may
 * have been lost, or this process may be a clone whose original still uses the session. Its requests bypass the
 * dispatcher, so they cause no retry, dial or warning.
 */
@SuppressWarnings("ReferenceEquality") // A response applies only to the entry for which its request was sent.
final class IdleSessions {
    static final int MAX_SIZE = 1_024;
    static final int IDLE_RENEWALS_MAX = 60;

    private static final long MAX_TTL = 60_000;

    /**
     * All that a lock inherits from the previous lock of its session.
     *
     * @param renewedAt when the last successful open or renewal was sent
     * @param seq the last sequence number, whose outcome is known
     * @param token the token of the previous grant, or 0
     * @param stream the stream to which the session belongs, or null if an acquire has just opened the session
     * @param renewals the number of renewals since the previous lock
     */
    record Entry(
            String id,
            long ttl,
            long renewedAt,
            long seq,
            long token,
            @Nullable StreamConnection stream,
            int renewals) {
        long dueAt() {
            return renewedAt + ttl / 3;
        }

        /** Later than {@link #dueAt}, so that an acquire can take the session while its renewal is in flight. */
        long usableUntil() {
            return renewedAt + ttl / 2;
        }
    }

    private final Cluster cluster;
    private final Scheduler scheduler;
    /** Newest first, so that the sessions of a past burst stay idle and end. */
    private final Deque<Entry> entries = new ArrayDeque<>();

    /** The entry for which the latest renewal was sent. */
    private @Nullable Entry renewing;
    /** The stream on which the open of a replacement is unanswered. */
    private @Nullable StreamConnection opening;
    /** Whether the latest activation was a move. A failover replaces no session, because it affects a whole fleet. */
    private boolean hasMoved;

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
        if (accepts(entry.ttl) && entry.stream == cluster.driver.stream()) {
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
        return entry.ttl == ttl && scheduler.now() < entry.usableUntil() && entry.stream == cluster.driver.stream();
    }

    void onNotices(Set<String> ids) {
        sweep(entry -> ids.contains(entry.id));
    }

    /** Ends the sessions of the previous connection. */
    void onActivated(boolean isMove) {
        hasMoved = isMove;
        Entry newest = entries.peekFirst();
        if (newest != null) {
            endAll();
            replace(newest.ttl);
        }
    }

    /** Opens an idle session in place of one that a move has left on the previous stream. */
    void replace(long ttl) {
        StreamConnection stream = cluster.driver.stream();
        boolean isNeeded = hasMoved && cluster.driver.isRepeating() && entries.isEmpty() && accepts(ttl);
        if (!isNeeded || stream == null || stream == opening) {
            return;
        }
        opening = stream;
        long sentAt = scheduler.now();
        stream.control("open", Request.open(ttl, cluster.label).fields(), reply -> {
            opening = opening == stream ? null : opening;
            if (reply.number("status") == 201) {
                add(new Entry(reply.string("session"), ttl, sentAt, 0, 0, stream, 0));
            }
        });
    }

    void endAll() {
        sweep(entry -> true);
    }

    private void sweepBy(long time) {
        if (time < sweepAt) {
            sweepAt = time;
            timer.cancel();
            timer = scheduler.schedule(time - scheduler.now(), this::tick);
        }
    }

    private void tick() {
        long now = scheduler.now();
        Entry newest = entries.peekFirst();
        if (newest != null && newest != renewing && newest.dueAt() <= now && shouldRenew(newest)) {
            renew(newest);
        }
        sweep(entry -> endsAt(entry) <= now);
    }

    private long endsAt(Entry entry) {
        return entry == renewing ? entry.usableUntil() : entry.dueAt();
    }

    private boolean shouldRenew(Entry entry) {
        return cluster.driver.isRepeating()
                && entry.renewals < IDLE_RENEWALS_MAX
                && areAllowed()
                && isUsable(entry, entry.ttl);
    }

    private void renew(Entry entry) {
        renewing = entry;
        long sentAt = scheduler.now();
        Objects.requireNonNull(entry.stream).control("renew", new Json().with("session", entry.id), reply -> {
            if (entry != entries.peekFirst()) {
                return; // The session was taken, ended or superseded.
            }
            entries.removeFirst();
            if (!reply.objects("notices").isEmpty()) {
                end(entry);
            } else if (reply.number("status") == 200) {
                add(new Entry(entry.id, entry.ttl, sentAt, entry.seq, entry.token, entry.stream, entry.renewals + 1));
            }
        });
    }

    private void sweep(Predicate<Entry> isObsolete) {
        timer.cancel();
        sweepAt = Millis.FOREVER;
        long next = Millis.FOREVER;
        for (var iterator = entries.iterator(); iterator.hasNext(); ) {
            Entry entry = iterator.next();
            if (isObsolete.test(entry)) {
                iterator.remove();
                end(entry);
            } else {
                next = Math.min(next, endsAt(entry));
            }
        }
        sweepBy(next);
    }

    private void end(Entry entry) {
        StreamConnection stream = entry.stream;
        if (stream == null || !stream.isOpen()) {
            return;
        }
        // Any other stream may close before the response, and must not delay the close of the client.
        CompletableFuture<Boolean> ended = stream == cluster.driver.stream()
                ? cluster.cleanups.expect(entry.ttl, SurplusSessions.MAX_WAIT_IF_CLOSED)
                : new CompletableFuture<>();
        stream.control("end", new Json().with("session", entry.id), reply -> ended.complete(true));
    }
}
