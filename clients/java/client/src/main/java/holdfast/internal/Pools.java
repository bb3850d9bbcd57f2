package holdfast.internal;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The connections to one node. It is thread-safe.
 *
 * <p>The JDK's client has one TLS configuration, so there is a pool for each way to verify the node. That also keeps a
 * key from reaching a server that another key has verified.
 */
final class Pools {
    /** The placeholder for {@code http://}. It matches no certificate, and avoids loading the JVM's trust store. */
    static final Trust NO_TLS = new Trust.Pin("none");

    private final Node node;
    private final Scheduler scheduler;
    private final Map<Trust, Pool> pools = new ConcurrentHashMap<>();
    private volatile Trust lastVerified = NO_TLS;
    private volatile boolean isClosed;

    Pools(Node node, Scheduler scheduler) {
        this.node = node;
        this.scheduler = scheduler;
    }

    /** Closes the pools that these trusts do not cover, and returns the trusts with the last successful one first. */
    List<Trust> select(List<Trust> trusts) {
        pools.keySet().stream().filter(trust -> !trusts.contains(trust)).forEach(this::close);
        Trust first = lastVerified;
        return trusts.stream()
                .sorted(Comparator.comparing(trust -> !trust.equals(first)))
                .toList();
    }

    /** Returns a pool that the user has entered. This method may block, so no other takes the monitor. */
    synchronized Pool enter(Trust trust, Object user) throws GeneralSecurityException, IOException {
        Pool pool = pools.get(trust);
        if (pool == null || !pool.enter(user)) {
            pool = new Pool(node, trust, scheduler);
            pool.enter(user);
            pools.put(trust, pool);
            if (isClosed) {
                close(trust);
            }
        }
        return pool;
    }

    void onVerified(Trust trust) {
        lastVerified = trust;
    }

    /**
     * Makes later requests open new connections. A firewall that has dropped one connection has probably dropped the
     * idle ones too. A pool that had no idle connection when the failed request was sent is not suspect.
     */
    void discard(long sentAt) {
        pools.forEach((trust, pool) -> {
            if (pool.mayHaveBeenIdleAt(sentAt)) {
                close(trust);
            }
        });
    }

    /** A request that starts concurrently still gets a pool, which closes after that request. */
    void close() {
        isClosed = true;
        pools.keySet().forEach(this::close);
    }

    private void close(Trust trust) {
        Pool pool = pools.remove(trust);
        if (pool != null) {
            pool.close();
        }
    }
}
