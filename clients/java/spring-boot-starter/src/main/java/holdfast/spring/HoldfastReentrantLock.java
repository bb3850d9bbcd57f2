package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.spring.ThreadHolds.Hold;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;

/**
 * A reentrant lock of a Spring Integration registry. If the cluster rejects a request, its methods throw a {@link
 * HoldfastException}. During an outage, {@code tryLock} does so too, but {@code lock} and {@code lockInterruptibly}
 * wait until the cluster is available.
 *
 * <p>The lock is renewed until it is unlocked, even after an outage and after the client is closed.
 *
 * <p>After a loss, the holder's next {@code tryLock} returns false, which is how {@code LockRegistryLeaderInitiator}
 * learns of it. A nested {@code lock} and the last {@code unlock} throw {@link LockLostException}. Keep the initiator's
 * heartbeat below a tenth of the TTL, so that it steps down in time.
 *
 * <p>If a thread ends without unlocking, the registry logs a warning. The lock stays held, unless the registry was
 * configured to release it.
 */
public class HoldfastReentrantLock implements Lock {
    private static final Warnings REJECTIONS = new Warnings(System.getLogger(HoldfastReentrantLock.class.getName()));

    private final HoldfastClient client;
    private final ThreadHolds holds;
    private final String name;

    HoldfastReentrantLock(HoldfastClient client, ThreadHolds holds, String prefix, Object lockKey) {
        if (!(lockKey instanceof String key)) {
            throw new IllegalArgumentException("a lock key must be a String, but is a "
                    + lockKey.getClass().getName());
        }
        this.client = client;
        this.holds = holds;
        this.name = prefix + key;
    }

    /**
     * Returns this thread's grant, for its fencing token and to learn of a loss. The caller may pass it to other
     * threads, but must not close it. After this call, the end of this thread never releases the lock.
     *
     * @throws IllegalMonitorStateException if this thread has not acquired the lock
     */
    public HoldfastLock grant() {
        return requireHold().expose();
    }

    @Override
    public void lock() {
        lock(LockOptions.builder());
    }

    final void lock(LockOptions.Builder options) {
        if (!reenter()) {
            holds.add(join(client.acquireAsync(name, optionsFrom(options)), Optional::of));
        }
    }

    @Override
    public void lockInterruptibly() throws InterruptedException {
        checkInterrupt();
        if (!reenter()) {
            holds.add(client.acquire(name, optionsFrom(LockOptions.builder())));
        }
    }

    @Override
    public boolean tryLock() {
        return !reportLoss()
                && (reenter()
                        || enter(join(
                                client.tryAcquireAsync(name, optionsFrom(LockOptions.builder())), grant -> grant)));
    }

    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        return tryLock(Duration.ofNanos(unit.toNanos(time)), LockOptions.builder());
    }

    final boolean tryLock(Duration waitTime, LockOptions.Builder options) throws InterruptedException {
        checkInterrupt();
        options.maxWait(waitTime.isNegative() ? Duration.ZERO : waitTime);
        try {
            return !reportLoss() && (reenter() || enter(client.tryAcquire(name, optionsFrom(options))));
        } catch (RejectedException e) {
            // The leader initiator calls this method in a loop, and logs its failures only at the debug level.
            REJECTIONS.log("Cannot acquire " + this + ": " + e.getMessage());
            throw e;
        }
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
        Hold hold = holds.get(name);
        if (hold == null || hold.isReplaceable() || hold.grant.isHeld()) {
            return false;
        }
        hold.onLossReported();
        return true;
    }

    /** Returns false if the thread has to acquire the lock from the cluster. */
    private boolean reenter() {
        Hold hold = holds.get(name);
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
        grant.ifPresent(holds::add);
        return grant.isPresent();
    }

    private void exit(Hold hold) {
        holds.remove(hold);
        if (hold.grant.isHeld()) {
            hold.grant.close();
        } else {
            hold.grant.releaseAsync(); // The cluster may be unreachable, and the caller must learn of the loss now.
        }
    }

    private Hold requireHold() {
        Hold hold = holds.get(name);
        if (hold == null) {
            throw new IllegalMonitorStateException("this thread does not hold lock \"" + name + "\"");
        }
        return hold;
    }

    private LockOptions optionsFrom(LockOptions.Builder options) {
        return options.renewUntilReleased().holding(holds.grants()).build();
    }

    @Override
    public String toString() {
        return "lock \"" + name + "\"";
    }

    private static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    /**
     * Waits without reacting to an interrupt, as {@code Lock} specifies, and so keeps the place in the queue. Unlike other
     * futures, those of an acquire run no tasks of a {@code ForkJoinPool} while they wait.
     */
    private static <T> T join(CompletableFuture<T> future, Function<T, Optional<HoldfastLock>> grantOf) {
        try {
            return future.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof HoldfastException cause) {
                cause.fillInStackTrace();
                throw cause;
            }
            throw e;
        } catch (RuntimeException | Error e) {
            future.cancel(false);
            future.thenAccept(late -> grantOf.apply(late).ifPresent(HoldfastLock::releaseAsync));
            throw e;
        }
    }
}
