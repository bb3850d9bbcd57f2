package holdfast.internal;

import holdfast.LockLostException;
import holdfast.RejectedException;
import holdfast.Statistics;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Counts acquires and their outcomes. It is thread-safe. */
final class Counters {
    private long held;
    private long waiting;
    private long acquired;
    private long contended;
    private long failed;
    private long lost;
    private long waitTime;
    private long holdTime;

    private record Snapshot(
            long held,
            long waiting,
            long acquired,
            long contended,
            long failed,
            long lost,
            long failovers,
            Duration waitTime,
            Duration holdTime)
            implements Statistics {}

    static boolean isContention(@Nullable Throwable error) {
        return error != null
                && Futures.unwrap(error) instanceof RejectedException rejected
                && (rejected.reason() == RejectedException.Reason.LOCK_HELD
                        || rejected.reason() == RejectedException.Reason.WAIT_TIMEOUT);
    }

    synchronized void onAcquire() {
        waiting++;
    }

    synchronized void onGrant(long waited) {
        waiting--;
        held++;
        acquired++;
        waitTime += waited;
    }

    synchronized void onFailure(Throwable error, boolean isCanceled) {
        waiting--;
        if (isContention(error)) {
            contended++;
        } else if (!isCanceled) {
            failed++;
        }
    }

    synchronized void onStop(LockLostException.Reason reason, long heldFor) {
        held--;
        holdTime += heldFor;
        if (reason != LockLostException.Reason.RELEASED && reason != LockLostException.Reason.CLOSED) {
            lost++;
        }
    }

    synchronized Statistics snapshot(long failovers) {
        return new Snapshot(
                held,
                waiting,
                acquired,
                contended,
                failed,
                lost,
                failovers,
                Duration.ofMillis(waitTime),
                Duration.ofMillis(holdTime));
    }
}
