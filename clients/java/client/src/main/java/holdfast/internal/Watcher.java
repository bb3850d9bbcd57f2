package holdfast.internal;

import holdfast.Holder;
import holdfast.LockEvent;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads events on demand from one node at a time, and resumes after the last event when it changes the node. */
final class Watcher {
    /** How long a stream may be silent. A node sends a message at least every 15 seconds. */
    private static final long IDLE_TIMEOUT = 20_000;

    private static final long MAX_RECONNECT_DELAY = 100;
    private static final Set<String> CHANGES_OF_HOLDER = Set.of("granted", "released", "expired");

    /** Fails when the watch ends. Any thread may wait for it, but only the event loop completes it. */
    final CompletableFuture<Boolean> closed = new CompletableFuture<>();

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final String prefix;
    private @Nullable Response stream;
    private @Nullable CompletableFuture<Response> call;
    private @Nullable CompletableFuture<Response> probe;
    private @Nullable CompletableFuture<?> awaited;
    private Runnable unsubscribe = () -> {};
    private boolean isFirstMessage;
    private String lastId = "";
    private boolean isLeaderStale = true;
    private long leaderToken = -1;

    Watcher(Cluster cluster, String prefix) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
        this.prefix = Request.requireUnicode("prefix", prefix);
        scheduler.when(closed, (never, error) -> {
            disconnect();
            if (call != null) {
                call.cancel(false);
            }
            failAwaited(error);
        });
    }

    CompletableFuture<Watcher> open() {
        CompletableFuture<Watcher> result = expect();
        connect(scheduler.now() + Acquisition.REQUEST_TIMEOUT, () -> result.complete(this));
        return result;
    }

    CompletableFuture<LockEvent> nextEvent() {
        CompletableFuture<LockEvent> result = expect();
        read(result::complete);
        return result;
    }

    /** Treats the prefix as the name of an election, and returns its leader as soon as that has changed. */
    CompletableFuture<Optional<Holder>> nextLeader() {
        CompletableFuture<Optional<Holder>> result = expect();
        findLeader(result);
        return result;
    }

    /** Returns a future whose failure or cancellation ends the watch, and the reverse. */
    private <T> CompletableFuture<T> expect() {
        var result = new CompletableFuture<T>();
        awaited = result;
        scheduler.when(result, (value, error) -> {
            if (error != null) {
                closed.completeExceptionally(error);
            }
        });
        if (closed.isDone()) {
            scheduler.when(closed, (never, error) -> failAwaited(error));
        }
        return result;
    }

    private void failAwaited(Throwable error) {
        if (awaited != null) {
            awaited.completeExceptionally(error);
        }
    }

    private void findLeader(CompletableFuture<Optional<Holder>> result) {
        if (!isLeaderStale) {
            read(event -> {
                isLeaderStale = event.type().equals("gap")
                        || (event.name().equals(prefix) && CHANGES_OF_HOLDER.contains(event.type()));
                findLeader(result);
            });
            return;
        }
        send(Request.holders(prefix), Millis.FOREVER, response -> {
            isLeaderStale = false;
            Optional<Holder> leader = response.holders().stream().findFirst();
            long token = leader.map(Holder::token).orElse(0L);
            if (token == leaderToken) {
                findLeader(result);
            } else {
                leaderToken = token;
                result.complete(leader);
            }
        });
    }

    private void read(Consumer<LockEvent> consumer) {
        Response current = stream;
        EventSource events = current == null ? null : current.events();
        if (current == null || events == null) {
            connect(Millis.FOREVER, () -> read(consumer));
            return;
        }
        var idle = scheduler.schedule(IDLE_TIMEOUT, events::close);
        scheduler.whenOnLoop(events.next(), (event, error) -> {
            idle.cancel();
            boolean wasFirst = isFirstMessage;
            isFirstMessage = false;
            if (error != null || event.type().equals("cut-off")) {
                disconnect();
                scheduler.schedule(Millis.jitter(MAX_RECONNECT_DELAY), () -> read(consumer));
                return;
            }
            lastId = event.id().isEmpty() ? lastId : event.id();
            if (!event.type().equals("at")) {
                consumer.accept(event);
                return;
            }
            if (!wasFirst) {
                leaveIfNotReady(current);
            }
            read(consumer);
        });
    }

    private void connect(long deadline, Runnable then) {
        send(Request.events(prefix, lastId), deadline, response -> {
            stream = response;
            isFirstMessage = true;
            // Another call detects a frozen node much sooner than the idle timeout does.
            unsubscribe = cluster.driver.subscribe(response::discard);
            then.run();
        });
    }

    private void disconnect() {
        unsubscribe.run();
        if (probe != null) {
            probe.cancel(false);
        }
        if (stream != null) {
            stream.discard();
            stream = null;
        }
    }

    private void send(Request request, long deadline, Consumer<Response> onSuccess) {
        if (closed.isDone()) {
            return;
        }
        call = cluster.call(request.op() == Op.EVENTS ? Lane.WATCH : Lane.REQUEST, request, deadline);
        scheduler.when(call, (response, error) -> {
            if (error != null || response.isRejection()) {
                closed.completeExceptionally(error != null ? error : response.rejection());
            } else {
                onSuccess.accept(response);
            }
        });
    }

    /** A node that is partitioned from the others keeps its streams open, but has no new events. */
    private void leaveIfNotReady(Response idle) {
        if (closed.isDone() || (probe != null && !probe.isDone())) {
            return;
        }
        var sent = cluster.transport.send(idle.node(), Request.READY);
        probe = sent;
        var timeout = scheduler.schedule(Acquisition.REQUEST_TIMEOUT, () -> sent.cancel(false));
        scheduler.whenOnLoop(sent, (response, error) -> {
            timeout.cancel();
            if (response != null && response.status() == 503 && idle.equals(stream)) {
                // As a call, the check fails until the manager has found a node that is ready.
                probe = cluster.call(Lane.REQUEST, Request.READY, scheduler.now() + Acquisition.REQUEST_TIMEOUT);
                scheduler.when(probe, (ready, failure) -> idle.discard());
            }
        });
    }
}
