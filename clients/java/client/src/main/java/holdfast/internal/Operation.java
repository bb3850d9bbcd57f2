package holdfast.internal;

import holdfast.ClosedException;
import holdfast.LockLostException;
import holdfast.UnavailableException;
import holdfast.internal.Scheduler.Timer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One call of the application, whose work runs on the event loop. It is thread-safe. The operation ends by its deadline
 * even if the loop has failed, and its value either reaches the caller or is discarded.
 */
final class Operation<T> {
    /** The work has the same deadline and a more precise error, so it gets this much time to fail first. */
    static final long GRACE = 1_000;
    /** How long a blocking call that was canceled waits for its cleanup. */
    static final long CLEANUP_TIMEOUT = 500;
    /** Replaces {@link #CLEANUP_TIMEOUT} if the node has sent nothing since the call began. */
    static final long SILENT_CLEANUP_TIMEOUT = 100;

    private static final AtomicLong CREATED = new AtomicLong();

    final long number = CREATED.incrementAndGet();
    /** The callbacks of the application never run on the loop. Completing this future cancels the work. */
    final CompletableFuture<T> result = new CompletableFuture<>();

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final long timeout;
    private final Supplier<CompletableFuture<T>> startWork;
    private final Consumer<T> discard;
    private volatile @Nullable CompletableFuture<T> work;
    private volatile @Nullable Supplier<CompletableFuture<Boolean>> cleanup;
    private volatile Timer alarm = Timer.NONE;
    private volatile boolean isAbandoned;
    private volatile boolean outlastsClose;
    /** The result of a blocking call only wakes its thread, so it needs no worker. */
    private volatile boolean isBlocking;
    /** Only the event loop uses this field. */
    private long receivedAtStart;

    Operation(Cluster cluster, long timeout, Supplier<CompletableFuture<T>> startWork) {
        this(cluster, timeout, startWork, value -> {});
    }

    /** The function that discards a value must be thread-safe and idempotent. */
    Operation(Cluster cluster, long timeout, Supplier<CompletableFuture<T>> startWork, Consumer<T> discard) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
        this.timeout = timeout + GRACE;
        this.startWork = startWork;
        this.discard = discard;
    }

    static ClosedException closed() {
        return new ClosedException("the client is closed");
    }

    /** Lets the operation run on a closed client. */
    Operation<T> outlastingClose() {
        outlastsClose = true;
        return this;
    }

    /** Makes a canceled {@link #run} wait for a cleanup, because the process may exit next. The loop calls the supplier. */
    Operation<T> awaitingCleanup(Supplier<CompletableFuture<Boolean>> cleanup) {
        this.cleanup = cleanup;
        return this;
    }

    /** Starts the operation without blocking. */
    CompletableFuture<T> start() {
        try {
            if (timeout < Millis.FOREVER) {
                alarm = scheduler.alarm(timeout, () -> scheduler.offload(this::expire));
            }
            submit();
            return result;
        } catch (RuntimeException | Error e) {
            abandon(e);
            throw e;
        }
    }

    /** Starts the operation and waits for its result. An interrupt, like any other failure, cancels it. */
    T run() throws InterruptedException {
        isBlocking = true;
        try {
            submit();
            try {
                return new Waiter<>(result).get(timeout);
            } catch (TimeoutException e) {
                expire();
                return result.get();
            }
        } catch (RuntimeException | Error e) {
            abandon(e);
            throw e;
        } catch (InterruptedException e) {
            abandon(e);
            awaitCleanup();
            throw e;
        } catch (ExecutionException e) {
            // These errors cancel a wait from another thread. After any other, the wait has ended or no node responds.
            if (e.getCause() instanceof ClosedException || e.getCause() instanceof LockLostException) {
                awaitCleanup();
            }
            throw Futures.rethrow(e);
        }
    }

    private void awaitCleanup() {
        try {
            new Waiter<>(cleanUp()).getUninterruptibly(CLEANUP_TIMEOUT);
        } catch (ExecutionException | TimeoutException e) {
            // The cleanup continues in the background, and closing the client waits for it.
        }
    }

    /** Ends canceled work. The result completes after its cleanup, or earlier if the node is silent. */
    CompletableFuture<Boolean> cleanUp() {
        var pending = cleanup;
        if (pending == null) {
            return CompletableFuture.completedFuture(true);
        }
        var done = CompletableFuture.runAsync(this::finish, scheduler::execute)
                .thenComposeAsync(finished -> pending.get(), scheduler::execute);
        scheduler.execute(() -> scheduler.schedule(SILENT_CLEANUP_TIMEOUT, () -> {
            if (cluster.driver.received() == receivedAtStart) {
                done.complete(false);
            }
        }));
        return done;
    }

    void onClose() {
        if (!outlastsClose) {
            fail(closed());
        }
    }

    /** Fails the operation unless the caller already has the result. Only for the event loop. */
    void fail(RuntimeException error) {
        CompletableFuture<T> started = work;
        if (started != null) {
            started.completeExceptionally(error);
        }
        scheduler.offload(() -> {
            if (!result.completeExceptionally(error)) {
                scheduler.execute(this::finish);
            }
        });
    }

    private void submit() {
        cluster.operations.add(this);
        scheduler.whenOnLoop(result, (value, error) -> finish());
        scheduler.execute(this::begin);
    }

    private void begin() {
        if (result.isDone()) {
            return;
        }
        receivedAtStart = cluster.driver.received();
        CompletableFuture<T> started =
                cluster.isClosed() && !outlastsClose ? CompletableFuture.failedFuture(closed()) : startWork.get();
        work = started;
        // The work's other callbacks, which update the statistics, must run before the caller continues.
        scheduler.whenOnLoop(started, (value, error) -> {
            Runnable deliver = error == null
                    ? () -> result.complete(value)
                    : () -> result.completeExceptionally(Futures.unwrap(error));
            if (isBlocking) {
                deliver.run();
            } else {
                scheduler.offload(deliver);
            }
        });
    }

    private void expire() {
        result.completeExceptionally(new UnavailableException("the client has not completed the request in time"));
    }

    /** The first steps need no memory, so that a caller that has run out of it leaves no lock behind. */
    private void abandon(Throwable cause) {
        isAbandoned = true;
        if (cause instanceof OutOfMemoryError) {
            scheduler.report(cause);
        }
        discardUnlessDelivered();
        result.cancel(false);
    }

    private void finish() {
        alarm.cancel();
        CompletableFuture<T> started = work;
        if (started != null) {
            started.cancel(false);
        }
        discardUnlessDelivered();
        cluster.operations.remove(this);
    }

    @SuppressWarnings("ReferenceEquality") // The caller may have completed the result with a value of its own.
    private void discardUnlessDelivered() {
        CompletableFuture<T> started = work;
        if (started != null && started.isDone() && !started.isCompletedExceptionally()) {
            T value = started.join();
            if (isAbandoned || result.isCompletedExceptionally() || result.join() != value) {
                discard.accept(value);
            }
        }
    }
}
