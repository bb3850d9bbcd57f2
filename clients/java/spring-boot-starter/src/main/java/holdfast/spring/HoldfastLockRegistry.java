package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import org.jspecify.annotations.Nullable;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * A Spring Integration registry of reentrant locks, which are renewed for as long as they are held. The threads of all
 * processes wait in one FIFO queue. The registry stores only the locks that are held, so it needs no expiry.
 */
public final class HoldfastLockRegistry implements LockRegistry<DistributedLock> {
    private final HoldfastClient client;
    private final String prefix;

    @SuppressWarnings("ThreadLocalUsage") // Each registry has its own locks, and removes a thread's last entry.
    private final ThreadLocal<@Nullable Map<String, Hold>> holds = new ThreadLocal<>();

    private static final class Hold {
        final HoldfastLock grant;
        int count = 1;
        /** Whether {@code tryLock} has reported the loss. */
        boolean isReported;

        Hold(HoldfastLock grant) {
            this.grant = grant;
        }

        /** The leader initiator never unlocks a lost lock, and expects to acquire it again. */
        boolean isReplaceable() {
            return isReported && count == 1;
        }
    }

    /** Creates a registry whose lock names in the cluster are the prefix followed by the key. */
    public HoldfastLockRegistry(HoldfastClient client, String prefix) {
        this.client = client;
        this.prefix = prefix;
    }

    /** Returns the lock for a key, which must be a string. All locks that are returned for a key are equivalent. */
    @Override
    public RegistryLock obtain(Object lockKey) {
        if (!(lockKey instanceof String key)) {
            throw new IllegalArgumentException("a lock key must be a String, but is a "
                    + lockKey.getClass().getName());
        }
        return new RegistryLock(prefix + key);
    }

    private Map<String, Hold> holdsOfThread() {
        Map<String, Hold> own = holds.get();
        return own == null ? new HashMap<>() : own;
    }

    /**
     * A reentrant lock of the registry. If the cluster is unavailable or rejects a request, its methods throw a {@link
     * HoldfastException}. A {@code ttl} argument is how long the lock stays held after a crash.
     *
     * <p>After a loss, the holder's next {@code tryLock} returns false, which is how {@code
     * LockRegistryLeaderInitiator} learns of it. A nested {@code lock} and the last {@code unlock} throw {@link
     * LockLostException}. Keep the initiator's heartbeat below a tenth of the TTL, so that it steps down in time.
     */
    public final class RegistryLock implements DistributedLock {
        private final String name;

        private RegistryLock(String name) {
            this.name = name;
        }

        /**
         * Returns this thread's grant, for its fencing token and to learn of a loss. The caller may pass it to other
         * threads, but must not close it.
         *
         * @throws IllegalMonitorStateException if this thread has not acquired the lock
         */
        public HoldfastLock grant() {
            return requireHold().grant;
        }

        @Override
        public void lock() {
            lock(LockOptions.builder());
        }

        @Override
        public void lock(Duration ttl) {
            lock(LockOptions.builder().ttl(ttl));
        }

        private void lock(LockOptions.Builder options) {
            if (!reenter()) {
                enter(join(client.acquireAsync(name, withHolding(options))));
            }
        }

        @Override
        public void lockInterruptibly() throws InterruptedException {
            checkInterrupt();
            if (!reenter()) {
                enter(client.acquire(name, withHolding(LockOptions.builder())));
            }
        }

        @Override
        public boolean tryLock() {
            return !reportLoss() && (reenter() || enter(join(client.tryAcquireAsync(name, LockOptions.defaults()))));
        }

        @Override
        public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
            return tryLock(Duration.ofNanos(unit.toNanos(time)), LockOptions.builder());
        }

        @Override
        public boolean tryLock(Duration waitTime, Duration ttl) throws InterruptedException {
            return tryLock(waitTime, LockOptions.builder().ttl(ttl));
        }

        private boolean tryLock(Duration waitTime, LockOptions.Builder options) throws InterruptedException {
            checkInterrupt();
            options.maxWait(waitTime.isNegative() ? Duration.ZERO : waitTime);
            return !reportLoss() && (reenter() || enter(client.tryAcquire(name, withHolding(options))));
        }

        @Override
        public void unlock() {
            Hold hold = requireHold();
            if (--hold.count > 0) {
                return;
            }
            try {
                hold.grant.check();
            } finally {
                exit(hold);
            }
        }

        /** Throws {@link UnsupportedOperationException}. */
        @Override
        public Condition newCondition() {
            throw new UnsupportedOperationException("a distributed lock has no conditions");
        }

        /** The grant is not released yet, because the caller's work has not stopped. */
        private boolean reportLoss() {
            Hold hold = holdsOfThread().get(name);
            if (hold == null || hold.isReplaceable() || hold.grant.isHeld()) {
                return false;
            }
            hold.isReported = true;
            return true;
        }

        /** Returns false if the thread has to acquire the lock from the cluster. */
        private boolean reenter() {
            Hold hold = holdsOfThread().get(name);
            if (hold == null) {
                return false;
            }
            if (hold.isReplaceable()) {
                exit(hold);
                return false;
            }
            hold.grant.check();
            hold.count++;
            return true;
        }

        private boolean enter(Optional<HoldfastLock> grant) {
            grant.ifPresent(this::enter);
            return grant.isPresent();
        }

        private void enter(HoldfastLock grant) {
            Map<String, Hold> own = holdsOfThread();
            own.put(name, new Hold(grant));
            holds.set(own);
        }

        private void exit(Hold hold) {
            Map<String, Hold> own = holdsOfThread();
            own.remove(name);
            if (own.isEmpty()) {
                holds.remove();
            }
            if (hold.grant.isHeld()) {
                hold.grant.close();
            } else {
                hold.grant.releaseAsync(); // The cluster may be unreachable, and the caller must learn of the loss now.
            }
        }

        private Hold requireHold() {
            Hold hold = holdsOfThread().get(name);
            if (hold == null) {
                throw new IllegalMonitorStateException("this thread does not hold lock \"" + name + "\"");
            }
            return hold;
        }

        private LockOptions withHolding(LockOptions.Builder options) {
            return options.holding(holdsOfThread().values().stream()
                            .map(hold -> hold.grant)
                            .toList())
                    .build();
        }

        @Override
        public String toString() {
            return "lock \"" + name + "\"";
        }
    }

    private static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    /** Waits without reacting to an interrupt, as {@code Lock} specifies, and so keeps the place in the queue. */
    private static <T> T join(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof HoldfastException cause) {
                cause.fillInStackTrace();
                throw cause;
            }
            throw e;
        }
    }
}
