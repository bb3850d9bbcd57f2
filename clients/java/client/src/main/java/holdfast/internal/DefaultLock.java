package holdfast.internal;

import holdfast.ClosedException;
import holdfast.Diagnosis;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockLostException.Reason;
import holdfast.Notice;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The application's view of a granted session. Each block that reenters it has its own. It is thread-safe. */
final class DefaultLock implements HoldfastLock {
    final Session session;
    /** Whether this handle belongs to a block that has reentered the lock. */
    final boolean isInner;

    private final Scheduler scheduler;
    private final Lease lease;
    private final long token;
    private final long progress;
    private final AtomicReference<@Nullable Diagnosis> diagnosis;
    private final Reentries reentries;
    /** Only the thread of the block uses this field. */
    private boolean isEntered;
    /** Whether the lock was released through this handle. The release may be deferred. */
    private volatile boolean isClosed;

    DefaultLock(Session session, long token) {
        this(session, token, null);
    }

    private DefaultLock(Session session, long token, @Nullable DefaultLock outer) {
        this.session = session;
        this.token = token;
        isInner = outer != null;
        diagnosis = outer == null ? new AtomicReference<>() : outer.diagnosis;
        reentries = outer == null ? new Reentries() : outer.reentries;
        scheduler = session.cluster.scheduler;
        lease = session.lease;
        progress = session.claim.options().progress().map(Millis::of).orElse(0L);
    }

    @Override
    public String name() {
        markUsed();
        return session.claim.name();
    }

    @Override
    public long token() {
        markUsed();
        return token;
    }

    @Override
    public boolean isHeld() {
        markUsed();
        return lease.isValid();
    }

    @Override
    public void check() {
        markUsed();
        Reason reason = lease.stopReason();
        if (reason != null) {
            throw lossFor(reason);
        }
    }

    /** Returns null if the lock is held or was released in time. */
    @Nullable
    LockLostException loss() {
        Reason reason = lease.stopReason();
        return reason == null || reason == Reason.RELEASED ? null : lossFor(reason);
    }

    private LockLostException lossFor(Reason reason) {
        return new LockLostException(name(), token, reason, diagnose(reason));
    }

    /** The first call after a loss determines the diagnosis, and queues its report. */
    @Nullable
    Diagnosis diagnose(Reason reason) {
        if (reason != Reason.RELEASED && reason != Reason.CLOSED && diagnosis.get() == null) {
            Diagnosis found = session.lossFacts(reason).diagnose();
            if (diagnosis.compareAndSet(null, found)) {
                var loss = new LossReports.Loss(session.claim.name(), token, found, scheduler.now());
                scheduler.execute(() -> session.cluster.lossReports.add(loss));
            }
        }
        return diagnosis.get();
    }

    @Override
    public Duration remaining() {
        return isHeld() ? Duration.ofMillis(Math.max(0, lease.deadline() - scheduler.now())) : Duration.ZERO;
    }

    @Override
    public void beat() {
        markUsed();
        if (progress > 0 && lease.beat(progress)) {
            scheduler.execute(session::reschedule);
        }
    }

    @Override
    public void onLost(Consumer<? super LockLostException> listener) {
        markUsed();
        Objects.requireNonNull(listener, "listener");
        lease.onLoss(reason -> listener.accept(lossFor(reason)));
    }

    @Override
    public void onNotice(Consumer<? super Notice> listener) {
        markUsed();
        Objects.requireNonNull(listener, "listener");
        lease.onNotice(notice -> scheduler.deliver(() -> listener.accept(notice)));
    }

    @Override
    public Optional<Notice> notice() {
        markUsed();
        return Optional.ofNullable(lease.notice());
    }

    @Override
    public void reserve(Duration duration) throws InterruptedException {
        try {
            reservation(duration).run();
        } catch (ClosedException e) {
            lease.stop(Reason.CLOSED);
        }
        check();
    }

    Operation<Boolean> reservation(Duration duration) {
        markUsed();
        long until = endOfHold("reserve", duration);
        long timeout = Math.max(session.claim.ttl(), Acquisition.REQUEST_TIMEOUT);
        return new Operation<>(session.cluster, timeout, () -> session.reserve(until));
    }

    /** Completes the run key. The operation fails unless the cluster confirms that. */
    Operation<Boolean> completion() {
        long timeout = KeyedRun.COMPLETION_TIMEOUT;
        return new Operation<>(session.cluster, timeout, () -> session.complete(scheduler.now() + timeout))
                .outlastingClose();
    }

    @Override
    public void close() {
        release(false);
        awaitRelease();
    }

    @Override
    public void releaseNow() {
        release(true);
        awaitRelease();
    }

    @Override
    public void releaseAfter(Duration hold) {
        releaseAt(endOfHold("releaseAfter", hold));
        awaitRelease();
    }

    @Override
    public CompletableFuture<Void> releaseAsync() {
        release(false);
        if (!session.isReleased()) {
            return CompletableFuture.completedFuture(null);
        }
        return new Operation<>(session.cluster, Release.TIMEOUT, session.ended::copy)
                .outlastingClose()
                .start()
                .thenAccept(done -> {});
    }

    /** Avoids a volatile write, because several threads may check the lock before every step. */
    private void markUsed() {
        if (session.isUnused) {
            session.isUnused = false;
        }
    }

    private long endOfHold(String method, Duration duration) {
        long hold = Millis.of(duration);
        long end = scheduler.now() + hold;
        if (hold > 0) {
            session.cluster.optionWarnings.checkMinimumHold(session.claim, method, end - session.grantedAt);
        }
        return end;
    }

    /** Ends the lease now, and releases the lock in the background, unless another block is running. */
    void release(boolean isImmediate) {
        releaseAt(isImmediate ? 0 : Session.AFTER_HOLD);
    }

    private void releaseAt(long time) {
        isClosed = true;
        if (reentries.release(!isInner, time)) {
            session.release(reentries.releaseAt());
        }
    }

    /** Returns the handle for an inner block, whose thread must call {@link #endBlock}. */
    DefaultLock reenter() {
        var inner = new DefaultLock(session, token, this);
        if (isClosed || !reentries.enter()) {
            throw lossFor(Reason.RELEASED);
        }
        inner.isEntered = true;
        return inner;
    }

    /** Releases the lock, unless another block is running. It is idempotent, and needs no memory. */
    void endBlock() {
        if (isEntered) {
            isEntered = false;
            reentries.exit();
        }
        release(false);
    }

    /** Returns at once if the release is deferred. */
    void awaitRelease() {
        if (!session.isReleased()) {
            return;
        }
        try {
            new Waiter<>(session.ended).getUninterruptibly(Release.TIMEOUT + Operation.GRACE);
        } catch (ExecutionException | TimeoutException e) {
            warnUnreleased(e);
        }
    }

    void warnUnreleased(Throwable error) {
        String cause = Objects.requireNonNullElse(Futures.unwrap(error).getMessage(), "the release has timed out");
        scheduler.warn(this + " may stay taken until it expires: " + cause);
    }

    @Override
    public String toString() {
        return "lock \"" + session.claim.name() + "\" (token " + token + ")";
    }
}
