package holdfast.internal;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The background tasks that free something in the cluster. Once the client is closed, each has a timeout. */
final class Cleanups {
    private final Scheduler scheduler;
    private final Runnable onEmpty;
    private final Map<CompletableFuture<?>, Long> timeouts = new HashMap<>();
    private CompletableFuture<Boolean> drained = CompletableFuture.completedFuture(true);
    private boolean isClosed;

    Cleanups(Scheduler scheduler, Runnable onEmpty) {
        this.scheduler = scheduler;
        this.onEmpty = onEmpty;
    }

    void add(CompletableFuture<?> task, long timeoutIfClosed) {
        if (drained.isDone()) {
            drained = new CompletableFuture<>();
        }
        // The removal is deferred, because another callback of the task may add a successor.
        scheduler.whenOnLoop(task, (value, error) -> remove(task));
        timeouts.put(task, timeoutIfClosed);
        if (isClosed) {
            cancelAfter(task, timeoutIfClosed);
        }
    }

    /** Adds a task that the caller completes, and that is canceled after the timeout. */
    CompletableFuture<Boolean> expect(long timeout, long timeoutIfClosed) {
        var task = new CompletableFuture<Boolean>();
        cancelAfter(task, timeout);
        add(task, timeoutIfClosed);
        return task;
    }

    /** Completes when no task is left. */
    CompletableFuture<Boolean> drained() {
        return drained;
    }

    void close() {
        isClosed = true;
        timeouts.forEach(this::cancelAfter);
    }

    private void cancelAfter(CompletableFuture<?> task, long timeout) {
        var timer = scheduler.schedule(timeout, () -> task.cancel(false));
        scheduler.whenOnLoop(task, (value, error) -> {
            timer.cancel();
            remove(task);
        });
    }

    private void remove(CompletableFuture<?> task) {
        if (timeouts.remove(task) != null && timeouts.isEmpty()) {
            drained.complete(true);
            onEmpty.run();
        }
    }
}
