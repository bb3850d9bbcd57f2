package holdfast.internal;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.FileInputStream;
import java.io.IOException;
import java.util.function.LongSupplier;

/**
 * A thread-safe monotonic clock that keeps counting while the machine is suspended, unlike {@link System#nanoTime}.
 *
 * <p>After a suspend, the wall clock has jumped ahead of {@code nanoTime}. On Linux, the time since boot then tells a
 * suspend from an adjustment of the wall clock. Elsewhere every forward jump counts, which can only shorten a lease.
 */
final class LeaseClock {
    static final long UNKNOWN = -1;

    private static final long MIN_JUMP = 50;
    private static final long MAX_READING_TIME = 10;

    private final LongSupplier monotonic;
    private final LongSupplier wall;
    private final LongSupplier sinceBoot;
    private final long origin;

    private long bootSkew;
    private volatile long wallSkew;
    private volatile long suspended;

    LeaseClock(LongSupplier monotonic, LongSupplier wall, LongSupplier sinceBoot) {
        this.monotonic = monotonic;
        this.wall = wall;
        this.sinceBoot = sinceBoot;
        origin = monotonic.getAsLong();
        wallSkew = skew(wall);
        bootSkew = skew(sinceBoot);
    }

    static LeaseClock system() {
        long start = System.nanoTime();
        boolean hasUptime = readUptime() != UNKNOWN;
        return new LeaseClock(
                () -> (System.nanoTime() - start) / 1_000_000,
                System::currentTimeMillis,
                hasUptime ? LeaseClock::readUptime : () -> UNKNOWN);
    }

    long now() {
        if (Math.abs(wall.getAsLong() - monotonic.getAsLong() - wallSkew) >= MIN_JUMP) {
            accountForJump();
        }
        return monotonic.getAsLong() - origin + suspended;
    }

    private synchronized void accountForJump() {
        long newWallSkew = skew(wall);
        long newBootSkew = skew(sinceBoot);
        boolean knowsBoot = bootSkew != Long.MIN_VALUE && newBootSkew != Long.MIN_VALUE;
        suspended += Math.max(0, knowsBoot ? newBootSkew - bootSkew : newWallSkew - wallSkew);
        bootSkew = newBootSkew;
        wallSkew = newWallSkew; // Last, because other threads skip this method as soon as they see it.
    }

    /** Returns how far a clock is ahead of the monotonic clock, or {@link Long#MIN_VALUE} if it cannot be read. */
    private long skew(LongSupplier clock) {
        for (int attempt = 1; ; attempt++) {
            long before = monotonic.getAsLong();
            long reading = clock.getAsLong();
            // A pause of this thread between the readings would look like a jump.
            if (monotonic.getAsLong() - before <= MAX_READING_TIME || attempt == 10) {
                return reading == UNKNOWN ? Long.MIN_VALUE : reading - before;
            }
        }
    }

    /** Reads {@code CLOCK_BOOTTIME}. A stream is used, because a channel fails on an interrupted thread. */
    private static long readUptime() {
        try (var file = new FileInputStream("/proc/uptime")) {
            String seconds = new String(file.readAllBytes(), US_ASCII).split(" ", 2)[0];
            return (long) (Double.parseDouble(seconds) * 1000);
        } catch (IOException | NumberFormatException | SecurityException e) {
            return UNKNOWN;
        }
    }
}
