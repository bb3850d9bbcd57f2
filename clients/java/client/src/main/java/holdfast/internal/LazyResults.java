package holdfast.internal;

import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Recognizes results that stand for unfinished work, which would run after the release of the lock. */
final class LazyResults {
    private static final String KOTLIN_JOB = "kotlinx.coroutines.Job";

    /** Types are matched by name, because the client does not depend on these libraries. */
    private static final Set<String> TYPES = Set.of(
            "java.util.concurrent.CompletionStage",
            "java.util.concurrent.Flow$Publisher",
            "java.util.stream.BaseStream",
            "org.reactivestreams.Publisher",
            "io.reactivex.CompletableSource",
            "io.reactivex.MaybeSource",
            "io.reactivex.ObservableSource",
            "io.reactivex.SingleSource",
            "io.reactivex.rxjava3.core.CompletableSource",
            "io.reactivex.rxjava3.core.MaybeSource",
            "io.reactivex.rxjava3.core.ObservableSource",
            "io.reactivex.rxjava3.core.SingleSource",
            "io.smallrye.mutiny.Uni",
            "kotlin.sequences.Sequence",
            "kotlinx.coroutines.flow.Flow");

    private LazyResults() {}

    /** Returns the error for a lazy result, and null for any other. */
    static @Nullable IllegalArgumentException rejection(@Nullable Object result) {
        return result == null || !isLazy(result)
                ? null
                : new IllegalArgumentException(
                        "the work returned a " + result.getClass().getName()
                                + ", which would run without the lock: wait for the result in the work, or use withLockAsync"
                                + " with a stage that completes when the work has ended");
    }

    /** The task of a canceled future may still be running. */
    private static boolean isLazy(@Nullable Object result) {
        if (result instanceof CompletableFuture<?> stage) {
            CompletableFuture<?> future = stage.toCompletableFuture(); // A minimal stage has no isDone.
            return !future.isDone()
                    || future.isCancelled()
                    || (!future.isCompletedExceptionally() && isLazy(future.join()));
        }
        if (result instanceof Future<?> future) {
            return !future.isDone() || future.isCancelled();
        }
        return result != null && isLazyAs(result, result.getClass());
    }

    private static boolean isLazyAs(Object result, @Nullable Class<?> type) {
        if (type == null) {
            return false;
        }
        if (type.getName().equals(KOTLIN_JOB)) {
            try {
                return !(Boolean) type.getMethod("isCompleted").invoke(result);
            } catch (ReflectiveOperationException e) {
                return true;
            }
        }
        return TYPES.contains(type.getName())
                || isLazyAs(result, type.getSuperclass())
                || Arrays.stream(type.getInterfaces()).anyMatch(parent -> isLazyAs(result, parent));
    }
}
