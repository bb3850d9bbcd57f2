package holdfast.internal;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * A future that passes a lock to the application. Once it has completed, only the application releases the lock, because
 * no subclass can observe every read: {@code anyOf}, for example, calls no method of its arguments. A lock that appears
 * to have no owner is reported by {@link UnusedGrants}.
 */
final class GrantFuture<T> extends AcquireFuture<T> {
    private volatile @Nullable Session granted;
    private volatile @Nullable Waiter<T> waiter;

    /** Completes the future with a value that contains the lock, or releases the lock if the wait has ended. */
    void deliver(T value, DefaultLock lock) {
        lock.session.isUnused = true;
        granted = lock.session;
        if (!complete(value)) {
            lock.release(true);
        }
    }

    @Override
    void onStageAbandoned() {
        boolean isCanceled = cancel(false);
        Session session = granted;
        if (!isCanceled && session != null) {
            Scheduler scheduler = session.cluster.scheduler;
            scheduler.execute(() -> UnusedGrants.report(scheduler, List.of(session)));
        }
    }

    private T received(T value) {
        Session session = granted;
        if (session != null) {
            session.isUnused = false;
        }
        return value;
    }

    /** Repeated waits share one waiter, because each remains in memory until this future completes. */
    private Waiter<T> waiter() {
        Waiter<T> current = waiter;
        if (current == null) {
            current = new Waiter<>(this);
            waiter = current;
        }
        return current;
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        waiter().await(Long.MAX_VALUE);
        return received(super.get());
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        waiter().await(unit.toNanos(timeout));
        return received(super.get(0, unit));
    }

    @Override
    public T join() {
        waiter().awaitUninterruptibly(Long.MAX_VALUE);
        return received(super.join());
    }

    /** The JDK derives a combined stage from its first source only, but its timeout must end both waits. */
    private static <U> CompletableFuture<U> linked(CompletionStage<?> other, CompletableFuture<U> stage) {
        if (other instanceof GrantFuture<?> second) {
            stage.whenComplete((value, error) -> second.cancel(false));
        }
        return stage;
    }

    @Override
    public <U, V> CompletableFuture<V> thenCombine(
            CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> work) {
        return linked(other, super.thenCombine(other, work));
    }

    @Override
    public <U, V> CompletableFuture<V> thenCombineAsync(
            CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> work) {
        return linked(other, super.thenCombineAsync(other, work));
    }

    @Override
    public <U, V> CompletableFuture<V> thenCombineAsync(
            CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> work, Executor executor) {
        return linked(other, super.thenCombineAsync(other, work, executor));
    }

    @Override
    public <U> CompletableFuture<Void> thenAcceptBoth(
            CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> work) {
        return linked(other, super.thenAcceptBoth(other, work));
    }

    @Override
    public <U> CompletableFuture<Void> thenAcceptBothAsync(
            CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> work) {
        return linked(other, super.thenAcceptBothAsync(other, work));
    }

    @Override
    public <U> CompletableFuture<Void> thenAcceptBothAsync(
            CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> work, Executor executor) {
        return linked(other, super.thenAcceptBothAsync(other, work, executor));
    }
}
