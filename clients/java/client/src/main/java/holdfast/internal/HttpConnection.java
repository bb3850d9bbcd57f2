package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import holdfast.internal.manager.Constants;
import holdfast.internal.manager.Event;
import holdfast.internal.manager.Event.Failure;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Plain HTTP to one address. It limits its sockets, sends renewals in batches, and turns waits into long polls. */
final class HttpConnection extends Connection {
    /** For requests. Renewals have as many again, and each wait has its own. */
    static final int HTTP_SOCKETS = 64;
    /** One fault affects all waits at once, so they are resent in bursts of this size. */
    static final int HTTP_WAIT_BURST = 16;
    /** Keeps a batch and its response under 32 KiB. */
    private static final int MAX_BATCH_SIZE = 500;

    private static final long LONG_POLL_MILLIS = 30_000;
    /** How late the response to a poll may be before the wait is resent. */
    private static final long POLL_GRACE_MILLIS = 1_500;
    /** How long a report may outlast its connection. */
    private static final long REPORT_LINGER = 1_000;

    private final Sockets requestSockets = new Sockets();
    private final Sockets renewalSockets = new Sockets();
    private final Queue<Attempt> unbatched = new ArrayDeque<>();
    private final Queue<Attempt> resentWaits = new ArrayDeque<>();
    private int batchSize = MAX_BATCH_SIZE;
    /** Whether a batch has been overdue, and none has succeeded since. */
    private boolean areBatchesSuspect;

    private boolean hasFailed;
    private int waitBudget = HTTP_WAIT_BURST;
    private Timer refill = Timer.NONE;
    private @Nullable CompletableFuture<Response> probe;

    HttpConnection(Cluster cluster, long id, Node node) {
        super(cluster, id, node);
    }

    /**
     * Starts without idle sockets. A large resend to the same address first waits for one request, because more
     * sockets would sustain the backlog of a server that accepts them slowly.
     */
    void open() {
        cluster.transport.disconnect(node);
        if (cluster.driver.active() instanceof HttpConnection active
                && active.node.equals(node)
                && cluster.dispatcher.pendingExceptRenewals() > HTTP_WAIT_BURST) {
            probe = cluster.transport.send(node, Request.READY);
            scheduler.whenOnLoop(probe, (response, error) -> reportOpened()); // A gateway might block this route.
        } else {
            reportOpened();
        }
    }

    private void reportOpened() {
        if (!isClosed) {
            hasOpened = true;
            cluster.driver.report(new Event.Opened(id, state));
        }
    }

    /** Tests HTTP on a new socket, and then closes. */
    void probe() {
        cluster.transport.disconnect(node);
        probe = cluster.transport.send(node, Request.READY);
        scheduler.whenOnLoop(probe, (response, error) -> {
            if (error != null || Response.isTransient(response.status())) {
                fail(error != null ? error : new IOException("status " + response.status()));
            } else if (!isClosed) {
                cluster.driver.onMessage(this);
                drain();
                cluster.driver.report(new Event.Opened(id, state));
            }
        });
    }

    @Override
    void enqueue(Attempt attempt) {
        Call call = attempt.call;
        if (call.lane != Lane.RENEWAL && call.firstSentAt < Millis.FOREVER) {
            sendRenewals(); // Otherwise the server would accept their sockets after those of all resends.
        }
        if (call.lane == Lane.RENEWAL) {
            if (unbatched.isEmpty()) {
                scheduler.execute(this::sendRenewals); // The tasks that are already due can join the batch.
            }
            unbatched.add(attempt);
        } else if (call.lane != Lane.WAIT) {
            requestSockets.add(attempt);
        } else if (call.firstSentAt == Millis.FOREVER) {
            poll(attempt);
        } else {
            resentWaits.add(attempt);
            resendWaits();
        }
    }

    @Override
    void cancel(Attempt attempt) {
        attempt.end();
    }

    @Override
    CompletableFuture<Integer> sendReport(Request request) {
        return Futures.map(cluster.transport.send(node, request), Response::status);
    }

    @Override
    boolean leaveAfterRejection(Response response) {
        boolean isKeyKnown = response.body().isTrue("keyKnown");
        if (!hasServed && isManaged() && !cluster.driver.recordRejection(this, isKeyKnown)) {
            hasFailed = true;
            drain();
            cluster.driver.abandon(this, Failure.UNREACHABLE);
        }
        return !hasServed && !isManaged();
    }

    @Override
    void dispose() {
        if (!report.isDone()) {
            scheduler.schedule(REPORT_LINGER, () -> report.cancel(false));
        }
        refill.cancel();
        if (probe != null) {
            probe.cancel(false);
        }
    }

    /** The open sockets of an unreachable address may still work, so the connection drains. */
    private void onError(Attempt attempt, Throwable error) {
        if (!hasFailed && !isClosed && HttpTransport.classify(error) == Failure.UNREACHABLE) {
            hasFailed = true;
            drain();
            cluster.driver.onFailure(this, error);
        }
        attempt.fail(error);
    }

    // Waits

    private void resendWaits() {
        while (waitBudget > 0 && !resentWaits.isEmpty()) {
            Attempt next = resentWaits.remove();
            if (next.isOver) {
                continue;
            }
            if (waitBudget-- == HTTP_WAIT_BURST) {
                refill = scheduler.schedule(HTTP_WAIT_BURST * Constants.HTTP_WAIT, () -> {
                    waitBudget = HTTP_WAIT_BURST;
                    resendWaits();
                });
            }
            poll(next);
        }
    }

    private void poll(Attempt attempt) {
        Call call = attempt.call;
        Request request = call.request.get();
        long left = request.fields().number("waitMs");
        // If a response with a grant is lost, the lock is idle until the next poll. A crash costs as much time.
        long length = Math.max(MIN_POLL, Math.min(call.ttl, LONG_POLL_MILLIS));
        limitToPoll(request, length);
        long sentAt = scheduler.now();
        Timer overdue = scheduler.schedule(Math.min(left, length) + POLL_GRACE_MILLIS, () -> {
            if (call.isLatest(attempt)) {
                cluster.transport.discardConnections(node, sentAt);
                call.send();
                cluster.driver.report(new Event.Failing(id)); // The address may pass renewals, but no long polls.
            }
        });
        exchange(List.of(attempt), request, (response, error) -> {
            overdue.cancel();
            if (error != null) {
                onError(attempt, error);
            } else if (response.status() == 202
                    && response.body().has("expiresInMs")
                    && call.isLatest(attempt)
                    && !attempt.isOver) {
                attempt.cleanUp();
                poll(attempt);
            } else {
                attempt.respond(request, response);
            }
        });
    }

    // Renewals

    private void sendRenewals() {
        while (!unbatched.isEmpty() && renewalSockets.used < HTTP_SOCKETS) {
            var batch = new ArrayList<Attempt>();
            while (!unbatched.isEmpty() && batch.size() < batchSize) {
                Attempt next = unbatched.remove();
                if (next.call.request.get().fields().has("ttlMs")) {
                    renewalSockets.add(next); // A batch cannot change a TTL.
                } else if (!next.isOver) {
                    batch.add(next);
                }
            }
            if (batch.size() > 1) {
                sendBatch(batch);
            } else {
                batch.forEach(renewalSockets::add);
            }
        }
    }

    /**
     * A gateway may block the route in any way, so renewals that have been unanswered for a quarter of their TTL are
     * also sent singly. They still join batches, which are much faster after an outage.
     */
    private void sendBatch(List<Attempt> batch) {
        long now = scheduler.now();
        long singlyAt = batch.stream()
                .mapToLong(each -> Math.min(each.call.firstSentAt, now) + each.call.ttl / 4)
                .min()
                .orElseThrow();
        var overdue = new AtomicBoolean();
        Timer fallback = scheduler.schedule(areBatchesSuspect ? 0 : singlyAt - now, () -> {
            overdue.set(true);
            areBatchesSuspect = true;
            testRoute(batch);
        });
        var sessions = batch.stream().map(each -> each.call.request.get().fields());
        var request = new Request(Op.RENEW_MANY, new Json().with("sessions", sessions.toList()));
        renewalSockets.send(batch, request, (response, error) -> {
            fallback.cancel();
            List<Json> results =
                    error == null && response.status() == 200 ? response.body().objects("results") : List.of();
            if (results.size() == batch.size()) {
                areBatchesSuspect = false;
                for (int i = 0; i < results.size(); i++) {
                    batch.get(i).respond(batch.get(i).call.request.get(), response.item(results.get(i)));
                }
            } else if (!overdue.get()) {
                onBatchFailure(batch, response, error);
            }
        });
    }

    private void onBatchFailure(List<Attempt> batch, Response response, @Nullable Throwable error) {
        if (error != null) {
            batch.forEach(each -> onError(each, error));
        } else if (Response.isTransient(response.status())) {
            batch.forEach(each -> each.respond(each.call.request.get(), response));
        } else if (response.status() == 413) {
            batchSize = (batch.size() + 1) / 2;
            unbatched.addAll(batch);
        } else {
            renewSingly(batch);
        }
    }

    /** Sends one renewal singly, and the others after its end, so that a slow server gets no socket per session. */
    private void testRoute(List<Attempt> batch) {
        var pending = batch.stream()
                .filter(each -> each.call.isLatest(each) && !each.isOver)
                .toList();
        if (!pending.isEmpty()) {
            Attempt first = pending.get(0);
            first.onEnd(() -> scheduler.execute(() -> renewSingly(pending)));
            renewalSockets.add(first);
        }
    }

    private void renewSingly(List<Attempt> batch) {
        batch.stream().filter(each -> each.call.isLatest(each)).forEach(renewalSockets::add);
    }

    /** A limited number of sockets, and the attempts that wait for one. */
    private final class Sockets {
        private final Queue<Attempt> queued = new ArrayDeque<>();
        private int used;

        void add(Attempt attempt) {
            queued.add(attempt);
            admit();
        }

        private void admit() {
            while (used < HTTP_SOCKETS && !queued.isEmpty()) {
                Attempt next = queued.remove();
                if (!next.isOver) {
                    Request request = next.call.request.get();
                    send(List.of(next), request, (response, error) -> {
                        if (error != null) {
                            onError(next, error);
                        } else {
                            next.respond(request, response);
                        }
                    });
                }
            }
        }

        void send(List<Attempt> carried, Request request, BiConsumer<Response, Throwable> onResult) {
            used++;
            exchange(carried, request, (response, error) -> {
                onResult.accept(response, error);
                used--;
                sendRenewals();
                admit();
            });
        }
    }
}
