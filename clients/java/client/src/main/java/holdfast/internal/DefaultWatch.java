package holdfast.internal;

import holdfast.ClosedException;
import holdfast.Watch;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The application's view of a {@link Watcher}. */
final class DefaultWatch<T> implements Watch<T> {
    private final Supplier<CompletableFuture<T>> read;
    private final Runnable stop;
    /** A read outlives a timeout or an interrupt, so that its value is not lost. */
    private volatile @Nullable Waiter<T> pending;

    private volatile boolean isClosed;

    DefaultWatch(Supplier<CompletableFuture<T>> read, Runnable stop) {
        this.read = read;
        this.stop = stop;
    }

    static ClosedException closed() {
        return new ClosedException("the watch is closed");
    }

    @Override
    public T next() throws InterruptedException {
        try {
            return next(Duration.ofMillis(Millis.FOREVER));
        } catch (TimeoutException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public T next(Duration timeout) throws InterruptedException, TimeoutException {
        if (isClosed) {
            throw closed();
        }
        Waiter<T> current = pending;
        if (current == null) {
            current = new Waiter<>(read.get());
            pending = current;
        }
        try {
            T value = current.get(Millis.of(timeout));
            pending = null;
            return value;
        } catch (ExecutionException e) {
            throw Futures.rethrow(e);
        }
    }

    @Override
    public void close() {
        isClosed = true;
        stop.run();
    }
}
