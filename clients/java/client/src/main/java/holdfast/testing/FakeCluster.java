package holdfast.testing;

import holdfast.HoldfastClient;
import holdfast.internal.MemoryCluster;
import java.time.Duration;

/**
 * A cluster in memory, for testing code that takes locks and what it does when it loses one. It is thread-safe, and
 * serves real clients without a network.
 *
 * <pre>{@code
 * var cluster = new FakeCluster();
 * try (var client = cluster.client("test"); var lock = client.acquire("invoices")) {
 *     cluster.expire("invoices");
 *     assertThrows(LockLostException.class, lock::check);
 * }
 * }</pre>
 *
 * <p>It has queues, tokens, TTLs, shared locks, semaphores, minimum and maximum holds, run keys, deadlock detection and
 * events. It ignores the lock delay. Of a request, it validates only the TTL and the maximum hold, with the default limits.
 */
public final class FakeCluster {
    private final MemoryCluster cluster = new MemoryCluster();

    /** Creates a cluster without locks. */
    public FakeCluster() {}

    /** Returns a new client of the cluster, with the default TTL of 15 seconds. */
    public HoldfastClient client(String label) {
        return client(label, Duration.ofSeconds(15));
    }

    /** Returns a new client of the cluster with another TTL, for example one that outlasts a breakpoint. */
    public HoldfastClient client(String label, Duration ttl) {
        return cluster.client(label, ttl);
    }

    /** Returns the length of a lock's queue. */
    public int waiters(String name) {
        return cluster.waiters(name);
    }

    /**
     * Ends the sessions of a lock's holders. When this method returns, their locks are no longer held. Listeners and
     * interrupts follow asynchronously.
     *
     * @throws IllegalStateException if the lock is not held
     */
    public void expire(String name) {
        cluster.expire(name);
    }

    /**
     * Does what {@code holdfast free} does. When this method returns, the holders have the notice. If the grace period
     * is zero, they have lost the lock. Unlike a real cluster, it does not extend a short grace period to the rest of
     * the TTL.
     *
     * @throws IllegalStateException if the lock is not held
     */
    public void revoke(String name, Duration within, String reason) {
        cluster.revoke(name, within, reason);
    }
}
