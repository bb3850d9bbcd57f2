package holdfast.internal;

import holdfast.LockOptions;
import java.util.List;

/**
 * A request for a lock.
 *
 * @param runKey the key of {@code once}, or an empty string
 * @param maxWait the wait limit, which replaces that of the options
 * @param holding the sessions of the locks that the caller holds while it waits, newest first
 * @param locksHeld how many locks the caller holds, including those that deadlock detection does not see
 */
record Claim(
        String name, String runKey, LockOptions options, long ttl, long maxWait, List<Session> holding, int locksHeld) {
    /** After waiting this long, an acquire reports the caller's locks for deadlock detection. Most end sooner. */
    static final long DEADLOCK_CHECK_AFTER = 1_000;

    static final int MAX_HOLDING = 64;

    Claim {
        Request.requireUnicode("name", name);
        Request.requireUnicode("value", options.value());
    }

    /** Returns how many locks a caller holds with these sessions. Each implies the locks under which it was acquired. */
    static int countLocks(List<Session> held) {
        int count = held.size();
        for (Session session : held) {
            count = Math.max(count, session.claim.locksHeld + 1);
        }
        return Math.min(count, MAX_HOLDING);
    }

    Claim withRunKey(String key) {
        return new Claim(name, key, options, ttl, maxWait, holding, locksHeld);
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

    /** Returns whether a block that holds this lock can be reentered with these arguments. A permit never can. */
    boolean covers(String otherName, LockOptions other) {
        boolean isSemaphore = options.permits() > 1 || other.permits() > 1;
        return name.equals(otherName) && !isSemaphore && (!options.isShared() || other.isShared());
    }

    /** Returns whether the caller already holds this lock, in a mode that it could reenter. */
    boolean isHeldByCaller() {
        return holding.stream().anyMatch(held -> held.claim.covers(name, options));
    }

    /** Returns the next acquire request, given the time waited so far and the time left until the wait limit. */
    Request request(String session, long seq, long waited, long left) {
        var body = new Json()
                .with("name", name)
                .with("session", session)
                .with("seq", seq)
                .with("seqDone", seq - 1);
        if (!runKey.isEmpty()) {
            body.with("runKey", runKey);
        }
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

        List<Json> held = holding.stream()
                .filter(other -> other.lease.isValid())
                .limit(MAX_HOLDING)
                .map(other -> new Json().with("name", other.claim.name).with("token", other.token))
                .toList();
        if (!held.isEmpty() && waited >= DEADLOCK_CHECK_AFTER) {
            body.with("holding", held);
        }
        return new Request(Op.ACQUIRE, maxWait == 0 ? body : body.with("waitMs", Math.max(1, left)));
    }
}
