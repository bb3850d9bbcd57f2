package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.NEVER;

/** The exponential backoff of one reason to dial. */
final class Backoff {
    private static final int DOUBLINGS_MAX = 10;

    long attempts;
    /** When the delay began. */
    long since = -NEVER;
    /** From 0 to 999. */
    long jitter;

    private long neededAt = -NEVER;

    /** Resets the backoff once its reason has been absent for a while, so that a recurring reason keeps backing off. */
    void update(long now, boolean isNeeded, long resetMillis) {
        if (isNeeded) {
            neededAt = now;
        } else if (now - neededAt >= resetMillis) {
            attempts = 0;
        }
    }

    /** Like {@link #update}, for a reason that is not urgent: the delay begins when the reason arises. */
    void updateDeferred(long now, boolean isNeeded) {
        update(now, isNeeded, Constants.BACKOFF_RESET);
        since = isNeeded ? Math.min(since, now) : NEVER;
    }

    void record(long now, long newJitter) {
        attempts++;
        since = now;
        jitter = newJitter;
    }

    /** Returns no delay for the free attempts, and then a doubling delay, of which jitter removes up to a third. */
    long delay(long free, long firstMillis, long millisMax) {
        long millis =
                attempts < free ? 0 : Math.min(millisMax, firstMillis << Math.min(attempts - free, DOUBLINGS_MAX));
        return millis - millis * jitter / 3_000;
    }
}
