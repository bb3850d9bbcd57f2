package holdfast.internal;

import holdfast.LockEvent;
import java.io.EOFException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;

/** Parses server-sent events. It reads one message ahead, so a slow consumer slows the connection and uses no memory. */
final class EventStream implements EventSource, Flow.Subscriber<String> {
    private final Scheduler scheduler;
    private final Runnable onClosed;
    private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
    private final CompletableFuture<LockEvent> first = new CompletableFuture<>();
    private CompletableFuture<LockEvent> upcoming = first;
    private boolean isClosed;

    // The message that is being parsed. The publisher never calls onNext concurrently.
    private String id = "";
    private String type = "";
    private String data = "";

    EventStream(Scheduler scheduler, Runnable onClosed) {
        this.onClosed = onClosed;
        this.scheduler = scheduler;
    }

    /** Completes when the first message has arrived. */
    CompletableFuture<LockEvent> opened() {
        return first;
    }

    @Override
    public CompletableFuture<LockEvent> next() {
        return upcoming().thenApply(event -> {
            synchronized (this) {
                upcoming = isClosed ? CompletableFuture.failedFuture(new EOFException()) : new CompletableFuture<>();
            }
            subscription.thenAcceptAsync(lines -> lines.request(1), scheduler::offload);
            return event;
        });
    }

    private synchronized CompletableFuture<LockEvent> upcoming() {
        return upcoming;
    }

    @Override
    public void close() {
        synchronized (this) {
            isClosed = true;
        }
        upcoming().completeExceptionally(new EOFException());
        subscription
                .thenAcceptAsync(Flow.Subscription::cancel, scheduler::offload)
                .thenRun(onClosed);
    }

    @Override
    public void onSubscribe(Flow.Subscription lines) {
        subscription.complete(lines);
        lines.request(1);
    }

    @Override
    public void onNext(String line) {
        if (line.isEmpty() && !type.isEmpty()) {
            LockEvent event = EventSource.event(id, type, Json.parse(data));
            id = "";
            type = "";
            data = "";
            upcoming().complete(event);
            return;
        }
        String value = line.substring(line.indexOf(':') + 1).strip();
        if (line.startsWith("id:")) {
            id = value;
        } else if (line.startsWith("event:")) {
            type = value;
        } else if (line.startsWith("data:")) {
            data += value;
        }
        subscription.join().request(1);
    }

    @Override
    public void onError(Throwable error) {
        close();
    }

    @Override
    public void onComplete() {
        close();
    }
}
