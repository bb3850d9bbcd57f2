package holdfast.internal;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The background tasks that free something in the cluster. Once the client is closed, each has a deadline. */
final class Cleanups {
    private final Scheduler scheduler;
    private final Runnable onEmpty;
    private final Map<CompletableFuture<?>, Long> deadlines = new HashMap<>();
    private CompletableFuture<Boolean> drained = CompletableFuture.completedFuture(true);
    private boolean isClosed;

    Cleanups(Scheduler scheduler, Runnable onEmpty) {
        this.scheduler = scheduler;
        this.onEmpty = onEmpty;
    }

    void add(CompletableFuture<?> task, long deadlineIfClosed) {
        if (drained.isDone()) {
            drained = new CompletableFuture<>();
        }
        // The removal is deferred, because another callback of the task may add a successor.
        scheduler.whenOnLoop(task, (value, error) -> remove(task));
        deadlines.put(task, deadlineIfClosed);
        if (isClosed) {
            cancelAt(task, deadlineIfClosed);
        }
    }

    /** Completes when no task is left. */
    CompletableFuture<Boolean> drained() {
        return drained;
    }

    void close() {
        isClosed = true;
        deadlines.forEach(this::cancelAt);
    }

    private void cancelAt(CompletableFuture<?> task, long deadline) {
        var timer = scheduler.schedule(deadline - scheduler.now(), () -> task.cancel(false));
        scheduler.whenOnLoop(task, (value, error) -> {
            timer.cancel();
            remove(task);
        });
    }

    private void remove(CompletableFuture<?> task) {
        if (deadlines.remove(task) != null && deadlines.isEmpty()) {
            drained.complete(true);
            onEmpty.run();
        }
    }
}
