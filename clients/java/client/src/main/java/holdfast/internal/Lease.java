package holdfast.internal;

import holdfast.LockLostException.Reason;
import holdfast.Notice;
import holdfast.internal.Scheduler.Timer;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a lock is held. It is thread-safe, and has no lock on which the application could delay the client.
 *
 * <p>Every query reads the clock, so a process that was paused sees a loss before any timer fires. A lease that has
 * stopped never resumes. Listeners run on any thread, so they may only submit tasks.
 */
final class Lease {
    private final Scheduler scheduler;
    private final long ttl;
    private final AtomicReference<State> state;
    private final AtomicReference<Timer> alarm = new AtomicReference<>(Timer.NONE);
    private final CompletableFuture<Reason> stopped = new CompletableFuture<>();
    private final CompletableFuture<Notice> noticed = new CompletableFuture<>();
    /** The listeners that have not started. */
    private final Queue<Consumer<Reason>> lossListeners = new ConcurrentLinkedQueue<>();

    /**
     * The times that determine the end of the lease.
     *
     * @param renewedAt when the last successful renewal was sent
     * @param stallsAt when renewals stop, unless the work reports progress
     * @param endsAt when the lease ends regardless of renewals
     * @param reason the reason for {@code endsAt}, or for the stop
     */
    private record State(long renewedAt, long stallsAt, long endsAt, Reason reason, boolean isStopped) {
        State stop(Reason why) {
            return new State(renewedAt, stallsAt, endsAt, why, true);
        }
    }

    private record ReceivedNotice(String by, String reason, Instant deadline) implements Notice {}

    Lease(Scheduler scheduler, long ttl, long openedAt) {
        this.scheduler = scheduler;
        this.ttl = ttl;
        state = new AtomicReference<>(new State(openedAt, Millis.FOREVER, Millis.FOREVER, Reason.EXPIRED, false));
        setAlarm();
    }

    /** Returns why the lease has stopped, or null while it is valid. */
    @Nullable
    Reason stopReason() {
        State current = update(UnaryOperator.identity());
        return current.isStopped ? current.reason : null;
    }

    boolean isValid() {
        return stopReason() == null;
    }

    /** Returns when the lease stops, if no further renewal succeeds. */
    long deadline() {
        State current = state();
        return Math.min(current.endsAt, current.renewedAt + Millis.usable(ttl));
    }

    long renewedAt() {
        return state().renewedAt;
    }

    /** Returns the earliest time at which the cluster can expire the session. */
    long expiresAt() {
        return renewedAt() + ttl;
    }

    boolean isStalled() {
        return scheduler.now() >= state().stallsAt;
    }

    @Nullable
    Notice notice() {
        return noticed.isDone() ? noticed.join() : null;
    }

    /** Has no effect if the lease has stopped. */
    void stop(Reason reason) {
        update(old -> old.stop(reason));
    }

    /**
     * Restarts the progress timeout, and returns whether it had run out. This also applies after the lease has stopped,
     * because the session of an interrupted block is renewed for as long as it makes progress.
     */
    boolean beat(long interval) {
        stopReason(); // A late beat must not change the reason for a loss.
        long now = scheduler.now();
        State previous = state.getAndUpdate(
                old -> new State(old.renewedAt, now + interval, old.endsAt, old.reason, old.isStopped));
        return scheduler.now() >= previous.stallsAt;
    }

    void endBy(long time, Reason reason) {
        update(old -> time < old.endsAt ? new State(old.renewedAt, old.stallsAt, time, reason, false) : old);
        setAlarm();
    }

    /** Applies the response to a renewal that was sent at this time. */
    void extend(long sentAt, List<Json> notices) {
        // The session has one lock, so a notice applies even if the response with the grant has not arrived yet.
        for (Json notice : notices) {
            if (isValid()) {
                long endsAt = sentAt + Millis.usable(notice.number("endsInMs"));
                Instant deadline = Instant.now().plusMillis(Math.min(endsAt, state().endsAt) - scheduler.now());
                endBy(endsAt, Reason.FREED);
                noticed.complete(new ReceivedNotice(notice.string("by"), notice.string("reason"), deadline));
            }
        }
        // A retry that was sent after the work had stalled must not postpone the loss.
        update(old -> sentAt > old.renewedAt && sentAt < old.stallsAt
                ? new State(sentAt, old.stallsAt, old.endsAt, old.reason, false)
                : old);
    }

    void onStop(Consumer<Reason> listener) {
        scheduler.when(stopped, (reason, never) -> listener.accept(reason));
        stopReason();
    }

    /** Unlike the other listeners, this one runs on a worker, and may block. */
    void onLoss(Consumer<Reason> listener) {
        lossListeners.add(listener);
        onStop(reason -> deliverLoss(listener));
    }

    /** Repeats the notifications that an internal error may have dropped. No listener runs twice. */
    void redeliverLoss() {
        lossListeners.forEach(this::deliverLoss);
    }

    private void deliverLoss(Consumer<Reason> listener) {
        Reason reason = stopReason();
        if (reason == Reason.RELEASED) {
            lossListeners.remove(listener);
        } else if (reason != null) {
            scheduler.deliver(() -> {
                if (lossListeners.remove(listener)) {
                    listener.accept(reason);
                }
            });
        }
    }

    void onNotice(Consumer<Notice> listener) {
        noticed.thenAccept(listener);
    }

    private State state() {
        return Objects.requireNonNull(state.get());
    }

    /** Applies a change if the lease is valid, and stops the lease if it has run out. */
    private State update(UnaryOperator<State> change) {
        while (true) {
            State old = state();
            if (old.isStopped) {
                return old;
            }
            long expiry = old.renewedAt + Millis.usable(ttl);
            Reason reason =
                    old.endsAt <= expiry ? old.reason : old.stallsAt <= expiry ? Reason.NO_PROGRESS : Reason.EXPIRED;
            State next = scheduler.now() >= Math.min(old.endsAt, expiry) ? old.stop(reason) : change.apply(old);
            if (next.equals(old) || state.compareAndSet(old, next)) {
                if (next.isStopped) {
                    stopped.complete(next.reason);
                    alarm.getAndSet(Timer.NONE).cancel();
                }
                return next;
            }
        }
    }

    /** The alarm stops the lease on time even if the event loop has a backlog. After a renewal, it sets itself again. */
    private void setAlarm() {
        if (isValid()) {
            alarm.getAndSet(scheduler.alarm(deadline() - scheduler.now(), this::setAlarm))
                    .cancel();
        }
        if (state().isStopped) {
            alarm.getAndSet(Timer.NONE).cancel();
        }
    }
}
