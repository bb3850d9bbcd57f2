package holdfast.internal;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Limits the optional dials of all clients in a process. It is thread-safe, and its limit is approximate.
 *
 * <p>A client dials when responses are slow, and a dial costs as much CPU time as dozens of requests. If the process
 * itself is the bottleneck, the dials of many clients would slow all responses further, and so cause more dials.
 */
final class DialLimiter {
    static final DialLimiter PROCESS = new DialLimiter(() -> System.nanoTime() / 1_000_000);
    static final int MAX_DIALS = 8;
    /** An older dial may have reached a frozen node, and must not delay the dials to other nodes. */
    static final long COUNTS_FOR = 250;

    /** A process with fewer open or opening streams has no limit, so that its failover is never delayed. */
    private static final int MIN_STREAMS = 64;

    private static final long CONTENDED_FOR = 20_000;
    /** With this factor, the process spends about an eighth of its time creating pools. */
    private static final long POOL_COST_FACTOR = 8L * MAX_DIALS;

    private static final long MAX_POOL_COST = 2_000;

    private final LongSupplier clock;
    private final Set<NodeStream> streams = ConcurrentHashMap.newKeySet();
    private final Map<Object, Long> countsUntil = new ConcurrentHashMap<>();
    private volatile long contendedUntil = Long.MIN_VALUE;

    DialLimiter(LongSupplier clock) {
        this.clock = clock;
    }

    void onDial(NodeStream stream) {
        streams.add(stream);
        countsUntil.put(stream, clock.getAsLong() + COUNTS_FOR);
    }

    /** Creating a {@link Pool} starts a thread and involves no node, so its duration shows the load of the process. */
    void onPoolCreated(long duration) {
        long now = clock.getAsLong();
        removeExpired(now);
        countsUntil.put(new Object(), now + Math.min(POOL_COST_FACTOR * duration, MAX_POOL_COST));
    }

    void onOpen(NodeStream stream) {
        countsUntil.remove(stream);
    }

    void onClose(NodeStream stream) {
        streams.remove(stream);
        countsUntil.remove(stream);
    }

    boolean allowsDial() {
        long now = clock.getAsLong();
        removeExpired(now);
        if (streams.size() < MIN_STREAMS || countsUntil.size() < MAX_DIALS) {
            return true;
        }
        contendedUntil = now + CONTENDED_FOR;
        return false;
    }

    /** Returns whether a dial was postponed recently. */
    boolean isContended() {
        return clock.getAsLong() < contendedUntil;
    }

    private void removeExpired(long now) {
        countsUntil.values().removeIf(time -> time <= now);
    }
}
