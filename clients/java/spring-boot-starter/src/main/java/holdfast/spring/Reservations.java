package holdfast.spring;

import holdfast.HoldfastLock;
import holdfast.RejectedException;
import java.time.Duration;
import java.util.Optional;

/** Reserves locks for as long as the cluster allows. It is thread-safe. */
final class Reservations {
    /** A cluster's default limit for a TTL and for a maximum hold. */
    static final Duration DEFAULT_MAX = Duration.ofDays(1);

    private static final Duration PRECISION = Duration.ofSeconds(1);

    /** The result of the latest search, or zero. */
    private volatile Duration limit = Duration.ZERO;

    /** Returns the duration that was reserved, which is the cluster's limit if the wanted one exceeds that. */
    Duration reserveUpToLimit(HoldfastLock lock, Duration wanted) throws InterruptedException {
        if (tryReserve(lock, wanted)) {
            return wanted;
        }
        Duration known = limit;
        if (known.isZero() || !tryReserve(lock, known)) {
            known = searchLimit(lock, wanted);
            limit = known;
        }
        return known;
    }

    /** The cluster does not state its limit, so this method bisects to within 1%, starting with the default. */
    private static Duration searchLimit(HoldfastLock lock, Duration tooLong) throws InterruptedException {
        Duration accepted = Duration.ZERO;
        Duration rejected = tooLong;
        Duration next = tooLong.compareTo(DEFAULT_MAX) > 0 ? DEFAULT_MAX : tooLong.dividedBy(2);
        while (rejected.minus(accepted).compareTo(PRECISION.plus(accepted.dividedBy(100))) > 0) {
            if (tryReserve(lock, next)) {
                accepted = next;
            } else {
                rejected = next;
            }
            next = accepted.plus(rejected.minus(accepted).dividedBy(2));
        }
        return accepted;
    }

    private static boolean tryReserve(HoldfastLock lock, Duration duration) throws InterruptedException {
        try {
            lock.reserve(duration);
            return true;
        } catch (RejectedException e) {
            if (e.field().equals(Optional.of("ttlMs"))) {
                return false;
            }
            throw e;
        }
    }
}
