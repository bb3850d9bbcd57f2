package holdfast.internal;

import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockLostException.Reason;
import holdfast.Notice;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The application's view of a granted session. It is thread-safe. */
final class DefaultLock implements HoldfastLock {
    final Session session;

    private final Scheduler scheduler;
    private final Lease lease;
    private final long token;
    private final long keepUntil;
    private final long progress;

    DefaultLock(Scheduler scheduler, Acquisition.Grant grant) {
        this.scheduler = scheduler;
        session = grant.session();
        lease = session.lease;
        token = grant.token();
        keepUntil = grant.grantedAt() + session.claim.atLeast();
        progress = session.claim.options().progress().map(Millis::of).orElse(0L);
    }

    @Override
    public String name() {
        return session.claim.name();
    }

    @Override
    public long token() {
        return token;
    }

    @Override
    public boolean isHeld() {
        return lease.isValid();
    }

    @Override
    public void check() {
        Reason reason = lease.stopReason();
        if (reason != null) {
            throw new LockLostException(name(), token, reason);
        }
    }

    /** Returns null if the lock is held or was released in time. */
    @Nullable
    LockLostException loss() {
        Reason reason = lease.stopReason();
        return reason == null || reason == Reason.RELEASED ? null : new LockLostException(name(), token, reason);
    }

    @Override
    public Duration remaining() {
        return isHeld() ? Duration.ofMillis(Math.max(0, lease.deadline() - scheduler.now())) : Duration.ZERO;
    }

    @Override
    public void beat() {
        if (progress > 0 && lease.beat(progress)) {
            scheduler.execute(session::reschedule);
        }
    }

    @Override
    public void onLost(Consumer<? super LockLostException> listener) {
        Objects.requireNonNull(listener, "listener");
        lease.onStop(reason -> {
            if (reason != Reason.RELEASED) {
                scheduler.deliver(() -> listener.accept(new LockLostException(name(), token, reason)));
            }
        });
    }

    @Override
    public void onNotice(Consumer<? super Notice> listener) {
        Objects.requireNonNull(listener, "listener");
        lease.onNotice(notice -> scheduler.deliver(() -> listener.accept(notice)));
    }

    @Override
    public Optional<Notice> notice() {
        return Optional.ofNullable(lease.notice());
    }

    @Override
    public void reserve(Duration duration) throws InterruptedException {
        Futures.await(reserveAsync(duration));
        check();
    }

    CompletableFuture<Boolean> reserveAsync(Duration duration) {
        long until = scheduler.now() + Millis.of(duration);
        return CompletableFuture.supplyAsync(() -> session.reserve(until), scheduler::execute)
                .thenCompose(reserved -> reserved);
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
    public CompletableFuture<Void> releaseAsync() {
        release(false);
        return session.ended
                .whenCompleteAsync((done, error) -> {}, scheduler::deliver)
                .thenAccept(done -> {});
    }

    /** Ends the lease now, and releases the lock in the background. */
    void release(boolean isImmediate) {
        lease.stop(Reason.RELEASED);
        scheduler.execute(() -> session.end(keepUntil, isImmediate));
    }

    void awaitRelease() {
        try {
            session.ended.join();
        } catch (CompletionException e) {
            scheduler.warn(this + " may stay taken until it expires: "
                    + Futures.unwrap(e).getMessage());
        }
    }

    @Override
    public String toString() {
        return "lock \"" + name() + "\" (token " + token + ")";
    }
}
