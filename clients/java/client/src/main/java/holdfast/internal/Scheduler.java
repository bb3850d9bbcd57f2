package holdfast.internal;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The client's clock, threads and log. It is thread-safe, and no method blocks. Tests substitute virtual time. */
interface Scheduler {
    /** Returns the time since an arbitrary instant, including time during which the machine was suspended. */
    long now();

    /** Runs a task on the event loop. Such tasks never block or call the application, so nothing delays a lease. */
    void execute(Runnable task);

    /** Runs a task on the event loop after a delay. Unlike the clock, timers may stop during a suspend. */
    Timer schedule(long delay, Runnable task);

    /** Runs a short task after a delay, on a thread that no backlog can delay. It is repeated if memory runs out. */
    Timer alarm(long delay, Runnable task);

    /** Runs a task that may block or call the application, and never waits for another. Only for the client's threads. */
    void offload(Runnable task);

    /** Like {@link #offload}, for any thread. A virtual thread must not queue for a lock that the client needs. */
    default void deliver(Runnable task) {
        alarm(0, () -> offload(task));
    }

    /** Like {@code whenComplete}, which would hide a failure of the callback in a future that nothing reads. */
    default <T> void when(CompletableFuture<T> future, BiConsumer<T, Throwable> callback) {
        future.whenComplete((value, error) -> {
            try {
                callback.accept(value, error);
            } catch (RuntimeException | Error e) {
                report(e);
            }
        });
    }

    /** Like {@link #when}, but the callback is a separate task of the event loop. */
    default <T> void whenOnLoop(CompletableFuture<T> future, BiConsumer<T, Throwable> callback) {
        when(future, (value, error) -> execute(() -> callback.accept(value, error)));
    }

    /** Reports that a task of the client has stopped halfway. This method needs no memory. */
    void report(Throwable error);

    /** Runs the action on the event loop after each report. If the action runs out of memory, it runs again. */
    void recoverWith(Consumer<Throwable> action);

    /** Returns a seed for the connection manager. */
    default long seed() {
        return ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE);
    }

    void warn(String message, @Nullable Throwable cause);

    default void warn(String message) {
        warn(message, null);
    }

    /** Lets idle threads exit promptly. The scheduler still works, because locks can be released after a close. */
    default void retire() {}

    /** A scheduled task. If the event loop cancels it, it does not run. */
    interface Timer {
        Timer NONE = () -> {};

        void cancel();
    }
}
