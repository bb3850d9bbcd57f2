package holdfast;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A lock that was granted. It is renewed in the background until it is released or lost. Any thread may use it.
 *
 * <p>A process can be paused between a check and a write, so send the {@linkplain #token fencing token} with every
 * write that the lock protects.
 */
public interface HoldfastLock extends AutoCloseable {
    /** Returns the name of the lock. */
    String name();

    /** Returns the fencing token. Later grants have greater tokens. */
    long token();

    /** Returns whether the lock is still held. Once it has returned false, it always does. */
    boolean isHeld();

    /**
     * Checks that the lock is still held. It only reads the clock, so it is cheap enough to call before every step.
     *
     * @throws LockLostException if the lock was lost or released
     */
    void check();

    /** Returns the time until the lock is lost, if no further renewal succeeds. */
    Duration remaining();

    /** Reports that the work has made progress. See {@link LockOptions.Builder#progress}. */
    void beat();

    /**
     * Calls the listener when the lock is lost, or at once if it has been lost. A release is not a loss. Each listener
     * runs on its own thread of the client, so it may block.
     */
    void onLost(Consumer<? super LockLostException> listener);

    /** Calls the listener when a revocation notice arrives, in the manner of {@link #onLost}. */
    void onNotice(Consumer<? super Notice> listener);

    /** Returns the revocation notice, if one has arrived. */
    Optional<Notice> notice();

    /**
     * Keeps the lock taken for this long from now, even if it is released or this process crashes. With {@link
     * LockOptions.Builder#atLeast} alone, a crash frees the lock after the TTL. A revocation, the maximum hold,
     * {@link #releaseNow} and {@link #releaseAfter} still end the lock. A later call cannot shorten the reservation.
     *
     * @throws RejectedException if the duration exceeds the cluster's maximum TTL
     * @throws LockLostException if the lock is lost before the cluster has confirmed the reservation
     */
    void reserve(Duration duration) throws InterruptedException;

    /**
     * Releases the lock. With {@link LockOptions.Builder#atLeast}, the cluster keeps it for the rest of that time. Call
     * this method even after a loss; calling it again is harmless.
     *
     * <p>It waits up to 5 seconds for the cluster, even if the thread is interrupted, and never for the minimum hold. It
     * then logs a warning, and an open client keeps trying. It does not report a loss; {@link #check} does.
     */
    @Override
    void close();

    /** Like {@link #close}, but ignores the minimum hold, so that another host can retry a job that has failed. */
    void releaseNow();

    /**
     * Like {@link #close}, but the cluster keeps the lock for this long from now, in place of the minimum hold and any
     * reservation. A duration that is not positive frees the lock. The duration must not exceed the cluster's maximum TTL.
     */
    default void releaseAfter(Duration hold) {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement releaseAfter");
    }

    /** Like {@link #close}, but does not block. A failure means only that the lock may stay taken until it expires. */
    CompletableFuture<Void> releaseAsync();
}
