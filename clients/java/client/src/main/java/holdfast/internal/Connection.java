package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import holdfast.internal.manager.Constants;
import holdfast.internal.manager.Event.NodeState;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;

/** A connection to one address, from the start of its dial. It encodes attempts, and never selects a node. */
abstract sealed class Connection permits StreamConnection, HttpConnection {
    /** Nodes reject a shorter poll. */
    static final long MIN_POLL = 1_000;

    private static final long DRAIN_MILLIS = 30_000;

    final Cluster cluster;
    final Scheduler scheduler;
    final long id;
    final Node node;
    final long dialedAt;
    final Set<Attempt> waits = new LinkedHashSet<>();
    NodeState state = NodeState.UNKNOWN;
    boolean hasOpened;
    boolean isClosed;
    /** Whether a call has had a definite response. */
    boolean hasServed;
    /** The status of the latest report of lost locks. */
    CompletableFuture<Integer> report = CompletableFuture.completedFuture(204);

    private final Set<Attempt> requests = new LinkedHashSet<>();
    private Timer drainTimer = Timer.NONE;

    Connection(Cluster cluster, long id, Node node) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
        this.id = id;
        this.node = node;
        this.dialedAt = scheduler.now();
        cluster.outage.onSend(node);
    }

    /** Queues an attempt. Its result arrives in a later task. */
    abstract void enqueue(Attempt attempt);

    /** Ends an attempt that its call no longer needs, if the transport can. */
    abstract void cancel(Attempt attempt);

    /** Returns the status of the response. The result may never complete. */
    abstract CompletableFuture<Integer> sendReport(Request request);

    /** Frees the sockets and timers that belong to no attempt. */
    abstract void dispose();

    void tick() {}

    /** Called when a request gets a 401. Unless that is conclusive, it ends the connection and returns true. */
    boolean leaveAfterRejection(Response response) {
        return false;
    }

    final boolean isOpen() {
        return hasOpened && !isClosed;
    }

    /** Returns whether the manager still knows the connection. */
    final boolean isManaged() {
        return !isClosed && drainTimer.equals(Timer.NONE);
    }

    final boolean hasRequests() {
        return !requests.isEmpty();
    }

    final boolean hasSameNodeAs(Connection other) {
        return node.equals(other.node) && state.node().equals(other.state.node());
    }

    final void send(Attempt attempt) {
        (attempt.call.lane == Lane.WAIT ? waits : requests).add(attempt);
        cluster.outage.onSend(node);
        enqueue(attempt);
    }

    final void remove(Attempt attempt) {
        (attempt.call.lane == Lane.WAIT ? waits : requests).remove(attempt);
        if (!drainTimer.equals(Timer.NONE) && requests.isEmpty() && waits.isEmpty()) {
            drain();
        }
    }

    /** Closes the connection when all attempts have ended, or when the waits have had time to move. */
    final void drain() {
        drainTimer.cancel();
        long delay = requests.isEmpty() && waits.isEmpty() ? 0 : DRAIN_MILLIS + waits.size() * Constants.HTTP_WAIT;
        drainTimer = isClosed ? Timer.NONE : scheduler.schedule(delay, () -> close("no response"));
    }

    final void close(String reason) {
        close(new IOException(reason));
    }

    /** Can be repeated, because an internal error may have interrupted an earlier call. */
    final void close(Throwable cause) {
        isClosed = true;
        drainTimer.cancel();
        dispose();
        cluster.driver.onClosed(this);
        List.copyOf(requests).forEach(attempt -> attempt.fail(cause));
        List.copyOf(waits).forEach(attempt -> attempt.fail(cause));
    }

    /** Closes the connection after a failure that the manager must learn of. */
    final void fail(Throwable cause) {
        if (!isClosed) {
            close(cause);
            cluster.driver.onFailure(this, cause);
        }
    }

    /** Turns a longer wait into a long poll of this length. */
    static void limitToPoll(Request request, long length) {
        if (request.fields().number("waitMs") > length) {
            request.fields().with("waitMs", Millis.FOREVER).with("pollMs", length);
        }
    }

    /** Sends an HTTP request to the address. Its socket closes if all the attempts that it carries end first. */
    final void exchange(List<Attempt> carried, Request request, BiConsumer<Response, Throwable> onResult) {
        long sentAt = scheduler.now();
        CompletableFuture<Response> sent = cluster.transport.send(node, request);
        var remaining = new AtomicInteger(carried.size());
        for (Attempt attempt : carried) {
            attempt.markSent(sentAt);
            attempt.onEnd(() -> {
                if (remaining.decrementAndGet() == 0) {
                    sent.cancel(false);
                }
            });
        }
        scheduler.whenOnLoop(sent, (response, error) -> {
            // A wait that a resend has replaced gets 504, which says nothing about the other sockets.
            boolean isReplaced = error == null && request.isWait() && response.is("outcome-unknown");
            if (!sent.isCancelled() && !isReplaced && (error != null || response.status() >= 500)) {
                cluster.transport.discardConnections(node, sentAt);
            }
            if (error == null) {
                cluster.driver.onMessage(this);
            }
            onResult.accept(response, error);
        });
    }
}
