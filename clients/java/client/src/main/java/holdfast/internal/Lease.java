package holdfast.internal;

import holdfast.LockLostException.Reason;
import holdfast.Notice;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a lock is held. It is thread-safe.
 *
 * <p>Every query reads the clock, so a process that was paused sees a loss before any timer fires. A lease that has
 * stopped never resumes. Listeners run on any thread and under the monitor, so they may only submit tasks.
 */
final class Lease {
    private final Scheduler scheduler;
    private final long ttl;
    private final List<Consumer<Reason>> stopListeners = new ArrayList<>();
    private final List<Consumer<Notice>> noticeListeners = new ArrayList<>();

    /** When the last successful renewal was sent. */
    private long renewedAt;
    /** When renewals stop, unless the work reports progress. */
    private long stallsAt = Millis.FOREVER;
    /** When a revocation or the maximum hold ends the lock, regardless of renewals. */
    private long endsAt = Millis.FOREVER;

    private Reason endReason = Reason.EXPIRED;
    private @Nullable Reason stopReason;
    private @Nullable Notice notice;

    Lease(Scheduler scheduler, long ttl, long openedAt) {
        this.scheduler = scheduler;
        this.ttl = ttl;
        this.renewedAt = openedAt;
    }

    /** Returns why the lease has stopped, or null while it is valid. */
    synchronized @Nullable Reason stopReason() {
        if (stopReason == null && scheduler.now() >= deadline()) {
            long expiry = renewedAt + Millis.usable(ttl);
            setStopped(endsAt <= expiry ? endReason : stallsAt <= expiry ? Reason.NO_PROGRESS : Reason.EXPIRED);
        }
        return stopReason;
    }

    boolean isValid() {
        return stopReason() == null;
    }

    /** Returns when the lease stops, if no further renewal succeeds. */
    synchronized long deadline() {
        return Math.min(endsAt, renewedAt + Millis.usable(ttl));
    }

    synchronized long renewedAt() {
        return renewedAt;
    }

    /** Returns the earliest time at which the cluster can expire the session. */
    synchronized long expiresAt() {
        return renewedAt + ttl;
    }

    synchronized boolean isStalled() {
        return scheduler.now() >= stallsAt;
    }

    synchronized @Nullable Notice notice() {
        return notice;
    }

    /** Has no effect if the lease has stopped. */
    synchronized void stop(Reason reason) {
        if (isValid()) {
            setStopped(reason);
        }
    }

    /** Restarts the progress timeout, and returns whether it had run out. */
    synchronized boolean beat(long interval) {
        boolean wasStalled = isValid() && isStalled();
        stallsAt = scheduler.now() + interval;
        return wasStalled;
    }

    synchronized void endBy(long time, Reason reason) {
        if (time < endsAt) {
            endsAt = time;
            endReason = reason;
        }
    }

    /** Applies the response to a renewal that was sent at this time. */
    synchronized void extend(long sentAt, Json renewal) {
        if (!isValid()) {
            return;
        }
        // A retry that was sent after the work had stalled must not postpone the loss.
        if (sentAt < stallsAt) {
            renewedAt = Math.max(renewedAt, sentAt);
        }
        // The session has one lock, so a notice applies even if the response with the grant has not arrived yet.
        for (Json received : renewal.objects("notices")) {
            endBy(sentAt + Millis.usable(received.number("endsInMs")), Reason.FREED);
            if (notice == null) {
                Instant deadline = Instant.now().plusMillis(endsAt - scheduler.now());
                var first = new Notice(received.string("by"), received.string("reason"), deadline);
                notice = first;
                noticeListeners.forEach(listener -> listener.accept(first));
                noticeListeners.clear();
            }
        }
    }

    synchronized void onStop(Consumer<Reason> listener) {
        Reason reason = stopReason();
        if (reason == null) {
            stopListeners.add(listener);
        } else {
            listener.accept(reason);
        }
    }

    synchronized void onNotice(Consumer<Notice> listener) {
        if (notice != null) {
            listener.accept(notice);
        } else if (isValid()) {
            noticeListeners.add(listener);
        }
    }

    private void setStopped(Reason reason) {
        stopReason = reason;
        stopListeners.forEach(listener -> listener.accept(reason));
        stopListeners.clear();
        noticeListeners.clear();
    }
}
