package holdfast.internal;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The result of an acquire, which is canceled if a stage that was derived from it is canceled or times out. The JDK
 * skips the function of such a stage, so nobody would release the lock.
 */
sealed class AcquireFuture<T extends @Nullable Object> extends CompletableFuture<T> permits GrantFuture {
    private final @Nullable AcquireFuture<?> source;

    AcquireFuture() {
        this(null);
    }

    private AcquireFuture(@Nullable AcquireFuture<?> source) {
        this.source = source;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        return new AcquireFuture<>(source == null ? this : source);
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        return cancelSource(super.cancel(mayInterruptIfRunning));
    }

    @Override
    public boolean complete(T value) {
        return cancelSource(super.complete(value));
    }

    @Override
    public boolean completeExceptionally(Throwable error) {
        return cancelSource(super.completeExceptionally(error));
    }

    void onStageAbandoned() {
        cancel(false);
    }

    private boolean cancelSource(boolean hasCompleted) {
        if (hasCompleted && source != null) {
            source.onStageAbandoned();
        }
        return hasCompleted;
    }
}
