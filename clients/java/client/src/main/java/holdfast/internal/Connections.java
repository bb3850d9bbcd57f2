package holdfast.internal;

import java.io.IOException;
import java.net.http.HttpClient;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/**
 * The connections to one node. It is thread-safe.
 *
 * <p>The JDK's client cannot close its idle connections, and has one TLS configuration. So there is a client for each
 * way to verify the node, which also keeps a key from reaching a server that another key has verified.
 */
final class Connections {
    /** The placeholder for {@code http://}. It matches no certificate, and avoids loading the JVM's trust store. */
    static final Trust NO_TLS = new Trust.Pin("none");

    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);

    private final Node node;
    private final Scheduler scheduler;
    private final Map<Trust, Pool> pools = new ConcurrentHashMap<>();
    private volatile Trust lastVerified = NO_TLS;

    Connections(Node node, Scheduler scheduler) {
        this.node = node;
        this.scheduler = scheduler;
    }

    /** Closes the pools that these trusts do not cover, and returns the trusts with the most promising one first. */
    List<Trust> select(List<Trust> trusts) {
        pools.keySet().stream().filter(trust -> !trusts.contains(trust)).forEach(this::close);
        Trust first = lastVerified;
        return trusts.stream()
                .sorted((a, b) -> Boolean.compare(b.equals(first), a.equals(first)))
                .toList();
    }

    /** It may block, so other methods do not take the monitor. */
    synchronized HttpClient client(Trust trust) throws GeneralSecurityException, IOException {
        Pool pool = pools.get(trust);
        if (pool == null) {
            SSLContext tls = SSLContext.getInstance("TLS");
            tls.init(null, new TrustManager[] {trust.manager(node)}, null);
            HttpClient client = HttpClient.newBuilder()
                    .version(HttpClient.Version.HTTP_1_1)
                    .proxy(HttpClient.Builder.NO_PROXY)
                    .connectTimeout(CONNECT_TIMEOUT)
                    .executor(scheduler::offload)
                    .sslContext(tls)
                    .sslParameters(trust.parameters(node))
                    .build();
            pool = new Pool(client);
            pools.put(trust, pool);
        }
        return pool.client;
    }

    void onResponse(Trust trust, HttpClient client) {
        lastVerified = trust;
        Pool pool = pools.get(trust);
        if (pool != null && pool.client.equals(client)) {
            pool.firstResponseAt = Math.min(pool.firstResponseAt, scheduler.now());
        }
    }

    /**
     * Makes later requests open new connections. A firewall that has dropped one connection has probably dropped the
     * idle ones too. A pool that had no idle connection when the unanswered request was sent is not suspect.
     */
    void discard(long sentAt) {
        pools.forEach((trust, pool) -> {
            if (pool.firstResponseAt <= sentAt) {
                close(trust);
            }
        });
    }

    void close() {
        pools.keySet().forEach(this::close);
    }

    /** Requests in flight continue. Before Java 21, the idle connections close when the client is garbage-collected. */
    private void close(Trust trust) {
        Pool pool = pools.remove(trust);
        if (pool != null && Runtime.version().feature() >= 21) {
            scheduler.offload(() -> {
                try {
                    HttpClient.class.getMethod("shutdown").invoke(pool.client);
                } catch (ReflectiveOperationException e) {
                    scheduler.warn("cannot close the connections to " + node, e);
                }
            });
        }
    }

    private static final class Pool {
        final HttpClient client;
        volatile long firstResponseAt = Millis.FOREVER;

        Pool(HttpClient client) {
            this.client = client;
        }
    }
}
