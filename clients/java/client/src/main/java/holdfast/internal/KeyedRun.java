package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.CompletionUnconfirmedException;
import holdfast.HoldfastClient.Work;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import holdfast.OnceResult;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Runs work under a lock that has a run key, and completes the key if the work has returned without any stop. */
final class KeyedRun {
    /** How long the completion is retried. */
    static final long COMPLETION_TIMEOUT = 60_000;

    static final int MAX_KEY_BYTES = 128;

    private final DefaultLock lock;
    private boolean hasReturned;
    /** Why the completion is not confirmed. */
    private @Nullable Throwable obstacle;

    /** Fails the acquire of a key that is complete. It never reaches the application. */
    static final class AlreadyDoneException extends RuntimeException {
        private static final long serialVersionUID = 1;

        private final long token;
        private final String label;
        private final long completedAt;

        AlreadyDoneException(Json problem) {
            super("already done", null, false, false);
            token = problem.number("token");
            label = problem.string("label");
            completedAt = problem.number("completedAtMs");
        }

        <T extends @Nullable Object> OnceResult<T> result() {
            return new OnceResult.AlreadyDone<T>(token, label, Instant.ofEpochMilli(completedAt));
        }
    }

    KeyedRun(DefaultLock lock) {
        this.lock = lock;
    }

    static void validate(String key, LockOptions options) {
        int bytes = Request.requireUnicode("key", key).getBytes(UTF_8).length;
        if (bytes == 0 || bytes > MAX_KEY_BYTES) {
            throw new IllegalArgumentException(
                    "the key must have 1 to " + MAX_KEY_BYTES + " bytes of UTF-8, but has " + bytes);
        }
        reject("permits", options.permits() > 1);
        reject("shared", options.isShared());
        reject("reentrant", options.isReentrant());
        reject("atLeast", !options.atLeast().isZero());
    }

    private static void reject(String option, boolean isSet) {
        if (isSet) {
            throw new IllegalArgumentException("once cannot be combined with " + option);
        }
    }

    <T extends @Nullable Object, E extends Exception> T run(Work<HoldfastLock, T, E> work)
            throws E, InterruptedException {
        T result;
        try {
            result = new CriticalSection(List.of(lock)).<HoldfastLock, T, E>run(lock, held -> {
                T value = work.call(held);
                IllegalArgumentException rejection = LazyResults.rejection(value);
                if (rejection != null) {
                    throw rejection;
                }
                hasReturned = true;
                obstacle = complete();
                return value;
            });
        } catch (LockLostException e) {
            throw hasReturned ? unconfirmed(e) : e;
        }
        if (obstacle != null) {
            throw unconfirmed(obstacle);
        }
        return result;
    }

    /** Returns null if the cluster has confirmed the completion. */
    private @Nullable Throwable complete() {
        Session session = lock.session;
        // The completion frees the lock, so the lease ends first. No later stop counts, and the renewals continue.
        session.lease.stop(Reason.RELEASED);
        if (session.lease.stopReason() != Reason.RELEASED) {
            return lock.loss();
        }
        if (session.isReleased()) {
            return new LockLostException(lock.name(), lock.token(), Reason.RELEASED);
        }
        if (session.lease.notice() != null) {
            return new LockLostException(lock.name(), lock.token(), Reason.FREED);
        }
        if (Thread.currentThread().isInterrupted()) {
            return new InterruptedException("the thread was interrupted");
        }
        try {
            new Waiter<>(lock.completion().start()).getUninterruptibly(COMPLETION_TIMEOUT + 2 * Operation.GRACE);
            return null;
        } catch (ExecutionException | TimeoutException e) {
            return Futures.unwrap(e);
        }
    }

    private CompletionUnconfirmedException unconfirmed(Throwable cause) {
        return new CompletionUnconfirmedException(lock.name(), lock.session.claim.runKey(), lock.token(), cause);
    }
}
