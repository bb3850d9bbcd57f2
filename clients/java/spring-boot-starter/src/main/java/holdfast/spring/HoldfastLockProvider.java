package holdfast.spring;

import static holdfast.spring.Reservations.DEFAULT_MAX;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender.LockCanNotBeExtendedException;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import org.jspecify.annotations.Nullable;

/**
 * A ShedLock provider. A job cannot be stopped, so its lock is renewed until the job ends, {@code lockAtMostFor} has
 * passed or the cluster ends the grant, even after an outage and after the client is closed. The {@link ShedLockMode}
 * determines how long the lock outlasts a host that no longer renews it.
 *
 * <p>A job is not interrupted when its lock may have been lost, so it should check its {@link #currentLock}.
 */
public final class HoldfastLockProvider implements LockProvider {
    private static final System.Logger LOGGER = System.getLogger(HoldfastLockProvider.class.getName());
    private static final ThreadLocal<@Nullable JobLock> INNERMOST = new ThreadLocal<>();

    /** A cluster's default minimum for a TTL and for a maximum hold. */
    private static final Duration DEFAULT_MIN = Duration.ofSeconds(1);

    private final HoldfastClient client;
    private final String prefix;
    private final boolean enforceLockAtMostFor;
    private final ShedLockMode mode;
    private final Warnings warnings = new Warnings(LOGGER);
    private final Reservations reservations = new Reservations();

    private record Grant(HoldfastLock lock, Instant atMostUntil, Timer expiry, Timer reservation) {
        Grant(HoldfastLock lock, Instant atMostUntil) {
            this(lock, atMostUntil, new Timer(), new Timer());
        }

        /** Releases the lock at {@code atMostUntil}, but not before the job has been notified of the loss. */
        void startExpiry() {
            if (atMostUntil.isBefore(Instant.MAX)) {
                expiry.set(until(atMostUntil), this::expire);
            }
        }

        private void expire() {
            if (lock.isHeld()) {
                expiry.set(lock.remaining().plusMillis(1), this::expire);
            } else {
                lock.releaseAsync();
            }
        }
    }

    /** Creates a provider that enforces {@code lockAtMostFor}, and uses the names of the locks unchanged. */
    public HoldfastLockProvider(HoldfastClient client) {
        this(client, "", true);
    }

    /** Creates a provider in the mode {@link ShedLockMode#RESERVE}. */
    public HoldfastLockProvider(HoldfastClient client, String prefix, boolean enforceLockAtMostFor) {
        this(client, prefix, enforceLockAtMostFor, ShedLockMode.RESERVE);
    }

    /**
     * Creates a provider.
     *
     * @param prefix the prefix of the lock names in the cluster
     * @param enforceLockAtMostFor if true, a lock is lost after {@code lockAtMostFor}, which cannot be extended; if
     *     false, a lock lasts as long as its job
     */
    public HoldfastLockProvider(HoldfastClient client, String prefix, boolean enforceLockAtMostFor, ShedLockMode mode) {
        this.client = client;
        this.prefix = prefix;
        this.enforceLockAtMostFor = enforceLockAtMostFor;
        this.mode = mode;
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
        return innermost.grant.lock;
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

    /**
     * Returns an empty result if the lock is taken, if the thread is interrupted, or if the grant has arrived after
     * {@code lockAtLeastFor}: another host may then have run the job in the meantime.
     *
     * @throws LockException if the cluster is unavailable or rejects the request, or does not confirm a reservation
     */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        try {
            Grant grant = tryAcquire(configuration).orElse(null);
            if (grant == null) {
                return Optional.empty();
            }
            boolean isReserved = false;
            try {
                isReserved = reserveIfOnTime(grant, configuration);
            } finally {
                if (!isReserved) {
                    grant.reservation.cancel();
                    grant.lock.releaseNow(); // The job does not run here, so another host may run it.
                }
            }
            if (!isReserved) {
                return Optional.empty();
            }
            grant.lock.onLost(HoldfastLockProvider::logLoss);
            grant.startExpiry();
            return Optional.of(enter(configuration, grant));
        } catch (HoldfastException e) {
            throw new LockException("Cannot acquire lock \"" + prefix + configuration.getName() + "\"", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        }
    }

    private static void logLoss(LockLostException loss) {
        String message = "A job is still running, but "
                + loss.diagnosis()
                        .map(diagnosis -> "lock \"%s\" (token %d) is no longer held: %s"
                                .formatted(loss.name(), loss.token(), diagnosis.detail()))
                        .orElse(loss.getMessage());
        if (loss.reason() == LockLostException.Reason.EXPIRED || loss.reason() == LockLostException.Reason.CLOSED) {
            message += ". Renewals continue, so other hosts stay excluded unless the cluster has expired the lock";
        }
        LOGGER.log(Level.WARNING, message);
    }

    private Optional<Grant> tryAcquire(LockConfiguration configuration) throws InterruptedException {
        String name = prefix + configuration.getName();
        LockOptions options = LockOptions.builder().renewUntilReleased().build();
        if (enforceLockAtMostFor) {
            Duration limit = configuration.getLockAtMostFor();
            try {
                return client.tryAcquire(
                                name,
                                options.toBuilder().maxHold(maxHoldFor(limit)).build())
                        .map(lock -> new Grant(lock, configuration.getLockAtMostUntil()));
            } catch (RejectedException e) {
                if (!e.field().equals(Optional.of("maxHoldMs"))) {
                    throw e;
                }
                warnings.log("The cluster rejects lockAtMostFor = " + limit + ", so lock \"" + name
                        + "\" lasts as long as its job. " + e.getMessage());
            }
        }
        return client.tryAcquire(name, options).map(lock -> new Grant(lock, Instant.MAX));
    }

    /**
     * A lock is lost after 90% of its maximum hold, but ShedLock promises a job all of {@code lockAtMostFor}. The
     * grant's timer keeps the longer limit from delaying the next run.
     */
    private static Duration maxHoldFor(Duration lockAtMostFor) {
        if (lockAtMostFor.compareTo(DEFAULT_MAX) > 0) {
            return lockAtMostFor.plus(lockAtMostFor.dividedBy(9));
        }
        long millis = lockAtMostFor.toMillis() * 10 / 9;
        return Duration.ofMillis(Math.max(DEFAULT_MIN.toMillis(), Math.min(millis, DEFAULT_MAX.toMillis())));
    }

    private boolean reserveIfOnTime(Grant grant, LockConfiguration configuration) throws InterruptedException {
        Duration atLeast = configuration.getLockAtLeastFor();
        Duration rest = Duration.between(ClockProvider.now(), configuration.getLockAtLeastUntil());
        Duration delay = atLeast.minus(rest);
        // Without the second limit, a job whose lockAtLeastFor is shorter than a request would never run.
        if (!atLeast.isZero() && rest.isNegative() && delay.compareTo(DEFAULT_MIN) > 0) {
            LOGGER.log(
                    Level.WARNING,
                    "Skipping a job, because lock \"" + grant.lock.name() + "\" was granted after " + delay
                            + ", which exceeds lockAtLeastFor");
            return false;
        }
        reserve(grant, configuration);
        return true;
    }

    private void reserve(Grant grant, LockConfiguration configuration) throws InterruptedException {
        switch (mode) {
            case RENEW -> reserveAtLeast(grant.lock, configuration);
            case RESERVE -> reserveAtMost(grant, configuration);
        }
    }

    private void reserveAtLeast(HoldfastLock lock, LockConfiguration configuration) throws InterruptedException {
        Duration wanted = until(configuration.getLockAtLeastUntil());
        Duration reserved = wanted.isZero() ? wanted : reservations.reserveUpToLimit(lock, wanted);
        if (!reserved.equals(wanted)) {
            warnings.log("lockAtLeastFor = " + configuration.getLockAtLeastFor()
                    + " exceeds the cluster's ttlMillisMax, so lock \"" + lock.name() + "\" is kept only for "
                    + reserved.truncatedTo(ChronoUnit.SECONDS));
        }
    }

    private void reserveAtMost(Grant grant, LockConfiguration configuration) throws InterruptedException {
        Duration wanted = until(configuration.getLockAtMostUntil());
        Duration reserved = reservations.reserveUpToLimit(grant.lock, wanted);
        if (!reserved.equals(wanted)) {
            // Fails before the job if the cluster would not keep the lock for lockAtLeastFor.
            grant.lock.reserve(until(configuration.getLockAtLeastUntil()));
            warnings.log("lockAtMostFor = " + configuration.getLockAtMostFor()
                    + " exceeds the cluster's ttlMillisMax, so lock \"" + grant.lock.name() + "\" is reserved for "
                    + reserved.truncatedTo(ChronoUnit.SECONDS) + " at a time");
            renewReservationLater(grant, configuration.getLockAtMostUntil(), reserved);
        }
    }

    /** Keeps at least nine tenths of the limit reserved, until the reservation reaches its end or the job ends. */
    private static void renewReservationLater(Grant grant, Instant end, Duration limit) {
        grant.reservation.setBlocking(DEFAULT_MIN.plus(limit).dividedBy(11), () -> {
            Duration rest = until(end);
            boolean isLast = rest.compareTo(limit) <= 0;
            try {
                grant.lock.reserve(isLast ? rest : limit);
                if (isLast) {
                    return;
                }
            } catch (HoldfastException | InterruptedException e) {
                // The client still renews the lock, and has reported any loss.
            }
            if (!rest.isZero()) {
                renewReservationLater(grant, end, limit);
            }
        });
    }

    /** Returns zero for a time that has passed. ShedLock's clock has whole milliseconds, unlike a caller's time. */
    private static Duration until(Instant time) {
        Duration rest = Duration.between(ClockProvider.now(), time.truncatedTo(ChronoUnit.MILLIS));
        return rest.isNegative() ? Duration.ZERO : rest;
    }

    private JobLock enter(LockConfiguration configuration, Grant grant) {
        var entered = new JobLock(configuration, grant, innermost());
        INNERMOST.set(entered);
        return entered;
    }

    /** Unlike an {@code AbstractSimpleLock}, this lock can still be released after an extension has failed. */
    private final class JobLock implements SimpleLock {
        final LockConfiguration configuration;
        final Grant grant;
        final @Nullable JobLock enclosing;
        volatile boolean isOver;

        JobLock(LockConfiguration configuration, Grant grant, @Nullable JobLock enclosing) {
            this.configuration = configuration;
            this.grant = grant;
            this.enclosing = enclosing;
        }

        @Override
        public void unlock() {
            requireCurrent();
            isOver = true;
            innermost();
            grant.expiry.cancel();
            grant.reservation.cancel();
            switch (mode) {
                case RENEW -> grant.lock.close();
                case RESERVE -> grant.lock.releaseAfter(until(configuration.getLockAtLeastUntil()));
            }
        }

        /** Returns an empty result if the lock may have been lost. The job may continue, so renewals do too. */
        @Override
        public Optional<SimpleLock> extend(Duration lockAtMostFor, Duration lockAtLeastFor) {
            requireCurrent();
            var extended =
                    new LockConfiguration(ClockProvider.now(), configuration.getName(), lockAtMostFor, lockAtLeastFor);
            try {
                grant.lock.check();
                if (extended.getLockAtMostUntil().isAfter(grant.atMostUntil)) {
                    throw new UnsupportedOperationException("Holdfast cannot extend lockAtMostFor. Set"
                            + " holdfast.shedlock.enforce-lock-at-most-for to false, so that a lock lasts as long as"
                            + " its job.");
                }
                reserve(grant, extended);
            } catch (LockLostException e) {
                return Optional.empty();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LockCanNotBeExtendedException();
            }
            isOver = true;
            return Optional.of(enter(extended, grant));
        }

        private void requireCurrent() {
            if (isOver) {
                throw new IllegalStateException(grant.lock + " was already unlocked or extended");
            }
        }
    }
}
