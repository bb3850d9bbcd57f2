package holdfast.spring;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code holdfast.*} properties. The URLs are not called {@code nodes}, because Spring would bind that name to
 * {@code HOLDFAST_NODES}, which lists the RPC addresses for the command line. The properties are public API, but
 * this class is not.
 *
 * @param urls Base URLs of the nodes, such as http://127.0.0.1:8081. Defaults to the variable HOLDFAST_HTTP.
 * @param ttl How long a lock stays held after its holder crashes.
 * @param label Display name of this holder. Defaults to the user, host and process ID.
 * @param key Access key or identity token. Defaults to the variable HOLDFAST_KEY, unless the key file is set here.
 * @param keyFile File with the access key or identity token. It is read again, so the key can be rotated.
 * @param caFile PEM file with the CAs to trust or the cluster's certificate, or "default" for the JVM's trust store.
 * @param streaming Whether requests share one WebSocket where possible. If false, the client uses only HTTP requests.
 * @param spare Whether the client keeps a second WebSocket for failover. Disable it if a proxy limits connections.
 * @param nodesOrdered Whether the client tries the URLs in the given order, instead of a random one.
 * @param shedlock Settings of the ShedLock provider.
 * @param integration Settings of the Spring Integration lock registry.
 */
@ConfigurationProperties("holdfast")
public record HoldfastProperties(
        @DefaultValue List<String> urls,
        @DefaultValue("15s") Duration ttl,
        @Nullable String label,
        @Nullable String key,
        @Nullable String keyFile,
        @Nullable String caFile,
        @DefaultValue("true") boolean streaming,
        @DefaultValue("true") boolean spare,
        @DefaultValue("false") boolean nodesOrdered,
        @DefaultValue Shedlock shedlock,
        @DefaultValue Integration integration) {

    /** Rejects a TTL that was probably meant as seconds, because Spring reads a plain number as milliseconds. */
    public HoldfastProperties {
        if (ttl.compareTo(Duration.ofSeconds(1)) < 0) {
            throw new IllegalArgumentException(
                    "holdfast.ttl must be at least 1 second; write it with a unit, as in 15s");
        }
    }

    /** Omits the key. */
    @Override
    public String toString() {
        return "HoldfastProperties[urls=" + urls + ", ttl=" + ttl + "]";
    }

    /**
     * Settings of the ShedLock provider.
     *
     * @param prefix Prefix of the lock names in the cluster, such as billing/.
     * @param enforceLockAtMostFor Whether lockAtMostFor ends the lock of a job that is still running. If false, the
     *     lock lasts as long as the job.
     * @param mode How long a crashed or partitioned host keeps its lock: until lockAtMostFor as with ShedLock's own
     *     providers (reserve), or for the TTL (renew).
     */
    public record Shedlock(
            @DefaultValue("") String prefix,
            @DefaultValue("true") boolean enforceLockAtMostFor,
            @DefaultValue("reserve") ShedLockMode mode) {}

    /**
     * Settings of the Spring Integration lock registry.
     *
     * @param prefix Prefix of the lock names in the cluster, such as billing/.
     * @param releaseOnThreadExit Whether to release the lock of a thread that ends without unlocking. This is unsafe if
     *     any work outlasts that thread, as with a lock that is taken at startup.
     */
    public record Integration(
            @DefaultValue("") String prefix,
            @DefaultValue("false") boolean releaseOnThreadExit) {}
}
