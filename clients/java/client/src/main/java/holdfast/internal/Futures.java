package holdfast.internal;

import holdfast.HoldfastException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;

/** Waits for futures on the application's threads. */
final class Futures {
    private Futures() {}

    static <T> T await(CompletableFuture<T> future) throws InterruptedException {
        return await(future, value -> {});
    }

    /** An interrupt cancels the future. If the future has succeeded at that moment, its value is discarded. */
    static <T> T await(CompletableFuture<T> future, Consumer<T> discard) throws InterruptedException {
        try {
            return future.get();
        } catch (InterruptedException e) {
            future.cancel(false);
            future.thenAccept(discard);
            throw e;
        } catch (ExecutionException e) {
            throw rethrow(e);
        }
    }

    /** Returns the cause with the caller's stack trace, which says more than that of the event loop. */
    static RuntimeException rethrow(ExecutionException failure) {
        if (unwrap(failure) instanceof HoldfastException cause) {
            cause.fillInStackTrace();
            return cause;
        }
        return new IllegalStateException(unwrap(failure));
    }

    static Throwable unwrap(Throwable error) {
        Throwable cause = error.getCause();
        boolean isWrapper = error instanceof CompletionException || error instanceof ExecutionException;
        return isWrapper && cause != null ? unwrap(cause) : error;
    }

    static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }
}
