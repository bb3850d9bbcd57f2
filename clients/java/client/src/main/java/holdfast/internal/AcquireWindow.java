package holdfast.internal;

import static holdfast.internal.StreamConnection.STREAM_OPENS_MAX;

import holdfast.internal.Scheduler.Timer;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The flow control for new acquires on a stream, as docs/internals/connection-manager.md specifies. An acquire beyond
 * the window is held back before it has a session, so that it can reuse the session of an earlier lock.
 *
 * <p>A wait has no prompt response. An acquire therefore also leaves the window when the response to a later ping shows
 * that the node has admitted it, so the window does not limit the number of waiters.
 */
final class AcquireWindow {
    static final int MIN_SIZE = 2;
    static final int INITIAL_SIZE = 4;
    /** How long a window without a backlog keeps a size that it does not use. */
    static final long RESET_AFTER = 1_000;

    // Pings back off while a node reports a queue, because those of many clients would add to its load.
    static final long MIN_PING_DELAY = 50;
    private static final long MAX_PING_DELAY = 800;

    private static final int MAX_SIZE = 4_096;
    private static final int CONGESTION_WAITS = 2_500;
    private static final long CONGESTION_MILLIS = 2_000;
    /** After this time without a response to a ping, the cause of a backlog is an outage. */
    private static final long MAX_SILENCE = 3_000;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final Set<Acquisition> heldBack = new LinkedHashSet<>();
    // The acquires in the window, before and after they were sent on the active connection.
    private final Set<Acquisition> unsent = new LinkedHashSet<>();
    private final Set<Acquisition> sent = new LinkedHashSet<>();

    private int size = INITIAL_SIZE;
    /** Whether a node has reported a queue since the last reset. */
    private boolean isCongested;
    /** Whether a node has rejected an open with 429 since the last reset. */
    private boolean isOpenRejected;
    /** When the unanswered ping was sent, or {@link Millis#FOREVER}. */
    private long pingedAt = Millis.FOREVER;
    /** Identifies the active connection, which may have been active before. */
    private long activations;
    /** Zero unless the latest response reported a queue. */
    private long pingDelay;

    private Timer pingTimer = Timer.NONE;
    private long respondedAt;
    private long resetAt;

    AcquireWindow(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    /** Starts the acquire, or holds it back and returns false. The caller must call {@link #leave} in either case. */
    boolean enter(Acquisition acquisition) {
        if (heldBack.isEmpty() && scheduler.now() >= resetAt) {
            reset();
        }
        if (!isCongested && 2 * started() >= size) {
            resetAt = scheduler.now() + RESET_AFTER;
        }
        if (heldBack.isEmpty() && hasCapacityFor(acquisition)) {
            unsent.add(acquisition);
            acquisition.proceed(true);
            return true;
        }
        heldBack.add(acquisition);
        requestPing();
        return false;
    }

    /** An uncongested window keeps a moderate size, because each doubling costs the next burst a round trip. */
    private void reset() {
        size = isCongested ? INITIAL_SIZE : Math.min(size, STREAM_OPENS_MAX);
        isCongested = false;
        isOpenRejected = false;
        pingDelay = 0;
        resetAt = scheduler.now() + RESET_AFTER;
        sent.clear(); // Old waiters must not make a single acquire wait for a ping.
    }

    void leave(Acquisition acquisition) {
        heldBack.remove(acquisition);
        unsent.remove(acquisition);
        sent.remove(acquisition);
        advanceLater();
    }

    /** Starts the acquires that fit after the current task, which may still free sessions or fail those acquires. */
    void advanceLater() {
        if (!heldBack.isEmpty()) {
            scheduler.execute(this::advance);
        }
    }

    /** Starts a held-back acquire, even if the window is full. */
    void start(Acquisition acquisition) {
        boolean mayReuse = isCongested || isOpenRejected || !wouldOvertake(acquisition.claim);
        heldBack.remove(acquisition);
        unsent.add(acquisition);
        acquisition.proceed(mayReuse);
    }

    /**
     * Returns whether an idle session would let the claim overtake an earlier acquire of its lock. An outage or a
     * fallback to HTTP starts the whole backlog, but has no idle sessions, and so needs no scan.
     */
    private boolean wouldOvertake(Claim claim) {
        return cluster.idleSessions.has(claim.ttl())
                && unsent.stream().anyMatch(each -> each.isOpeningFor(claim.name()));
    }

    void onSent(Acquisition acquisition) {
        if (unsent.remove(acquisition)) {
            sent.add(acquisition);
        }
    }

    void onOpenRejected() {
        isOpenRejected = true;
        advanceLater();
    }

    /** Must be called before the calls are resent on a new active connection. */
    void onActivated() {
        activations++;
        unsent.addAll(sent);
        sent.clear();
        pingedAt = Millis.FOREVER;
        pingDelay = 0;
        endPingDelay();
        advanceLater();
    }

    /** Forgets all acquires after an internal error, which may have kept some from leaving. */
    void clear() {
        heldBack.clear();
        unsent.clear();
        sent.clear();
    }

    /** Returns when the ping that held-back acquires await was sent, or {@link Millis#FOREVER}. */
    long awaitsPongSince() {
        return heldBack.isEmpty() ? Millis.FOREVER : pingedAt;
    }

    /** Returns whether acquires are held back because of a node's load, and not because of an outage. */
    boolean isOverloaded() {
        StreamConnection stream = cluster.driver.stream();
        boolean hasLeader = stream != null && !stream.state.leader().isEmpty();
        return isCongested && hasLeader && scheduler.now() - respondedAt < MAX_SILENCE;
    }

    /**
     * Returns the waits to add to a tick, each of which extends the manager's timeout by a millisecond. A congested node
     * that responds to pings is working, and a switch would only add duplicates to the load.
     */
    int extraWaits() {
        return heldBack.size()
                + (isCongested && scheduler.now() - respondedAt < CONGESTION_MILLIS ? CONGESTION_WAITS : 0);
    }

    private int started() {
        return unsent.size() + sent.size();
    }

    /** Rejected opens keep the window full, and must not delay an acquire that needs no new session. */
    private boolean hasCapacityFor(Acquisition acquisition) {
        return started() < size
                || cluster.driver.usesHttp()
                || (isOpenRejected && cluster.idleSessions.has(acquisition.claim.ttl()));
    }

    private void advance() {
        while (!heldBack.isEmpty() && hasCapacityFor(heldBack.iterator().next())) {
            start(heldBack.iterator().next());
        }
        requestPing();
    }

    private void requestPing() {
        StreamConnection stream = cluster.driver.stream();
        if (stream != null && needsPing()) {
            stream.scheduleWrite();
        }
    }

    /** A small window grows without waiting for its opens, whose commit may be slow. */
    boolean needsPing() {
        boolean isDue = pingTimer == Timer.NONE || (pingDelay == 0 && !sent.isEmpty());
        boolean mayPing = isDue && pingedAt == Millis.FOREVER;
        return mayPing && !heldBack.isEmpty() && (!sent.isEmpty() || isCongested || size < STREAM_OPENS_MAX);
    }

    /** Records a ping that follows all sent acquires, and returns the callback for its response. */
    Consumer<Json> onPing() {
        pingedAt = scheduler.now();
        cluster.driver.wake(false);
        long activation = activations;
        List<Acquisition> earlier = List.copyOf(sent);
        return reply -> {
            if (activation == activations) {
                confirm(earlier.stream().filter(sent::contains).toList(), (int) reply.number("queued"));
            }
        };
    }

    /** A node before 0.7.0 reports no queue, so it confirms all acquires. */
    private void confirm(List<Acquisition> earlier, int queued) {
        pingedAt = Millis.FOREVER;
        respondedAt = scheduler.now();
        resetAt = respondedAt + RESET_AFTER;
        earlier.stream().limit(Math.max(0, earlier.size() - queued)).forEach(sent::remove);
        resize(queued);
        pingDelay = queued > 0 ? Math.min(MAX_PING_DELAY, Math.max(MIN_PING_DELAY, 2 * pingDelay)) : 0;
        if (isCongested) { // Without a queue, the timer delays only the pings that have no acquire to confirm.
            pingTimer.cancel();
            pingTimer = scheduler.schedule(Math.max(MIN_PING_DELAY, pingDelay), this::endPingDelay);
        }
        advance();
    }

    private void endPingDelay() {
        pingTimer.cancel();
        pingTimer = Timer.NONE;
        requestPing();
    }

    private void resize(int queued) {
        if (queued > 0) {
            isCongested = true;
            size = Math.max(MIN_SIZE, size - (Math.min(queued, size) + 1) / 2);
        } else if (2 * unsent.size() <= size || size < STREAM_OPENS_MAX) { // More opens would only wait in their lane.
            size = Math.min(MAX_SIZE, size + (isCongested ? Math.max(MIN_SIZE, size / 8) : size));
        }
    }
}
