package holdfast.internal;

import holdfast.LockOptions;
import java.util.List;

/**
 * A request for a lock.
 *
 * @param maxWait the wait limit, which replaces that of the options
 * @param holding the sessions of the locks that the caller holds while it waits, newest first
 */
record Claim(String name, LockOptions options, long ttl, long maxWait, List<Session> holding) {
    /** After waiting this long, an acquire reports the caller's locks for deadlock detection. Most end sooner. */
    private static final long DEADLOCK_CHECK_AFTER = 1_000;

    private static final int MAX_HOLDING = 64;
    /** Nodes reject a shorter poll. */
    private static final long MIN_POLL = 1_000;

    private static final long MAX_POLL = 30_000;
    /** A node may end a wait on a stream after an hour. */
    private static final long MAX_STREAMED_POLL = 1_800_000;

    Claim {
        Request.requireUnicode("name", name);
        Request.requireUnicode("value", options.value());
    }

    long attemptTimeout() {
        return Hedger.attemptTimeout(ttl);
    }

    long atLeast() {
        return Millis.of(options.atLeast());
    }

    /** Returns 0 if the hold is unlimited. */
    long maxHold() {
        return options.maxHold().map(Millis::of).orElse(0L);
    }

    /** Returns how long before the end of the maximum hold the lock counts as lost. */
    long holdMargin() {
        return maxHold() - Millis.usable(maxHold());
    }

    /** Returns the next acquire request, given the time waited so far and the time left until the wait limit. */
    Request request(String session, long seq, long waited, long left, boolean isStreamed) {
        var body = new Json()
                .with("name", name)
                .with("session", session)
                .with("seq", seq)
                .with("seqDone", seq - 1);
        if (!options.value().isEmpty()) {
            body.with("value", options.value());
        }
        if (options.permits() > 1) {
            body.with("permits", options.permits());
        }
        if (!options.lockDelay().isZero()) {
            body.with("lockDelayMs", Millis.of(options.lockDelay()));
        }
        if (options.isShared()) {
            body.with("mode", "shared");
        }
        if (options.take() > 1) {
            body.with("take", options.take());
        }
        options.maxHold().ifPresent(limit -> body.with("maxHoldMs", Millis.of(limit)));

        // If an HTTP response with a grant is lost, the lock is idle until the next poll. A crash costs as much time.
        long poll = isStreamed ? MAX_STREAMED_POLL : Math.max(MIN_POLL, Math.min(ttl, MAX_POLL));
        List<Json> held = holding.stream()
                .filter(other -> other.lease.isValid())
                .limit(MAX_HOLDING)
                .map(other -> new Json().with("name", other.claim.name).with("token", other.token))
                .toList();
        if (!held.isEmpty() && waited < DEADLOCK_CHECK_AFTER) {
            poll = MIN_POLL;
        } else if (!held.isEmpty()) {
            body.with("holding", held);
        }

        long blocks = maxWait == 0 ? 0 : Math.max(1, Math.min(left, poll));
        if (blocks > 0 && left > poll) {
            body.with("waitMs", Millis.FOREVER).with("pollMs", poll);
        } else if (blocks > 0) {
            body.with("waitMs", blocks);
        }
        return new Request(
                Request.ACQUIRE,
                body,
                response -> response.body().has(response.status() == 202 ? "expiresInMs" : "token"),
                blocks);
    }
}
