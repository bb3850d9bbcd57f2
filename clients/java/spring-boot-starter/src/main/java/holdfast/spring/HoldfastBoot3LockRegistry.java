package holdfast.spring;

import holdfast.HoldfastClient;
import org.springframework.integration.support.locks.LockRegistry;

/** The equivalent of {@link HoldfastLockRegistry} for Spring Boot 3.5, which has Spring Integration 6. */
@SuppressWarnings({"rawtypes", "unchecked"}) // In Spring Integration 6, the interface has no type parameter.
public final class HoldfastBoot3LockRegistry implements LockRegistry {
    private final HoldfastClient client;
    private final String prefix;
    private final ThreadHolds holds;

    /** Creates a registry whose lock names in the cluster are the prefix followed by the key. */
    public HoldfastBoot3LockRegistry(HoldfastClient client, String prefix) {
        this(client, prefix, false);
    }

    /**
     * Creates a registry.
     *
     * @param prefix the prefix of the lock names in the cluster
     * @param releaseOnThreadExit whether to release the lock of a thread that ends without unlocking, unless it has
     *     called {@link HoldfastReentrantLock#grant}; this is unsafe if any work outlasts the thread that took its lock
     */
    public HoldfastBoot3LockRegistry(HoldfastClient client, String prefix, boolean releaseOnThreadExit) {
        this.client = client;
        this.prefix = prefix;
        this.holds = new ThreadHolds(releaseOnThreadExit);
    }

    /** Returns the lock for a key, which must be a string. All locks that are returned for a key are equivalent. */
    @Override
    public HoldfastReentrantLock obtain(Object lockKey) {
        return new HoldfastReentrantLock(client, holds, prefix, lockKey);
    }
}
