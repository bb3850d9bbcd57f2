package holdfast.internal;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** Arithmetic on milliseconds. */
final class Millis {
    /** About 70 years: later than any reading of the clock, and small enough for additions and for JSON. */
    static final long FOREVER = 1L << 41;

    private static final Duration LONGEST = Duration.ofMillis(FOREVER);

    private Millis() {}

    /** Rounds up, so that a short duration does not become 0, which the API treats as absent. */
    static long of(Duration duration) {
        if (duration.isNegative()) {
            return 0;
        }
        return duration.compareTo(LONGEST) >= 0
                ? FOREVER
                : duration.plusNanos(999_999).toMillis();
    }

    /** Returns the 90% of a lease in which the lock counts as held. The rest is for clock drift and for stopping. */
    static long usable(long lease) {
        return lease * 9 / 10;
    }

    static long jitter(long limit) {
        return ThreadLocalRandom.current().nextLong(limit + 1);
    }
}
