package holdfast.internal;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A future that hands a lock to the application, or withdraws the lock if the application never receives it.
 *
 * <p>The JDK skips the function of a stage that times out, is canceled or is rejected by its executor, even after the
 * grant. So this class counts every use of its value, and subtracts the stages that were skipped. When no use is left,
 * the lock is released and the future becomes canceled. Any other use keeps the lock, because the application may rely
 * on it.
 */
final class GrantFuture<T> extends AcquireFuture<T> {
    private static final int WITHDRAWN = Integer.MIN_VALUE;

    private final AtomicInteger uses = new AtomicInteger();
    /** Completes with this future. The client's own callbacks use it, so that they do not count as uses. */
    final CompletableFuture<Boolean> settled = new CompletableFuture<>();

    private volatile @Nullable DefaultLock granted;
    private volatile boolean hasStartedAStage;

    GrantFuture() {
        super.whenComplete((value, error) -> settled.complete(true));
        uses.set(0);
    }

    /** Completes the future with a value that contains the lock, or releases the lock. */
    void deliver(T value, DefaultLock lock) {
        if (getNumberOfDependents() > uses.get() + 1) {
            addUse(); // The static methods allOf and anyOf call no method of this class.
        }
        granted = lock;
        if (!complete(value)) {
            lock.release(true);
        }
    }

    @Override
    void onStageAbandoned() {
        cancel(false);
        DefaultLock lock = granted;
        if (lock != null && !hasStartedAStage && lock.isHeld()) {
            lock.session.cluster.scheduler.warn(
                    "a stage that depends on " + lock
                            + " has ended early, and the lock stays held until the application closes it; prefer withLockAsync");
        }
    }

    private void addUse() {
        if (uses.updateAndGet(count -> count == WITHDRAWN || count == Integer.MAX_VALUE ? count : count + 1) < 0) {
            withdraw();
        }
    }

    private void removeUse() {
        if (uses.updateAndGet(count -> count <= 1 ? WITHDRAWN : count - 1) < 0) {
            withdraw();
        }
    }

    private void withdraw() {
        cancel(false);
        DefaultLock lock = granted;
        if (lock != null && !isCompletedExceptionally()) {
            obtrudeException(withdrawn());
            lock.release(true);
        }
    }

    private static CancellationException withdrawn() {
        return new CancellationException("the lock was released, because no dependent stage has received it");
    }

    /** One stage, whose function either starts or is skipped. */
    private final class Use {
        final AtomicBoolean isDecided = new AtomicBoolean();

        <F> F start(F function) {
            return start(function, null);
        }

        <F> F start(F function, @Nullable Throwable error) {
            if ((isDecided.getAndSet(true) || uses.get() < 0) && error == null && granted != null) {
                throw withdrawn();
            }
            hasStartedAStage = true;
            return function;
        }
    }

    private <U> CompletableFuture<U> track(Function<Use, CompletableFuture<U>> derive) {
        return track(null, derive);
    }

    private <U> CompletableFuture<U> track(
            @Nullable CompletionStage<?> other, Function<Use, CompletableFuture<U>> derive) {
        var use = new Use();
        CompletableFuture<U> stage = derive.apply(use);
        stage.whenComplete((value, error) -> {
            if (!use.isDecided.getAndSet(true)) {
                removeUse();
                if (other instanceof GrantFuture<?> second) {
                    second.removeUse();
                }
            }
        });
        return stage;
    }

    @Override
    public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
        settled.copy().orTimeout(timeout, unit).exceptionally(this::completeExceptionally);
        return this;
    }

    @Override
    public CompletableFuture<T> completeOnTimeout(T value, long timeout, TimeUnit unit) {
        settled.copy().orTimeout(timeout, unit).exceptionally(error -> complete(value));
        return this;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        addUse();
        return super.newIncompleteFuture();
    }

    @Override
    public CompletableFuture<T> toCompletableFuture() {
        addUse();
        return super.toCompletableFuture();
    }

    @Override
    public CompletionStage<T> minimalCompletionStage() {
        addUse();
        return super.minimalCompletionStage();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        addUse();
        return super.get();
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        addUse();
        return super.get(timeout, unit);
    }

    @Override
    public T getNow(T valueIfAbsent) {
        addUse();
        return super.getNow(valueIfAbsent);
    }

    @Override
    public T join() {
        addUse();
        return super.join();
    }

    @SuppressWarnings("MissingOverride") // Java 19 adds this method to the superclass.
    public T resultNow() {
        addUse();
        if (!isDone() || isCompletedExceptionally()) {
            throw new IllegalStateException("the acquire has no result");
        }
        return super.join();
    }

    @Override
    public <U> CompletableFuture<U> thenApply(Function<? super T, ? extends U> work) {
        return track(use -> super.thenApply(value -> use.start(work).apply(value)));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> work) {
        return track(use -> super.thenApplyAsync(value -> use.start(work).apply(value)));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> work, Executor executor) {
        return track(use -> super.thenApplyAsync(value -> use.start(work).apply(value), executor));
    }

    @Override
    public CompletableFuture<Void> thenAccept(Consumer<? super T> work) {
        return track(use -> super.thenAccept(value -> use.start(work).accept(value)));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> work) {
        return track(use -> super.thenAcceptAsync(value -> use.start(work).accept(value)));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> work, Executor executor) {
        return track(use -> super.thenAcceptAsync(value -> use.start(work).accept(value), executor));
    }

    @Override
    public CompletableFuture<Void> thenRun(Runnable work) {
        return track(use -> super.thenRun(() -> use.start(work).run()));
    }

    @Override
    public CompletableFuture<Void> thenRunAsync(Runnable work) {
        return track(use -> super.thenRunAsync(() -> use.start(work).run()));
    }

    @Override
    public CompletableFuture<Void> thenRunAsync(Runnable work, Executor executor) {
        return track(use -> super.thenRunAsync(() -> use.start(work).run(), executor));
    }

    @Override
    public <U> CompletableFuture<U> thenCompose(Function<? super T, ? extends CompletionStage<U>> work) {
        return track(use -> super.thenCompose(value -> use.start(work).apply(value)));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super T, ? extends CompletionStage<U>> work) {
        return track(use -> super.thenComposeAsync(value -> use.start(work).apply(value)));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(
            Function<? super T, ? extends CompletionStage<U>> work, Executor executor) {
        return track(use -> super.thenComposeAsync(value -> use.start(work).apply(value), executor));
    }

    @Override
    public <U> CompletableFuture<U> handle(BiFunction<? super T, Throwable, ? extends U> work) {
        return track(
                use -> super.handle((value, error) -> use.start(work, error).apply(value, error)));
    }

    @Override
    public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> work) {
        return track(use ->
                super.handleAsync((value, error) -> use.start(work, error).apply(value, error)));
    }

    @Override
    public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> work, Executor executor) {
        return track(use ->
                super.handleAsync((value, error) -> use.start(work, error).apply(value, error), executor));
    }

    @Override
    public CompletableFuture<T> whenComplete(BiConsumer<? super T, ? super Throwable> work) {
        return track(use ->
                super.whenComplete((value, error) -> use.start(work, error).accept(value, error)));
    }

    @Override
    public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> work) {
        return track(use ->
                super.whenCompleteAsync((value, error) -> use.start(work, error).accept(value, error)));
    }

    @Override
    public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> work, Executor executor) {
        return track(use ->
                super.whenCompleteAsync((value, error) -> use.start(work, error).accept(value, error), executor));
    }

    @Override
    public <U, V> CompletableFuture<V> thenCombine(
            CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> work) {
        return track(
                other, use -> super.thenCombine(other, (a, b) -> use.start(work).apply(a, b)));
    }

    @Override
    public <U, V> CompletableFuture<V> thenCombineAsync(
            CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> work) {
        return track(
                other,
                use -> super.thenCombineAsync(other, (a, b) -> use.start(work).apply(a, b)));
    }

    @Override
    public <U, V> CompletableFuture<V> thenCombineAsync(
            CompletionStage<? extends U> other, BiFunction<? super T, ? super U, ? extends V> work, Executor executor) {
        return track(
                other,
                use -> super.thenCombineAsync(other, (a, b) -> use.start(work).apply(a, b), executor));
    }

    @Override
    public <U> CompletableFuture<Void> thenAcceptBoth(
            CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> work) {
        return track(
                other,
                use -> super.thenAcceptBoth(other, (a, b) -> use.start(work).accept(a, b)));
    }

    @Override
    public <U> CompletableFuture<Void> thenAcceptBothAsync(
            CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> work) {
        return track(
                other,
                use -> super.thenAcceptBothAsync(
                        other, (a, b) -> use.start(work).accept(a, b)));
    }

    @Override
    public <U> CompletableFuture<Void> thenAcceptBothAsync(
            CompletionStage<? extends U> other, BiConsumer<? super T, ? super U> work, Executor executor) {
        return track(
                other,
                use -> super.thenAcceptBothAsync(
                        other, (a, b) -> use.start(work).accept(a, b), executor));
    }
}
