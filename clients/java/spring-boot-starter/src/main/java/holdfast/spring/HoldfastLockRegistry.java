package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.LockOptions;
import java.time.Duration;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * A Spring Integration registry of reentrant locks, which are renewed for as long as they are held. The threads of all
 * processes wait in one FIFO queue. The registry stores only the locks that are held, so it needs no expiry.
 */
public final class HoldfastLockRegistry implements LockRegistry<DistributedLock> {
    private final HoldfastClient client;
    private final String prefix;
    private final ThreadHolds holds;

    /** Creates a registry whose lock names in the cluster are the prefix followed by the key. */
    public HoldfastLockRegistry(HoldfastClient client, String prefix) {
        this(client, prefix, false);
    }

    /**
     * Creates a registry.
     *
     * @param prefix the prefix of the lock names in the cluster
     * @param releaseOnThreadExit whether to release the lock of a thread that ends without unlocking, unless it has
     *     called {@link HoldfastReentrantLock#grant}; this is unsafe if any work outlasts the thread that took its lock
     */
    public HoldfastLockRegistry(HoldfastClient client, String prefix, boolean releaseOnThreadExit) {
        this.client = client;
        this.prefix = prefix;
        this.holds = new ThreadHolds(releaseOnThreadExit);
    }

    /** Returns the lock for a key, which must be a string. All locks that are returned for a key are equivalent. */
    @Override
    public RegistryLock obtain(Object lockKey) {
        return new RegistryLock(lockKey);
    }

    /**
     * A lock of the registry. A {@code ttl} argument is how long the lock stays held after a crash. It does not limit
     * how long a running thread holds the lock.
     */
    public final class RegistryLock extends HoldfastReentrantLock implements DistributedLock {
        private RegistryLock(Object lockKey) {
            super(client, holds, prefix, lockKey);
        }

        @Override
        public void lock(Duration ttl) {
            lock(LockOptions.builder().ttl(ttl));
        }

        @Override
        public boolean tryLock(Duration waitTime, Duration ttl) throws InterruptedException {
            return tryLock(waitTime, LockOptions.builder().ttl(ttl));
        }
    }
}
