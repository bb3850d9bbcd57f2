package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender.LockCanNotBeExtendedException;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.jspecify.annotations.Nullable;

/**
 * A ShedLock provider whose locks are renewed while the job runs. If the host crashes, its lock is freed after the
 * client's TTL, but never before {@code lockAtLeastFor} has passed. Both of ShedLock's durations count from the grant.
 *
 * <p>As with other providers, a job that loses its lock is not interrupted. It can use {@link #currentLock}.
 */
public final class HoldfastLockProvider implements LockProvider {
    private static final System.Logger LOGGER = System.getLogger(HoldfastLockProvider.class.getName());
    private static final ThreadLocal<@Nullable JobLock> INNERMOST = new ThreadLocal<>();
    private static final int MAX_REMEMBERED_WARNINGS = 1_000;

    // A cluster's default limits for a TTL and for a maximum hold.
    private static final Duration DEFAULT_MIN = Duration.ofSeconds(1);
    private static final Duration DEFAULT_MAX = Duration.ofDays(1);

    private final HoldfastClient client;
    private final String prefix;
    private final boolean enforceLockAtMostFor;
    private final Set<String> warnings = ConcurrentHashMap.newKeySet();

    /** Creates a provider that enforces {@code lockAtMostFor}, and uses the names of the locks unchanged. */
    public HoldfastLockProvider(HoldfastClient client) {
        this(client, "", true);
    }

    /**
     * Creates a provider.
     *
     * @param prefix the prefix of the lock names in the cluster
     * @param enforceLockAtMostFor if true, {@code lockAtMostFor} is the {@linkplain LockOptions.Builder#maxHold maximum
     *     hold}, which cannot be extended; if false, a lock lasts as long as its job
     */
    public HoldfastLockProvider(HoldfastClient client, String prefix, boolean enforceLockAtMostFor) {
        this.client = client;
        this.prefix = prefix;
        this.enforceLockAtMostFor = enforceLockAtMostFor;
    }

    /**
     * Returns the lock of the job that runs on this thread, for its fencing token and to learn of a loss. ShedLock
     * releases the lock, so the job must not close it.
     *
     * @throws IllegalStateException if this thread does not run a job under a lock of this class
     */
    public static HoldfastLock currentLock() {
        JobLock innermost = innermost();
        if (innermost == null) {
            throw new IllegalStateException("this thread does not run a job under a ShedLock lock from Holdfast");
        }
        return innermost.lock;
    }

    /** Skips locks that were released, because another thread may have done that. */
    private static @Nullable JobLock innermost() {
        JobLock innermost = INNERMOST.get();
        while (innermost != null && innermost.isOver) {
            innermost = innermost.enclosing;
        }
        if (innermost == null) {
            INNERMOST.remove();
        } else {
            INNERMOST.set(innermost);
        }
        return innermost;
    }

    /** Returns an empty result if the lock is taken or the thread is interrupted. An outage is an exception. */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        try {
            HoldfastLock lock = tryAcquire(configuration).orElse(null);
            if (lock == null) {
                return Optional.empty();
            }
            try {
                reserve(lock, configuration.getLockAtLeastFor());
            } catch (InterruptedException | RuntimeException e) {
                lock.releaseNow(); // The job does not run here, so another host may run it.
                throw e;
            }
            lock.onLost(loss -> LOGGER.log(Level.WARNING, "A job is still running, but " + loss.getMessage()));
            return Optional.of(enter(configuration, lock));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    private Optional<HoldfastLock> tryAcquire(LockConfiguration configuration) throws InterruptedException {
        String name = prefix + configuration.getName();
        if (enforceLockAtMostFor) {
            Duration limit = configuration.getLockAtMostFor();
            try {
                return client.tryAcquire(
                        name,
                        LockOptions.builder()
                                .maxHold(limit.compareTo(DEFAULT_MIN) < 0 ? DEFAULT_MIN : limit)
                                .build());
            } catch (RejectedException e) {
                if (!e.field().equals(Optional.of("maxHoldMs"))) {
                    throw e;
                }
                warnOnce("The cluster rejects lockAtMostFor = " + limit + ", so lock \"" + name
                        + "\" lasts as long as its job. " + e.getMessage());
            }
        }
        return client.tryAcquire(name);
    }

    /** The cluster's limit is unknown, so after a rejection this method tries the default limit, and then halves it. */
    private void reserve(HoldfastLock lock, Duration wanted) throws InterruptedException {
        Duration duration = wanted;
        while (duration.compareTo(Duration.ZERO) > 0) {
            try {
                lock.reserve(duration);
                break;
            } catch (RejectedException e) {
                if (!e.field().equals(Optional.of("ttlMs"))) {
                    throw e;
                }
                duration = duration.compareTo(DEFAULT_MAX) > 0 ? DEFAULT_MAX : duration.dividedBy(2);
            }
        }
        if (!duration.equals(wanted)) {
            warnOnce("lockAtLeastFor = " + wanted + " exceeds the cluster's ttlMillisMax, so lock \"" + lock.name()
                    + "\" is kept only for " + duration);
        }
    }

    private void warnOnce(String message) {
        if (warnings.size() >= MAX_REMEMBERED_WARNINGS) {
            warnings.clear();
        }
        if (warnings.add(message)) {
            LOGGER.log(Level.WARNING, message);
        }
    }

    private JobLock enter(LockConfiguration configuration, HoldfastLock lock) {
        var entered = new JobLock(configuration, lock, innermost());
        INNERMOST.set(entered);
        return entered;
    }

    private final class JobLock extends AbstractSimpleLock {
        final HoldfastLock lock;
        final @Nullable JobLock enclosing;
        volatile boolean isOver;

        JobLock(LockConfiguration configuration, HoldfastLock lock, @Nullable JobLock enclosing) {
            super(configuration);
            this.lock = lock;
            this.enclosing = enclosing;
        }

        @Override
        protected void doUnlock() {
            isOver = true;
            innermost();
            lock.close();
        }

        /** A failure is an exception, because after an empty result ShedLock could no longer release the lock. */
        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration extended) {
            if (enforceLockAtMostFor) {
                throw new UnsupportedOperationException(
                        "Holdfast cannot extend lockAtMostFor. Set"
                                + " holdfast.shedlock.enforce-lock-at-most-for to false, so that a lock lasts as long as its job.");
            }
            try {
                lock.check();
                reserve(lock, extended.getLockAtLeastFor());
            } catch (LockLostException e) {
                throw new LockCanNotBeExtendedException();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LockCanNotBeExtendedException();
            }
            isOver = true;
            return Optional.of(enter(extended, lock));
        }
    }
}
