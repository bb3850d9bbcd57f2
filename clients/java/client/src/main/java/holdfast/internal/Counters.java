package holdfast.internal;

import holdfast.LockLostException;
import holdfast.RejectedException;
import holdfast.Statistics;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Counts acquires and their outcomes. It is thread-safe. */
final class Counters {
    private final LongAdder held = new LongAdder();
    private final LongAdder waiting = new LongAdder();
    private final LongAdder acquired = new LongAdder();
    private final LongAdder contended = new LongAdder();
    private final LongAdder failed = new LongAdder();
    private final LongAdder lost = new LongAdder();
    private final LongAdder waitTime = new LongAdder();
    private final LongAdder holdTime = new LongAdder();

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

    void onAcquire() {
        waiting.increment();
    }

    void onGrant(long waited) {
        waiting.decrement();
        acquired.increment();
        held.increment();
        waitTime.add(waited);
    }

    void onFailure(Throwable error, boolean isCanceled) {
        waiting.decrement();
        if (isContention(error) || error instanceof KeyedRun.AlreadyDoneException) {
            contended.increment();
        } else if (!isCanceled) {
            failed.increment();
        }
    }

    void onStop(LockLostException.Reason reason, long heldFor) {
        held.decrement();
        holdTime.add(heldFor);
        if (reason != LockLostException.Reason.RELEASED && reason != LockLostException.Reason.CLOSED) {
            lost.increment();
        }
    }

    Statistics snapshot(long failovers) {
        return new Snapshot(
                held.sum(),
                waiting.sum(),
                acquired.sum(),
                contended.sum(),
                failed.sum(),
                lost.sum(),
                failovers,
                Duration.ofMillis(waitTime.sum()),
                Duration.ofMillis(holdTime.sum()));
    }
}
