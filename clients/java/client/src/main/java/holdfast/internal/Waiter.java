package holdfast.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Blocks the application's threads until a future completes. It is thread-safe.
 *
 * <p>In a {@link ForkJoinPool}, the future's own methods run other tasks on the waiting thread. Such a task would enter
 * that thread's locks, or wait for them forever. Those methods also refuse to wait if the pool cannot add a thread.
 */
final class Waiter<T extends @Nullable Object> {
    private final CompletableFuture<T> future;
    private final CountDownLatch done = new CountDownLatch(1);

    Waiter(CompletableFuture<T> future) {
        this.future = future;
        future.whenComplete((value, error) -> done.countDown());
    }

    T get(long timeout) throws InterruptedException, ExecutionException, TimeoutException {
        await(MILLISECONDS.toNanos(timeout));
        return result();
    }

    T getUninterruptibly(long timeout) throws ExecutionException, TimeoutException {
        awaitUninterruptibly(MILLISECONDS.toNanos(timeout));
        return result();
    }

    /** Lets a pool replace this thread meanwhile, because the holder of a lock may need that pool. */
    void await(long nanos) throws InterruptedException {
        try {
            ForkJoinPool.managedBlock(new ForkJoinPool.ManagedBlocker() {
                @Override
                public boolean isReleasable() {
                    return nanos <= 0 || future.isDone();
                }

                @Override
                public boolean block() throws InterruptedException {
                    done.await(nanos, NANOSECONDS);
                    return true;
                }
            });
        } catch (RejectedExecutionException e) {
            done.await(nanos, NANOSECONDS);
        }
    }

    /** Waits even if the thread is interrupted, and keeps the interrupt status. */
    void awaitUninterruptibly(long nanos) {
        long start = System.nanoTime();
        boolean wasInterrupted = Thread.interrupted();
        for (long left = nanos; left > 0 && !future.isDone(); left = nanos - (System.nanoTime() - start)) {
            try {
                if (wasInterrupted) {
                    done.await(left, NANOSECONDS); // A pool that is stopping interrupts every managed wait.
                } else {
                    await(left);
                }
            } catch (InterruptedException e) {
                wasInterrupted = true;
            }
        }
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private T result() throws ExecutionException, TimeoutException {
        if (!future.isDone()) {
            throw new TimeoutException();
        }
        try {
            return future.get();
        } catch (InterruptedException e) {
            throw new AssertionError("a future that is done does not wait", e);
        }
    }
}
