package holdfast.internal;

/**
 * Decides when a request is overdue, and is also sent to the next node. Each hedge doubles the delay for all requests
 * of the client, which limits the extra load and the changes of node when all nodes are slow.
 */
final class Hedger {
    static final long MIN_DELAY = 100;
    static final long MAX_ATTEMPT_TIMEOUT = 1_000;

    private static final long MAX_DELAY = 10_000;
    private static final long HALF_LIFE = 5_000;

    private long delay;
    private long hedgedAt;
    /** A moving average of the response times. */
    private long latency;

    /** Returns how long a request waits for a node. A renewal can try three nodes in time. */
    static long attemptTimeout(long ttl) {
        return Math.max(MIN_DELAY, Math.min(ttl / 6, MAX_ATTEMPT_TIMEOUT));
    }

    void onResponse(long responseTime) {
        latency = (3 * latency + Math.min(responseTime, MAX_DELAY / 2)) / 4;
    }

    /** Returns for how long silence is normal at present. A retry needs a new connection, which adds to an overload. */
    long normalSilence() {
        return 2 * latency;
    }

    long delay(long now) {
        long halvings = Math.min((now - hedgedAt) / HALF_LIFE, Long.SIZE - 1);
        return Math.max(delay >> halvings, MIN_DELAY);
    }

    /** Returns 0 if a request that was sent at this time may be hedged now, and otherwise how long it must wait. */
    long admit(long sentAt, long now) {
        long current = delay(now);
        if (sentAt + current > now) {
            return sentAt + current - now;
        }
        delay = Math.min(2 * current, MAX_DELAY);
        hedgedAt = now;
        return 0;
    }
}
