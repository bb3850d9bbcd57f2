package holdfast.internal;

import static java.util.stream.Collectors.joining;

import holdfast.HoldfastException;
import holdfast.UnavailableException;
import holdfast.internal.Scheduler.Timer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Retries one request across the nodes until a node accepts or rejects it.
 *
 * <p>A duplicate of a request never affects another grant, so a request can be sent to several nodes. If a node is slow,
 * the request also goes to the next one, and the first attempt stays open. That matters for waiters: a node removes a
 * waiter from the queue when its connection closes, unless a newer attempt has taken over its place.
 */
final class Call {
    private static final int MAX_ATTEMPTS_IN_FLIGHT = 6;
    private static final long MAX_TIMEOUT = 4_000;
    private static final long FIRST_BACKOFF = 50;
    private static final long PROBE_AFTER = 500;
    private static final long WARN_AFTER = 3_000;
    private static final long MIN_WARNING_INTERVAL = 30_000;
    /** Each request of a burst may need a TLS handshake, and all of those compete for the processors. */
    private static final long TIMEOUT_PER_CONCURRENT_CALL = 100;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final Nodes nodes;
    private final Function<Node, Request> requests;
    private final long deadline;
    private final CompletableFuture<Response> result = new CompletableFuture<>();
    private final List<Attempt> inFlight = new ArrayList<>();
    private final Map<String, String> failures = new TreeMap<>();
    private final Runnable pacedRetry = this::retryAtNextNode;
    private final Runnable pacedMove = this::moveToPreferredNode;

    private long timeout;
    private long maxSilence = Millis.FOREVER;
    /** For a batch renewal: when the first of its leases ends. */
    private long leaseEndsAt = -Millis.FOREVER;

    private boolean isUrgent;
    private boolean isLongPoll;
    private Consumer<CompletableFuture<Response>> onSurplus = attempt -> attempt.cancel(false);
    private Runnable probe = () -> {};
    private Runnable leaveLimiter = () -> {};
    private Runnable unsubscribe = () -> {};
    private Timer nextAttempt = Timer.NONE;
    private Timer overdue = Timer.NONE;

    /** Whether the latest attempt got its first 504, as it does if a slow node commits an older attempt last. */
    private boolean wasSuperseded;

    private int attempts;
    private int quickFailures;
    private Node target;
    /** The preferred node, as last seen. */
    private Node origin;
    /** The last attempt that was sent before {@link #origin} was preferred. */
    private int staleThrough;
    /** The latest failure, if that was a 429. */
    private @Nullable Response overloaded;

    private @Nullable Throwable lastError;
    private long responsesAtFailure;
    private long warnAt = Millis.FOREVER;

    private record Attempt(int number, Node node, Request request, long sentAt, CompletableFuture<Response> response) {}

    /** The function is called for each attempt, and the timeout applies to each attempt. */
    Call(Cluster cluster, Function<Node, Request> requests, long timeout, long deadline) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
        this.nodes = cluster.nodes;
        this.requests = requests;
        this.timeout = timeout;
        this.deadline = deadline;
        this.origin = nodes.preferred();
        this.target = origin;
    }

    /** Declares that a lease of this TTL depends on the call, which therefore does not wait for {@code Retry-After}. */
    Call urgent(long ttl) {
        maxSilence = ttl / 4;
        isUrgent = true;
        return this;
    }

    /** Declares that the call is a batch renewal, and when the first of its leases ends. */
    Call batch(long leaseEndsAt) {
        this.leaseEndsAt = leaseEndsAt;
        return this;
    }

    /** Sets an action that sends another request to reveal a slow node, because a long poll cannot. */
    Call probedBy(Runnable probe) {
        this.probe = probe;
        return this;
    }

    /** Sets the new owner of each attempt that the call no longer needs. By default, such an attempt is canceled. */
    Call onSurplus(Consumer<CompletableFuture<Response>> owner) {
        onSurplus = owner;
        return this;
    }

    /**
     * Returns a node's definite response, which may be a rejection. Without one by the deadline, the result fails with
     * a {@link HoldfastException}. Completing the result ends all attempts.
     */
    CompletableFuture<Response> start() {
        cluster.add(this);
        scheduler.when(result, (response, error) -> cleanUp());
        begin();
        return result;
    }

    CompletableFuture<Response> start(Limiter limiter) {
        cluster.add(this);
        scheduler.when(result, (response, error) -> cleanUp());
        nextAttempt = scheduler.schedule(
                deadline - scheduler.now(),
                () -> result.completeExceptionally(new UnavailableException(
                        "no node is available: " + limiter.running() + " earlier requests are still unanswered")));
        leaveLimiter = limiter.enter(this::begin);
        return result;
    }

    /** Fails the call after an internal error, which may have interrupted an earlier cleanup. */
    void abort(RuntimeException error) {
        result.completeExceptionally(error);
        cleanUp();
    }

    private void begin() {
        nodes.refresh(false);
        origin = nodes.preferred();
        unsubscribe = nodes.subscribe(this::onFailover);
        send(origin);
    }

    private void cleanUp() {
        cancelTimers();
        unsubscribe.run();
        inFlight.forEach(attempt -> onSurplus.accept(attempt.response));
        inFlight.clear();
        leaveLimiter.run();
        cluster.remove(this);
    }

    private void cancelTimers() {
        nextAttempt.cancel();
        overdue.cancel();
        cluster.pacer.remove(pacedRetry);
        cluster.pacer.remove(pacedMove);
    }

    private void send(Node node) {
        cancelTimers();
        if (inFlight.size() == MAX_ATTEMPTS_IN_FLIGHT) {
            // The oldest attempt stays, so that a response can arrive however slow the nodes are.
            onSurplus.accept(inFlight.remove(1).response);
        }
        target = node;
        Request request = requests.apply(node);
        long now = scheduler.now();
        var attempt = new Attempt(++attempts, node, request, now, cluster.transport.send(node, request));
        inFlight.add(attempt);
        scheduler.whenOnLoop(attempt.response, (response, error) -> onResult(attempt, response, error));
        nextAttempt = scheduler.schedule(silentAt(attempt) - now, () -> onSilence(attempt));
        isLongPoll = request.blocks() > 0;
        if (isLongPoll) {
            long responses = cluster.responses;
            overdue = scheduler.schedule(PROBE_AFTER, () -> {
                if (cluster.responses == responses) {
                    probe.run();
                }
            });
        } else {
            overdue = scheduler.schedule(Math.max(Hedger.MIN_DELAY, batchResendDelay(attempt)), () -> hedge(attempt));
        }
    }

    /**
     * Returns how long an attempt of a batch renewal waits at least. In a busy cluster, each duplicate delays the next
     * batch, so only one is sent early, and only if the previous batch was much faster.
     */
    private long batchResendDelay(Attempt attempt) {
        long delay = (leaseEndsAt - attempt.sentAt) / 2;
        return inFlight.size() > 1 ? delay : Math.min(delay, 2 * cluster.batchLatency);
    }

    /** The timeout grows while responses are slow. A retry before the hedge would also defeat the hedge delay. */
    private long silentAt(Attempt attempt) {
        long afterHedge = attempts < nodes.all().size() ? cluster.hedger.delay(scheduler.now()) + Hedger.MIN_DELAY : 0;
        long forBurst = isUrgent ? 0 : TIMEOUT_PER_CONCURRENT_CALL * Math.min(cluster.load(), Limiter.MAX_CALLS);
        long wanted = Math.max(Math.max(afterHedge, forBurst), cluster.hedger.normalSilence());
        long allowed = Math.min(maxSilence, (deadline - attempt.sentAt) / 3);
        long silence = Math.max(Math.max(timeout, batchResendDelay(attempt)), Math.min(wanted, allowed));
        return Math.min(attempt.sentAt + attempt.request.blocks() + silence, deadline);
    }

    private void retryInTurn() {
        if (needsPacing(nextNode())) {
            nextAttempt = scheduler.schedule(deadline - scheduler.now(), pacedRetry);
            cluster.pacer.add(pacedRetry);
        } else {
            retryAtNextNode();
        }
    }

    private void retryAtNextNode() {
        retry(nextNode());
    }

    /** Only the preferred node is watched for slowness, so a waiter leaves its stream only if that node has failed it. */
    private Node nextNode() {
        Node next = nodes.after(target);
        boolean mayLeave = target.equals(origin) && !wasSuperseded && !nodes.isAvoided(next);
        boolean staysOnStream = isLongPoll && !mayLeave && cluster.transport.isStreaming();
        return staysOnStream || staleThrough == attempts ? origin : next;
    }

    private boolean needsPacing(Node node) {
        return isLongPoll && cluster.transport.isHttpOnly(node);
    }

    private void moveToPreferredNode() {
        if (!origin.equals(target)) {
            retry(origin);
        }
    }

    private void retry(Node node) {
        long now = scheduler.now();
        if (now >= deadline) {
            result.completeExceptionally(failure());
            return;
        }
        if (!hasFailed()) {
            warnAt = Millis.FOREVER;
        } else if (now < warnAt) {
            warnAt = Math.min(warnAt, now + WARN_AFTER);
        } else if (!cluster.hasWarned && now >= cluster.quietUntil) {
            cluster.hasWarned = true;
            cluster.quietUntil = now + MIN_WARNING_INTERVAL;
            scheduler.warn(failure().getMessage() + "; still trying");
        }
        send(node);
    }

    private void hedge(Attempt attempt) {
        Node next = nodes.after(target);
        for (int skipped = 1; skipped < nodes.all().size() && nodes.isAvoided(next); skipped++) {
            next = nodes.after(next);
        }
        boolean isUsed = inFlight.stream().map(Attempt::node).anyMatch(next::equals);
        if (attempts >= nodes.all().size() || isUsed) {
            return;
        }
        long left = cluster.hedger.admit(attempt.sentAt, scheduler.now());
        if (left > 0) {
            overdue = scheduler.schedule(left, () -> hedge(attempt));
        } else {
            retry(next);
        }
    }

    /** Follows another call's failover. This moves a waiter, whose long poll is always slow, off a frozen node. */
    private void onFailover() {
        boolean isBackingOff = inFlight.stream().noneMatch(attempt -> attempt.number == attempts);
        if (result.isDone() || (overloaded != null && !isUrgent && isBackingOff)) {
            return; // An account's limit applies at every node.
        }
        origin = nodes.preferred();
        if (origin.equals(target)) {
            staleThrough = attempts - 1;
        } else {
            staleThrough = attempts;
            if (needsPacing(origin)) {
                cluster.pacer.add(pacedMove);
            } else {
                retry(origin);
            }
        }
    }

    private void onSilence(Attempt latest) {
        long left = silentAt(latest) - scheduler.now();
        if (left > 0) {
            nextAttempt = scheduler.schedule(left, () -> onSilence(latest));
            return;
        }
        for (Attempt attempt : inFlight) {
            recordFailure(attempt.node, "no response", null);
            cluster.transport.discardConnections(attempt.node, latest.sentAt);
        }
        if (!isUrgent && latest.request.blocks() == 0 && attempts >= nodes.all().size()) {
            timeout = Math.min(2 * timeout, MAX_TIMEOUT); // All nodes are slow, and retries add to their load.
        }
        retryInTurn();
    }

    private void onResult(Attempt attempt, @Nullable Response response, @Nullable Throwable error) {
        if (!inFlight.remove(attempt)) {
            if (response != null) {
                response.discard();
            }
            return;
        }
        boolean isLatest = attempt.number == attempts;
        if (response == null) {
            lastError = error;
            cluster.transport.discardConnections(attempt.node, attempt.sentAt);
        } else {
            nodes.recordVersion(response);
            if (attempt.request.isAnsweredBy(response)) {
                // A 202 for an older attempt must not cancel the latest attempt, which holds the place in the queue.
                if (isLatest || response.status() != 202) {
                    accept(attempt, response);
                }
                return;
            }
        }
        // A long poll that a later attempt has replaced ends with an error, which is not a failure.
        if (isLatest || attempt.request.blocks() == 0) {
            String status = response == null
                    ? ""
                    : response.status() + " " + response.body().string("detail");
            recordFailure(attempt.node, error == null ? "status " + status.strip() : describe(error), response);
        }
        if (isLatest) {
            wasSuperseded = !wasSuperseded && response != null && response.is("outcome-unknown");
            quickFailures = scheduler.now() - attempt.sentAt < PROBE_AFTER ? quickFailures + 1 : 0;
            backOff(response);
        }
    }

    private void accept(Attempt attempt, Response response) {
        cluster.accessFailures.record(attempt.request, response);
        if (attempt.request.blocks() == 0) {
            cluster.hedger.onResponse(scheduler.now() - attempt.sentAt);
        }
        cluster.responses++;
        cluster.hasWarned = false;
        unsubscribe.run();
        if (attempt.number > staleThrough) {
            nodes.failOver(origin, attempt.node);
            nodes.recordVersion(response);
        }
        result.complete(response);
    }

    /** Retries at once within a round over all nodes. Between rounds, jitter spreads the clients' reconnects. */
    private void backOff(@Nullable Response response) {
        int count = nodes.all().size();
        boolean endsRound = attempts % count == 0;
        long limit = endsRound ? Math.min(FIRST_BACKOFF << Math.min(attempts / count - 1, 10), timeout) : 0;
        if (isLongPoll && cluster.transport.isStreaming()) {
            // No pacer limits such a wait, and its earlier attempts may belong to other outages.
            limit = quickFailures < 2 ? 0 : Math.min(FIRST_BACKOFF << Math.min(quickFailures - 1, 10), timeout);
        }
        long delay = limit - Millis.jitter(limit / 2);
        if (response != null && !isUrgent && (endsRound || response.status() == 429)) {
            delay += response.retryAfter() + Millis.jitter(response.retryAfter() / 4);
        }
        long left = deadline - scheduler.now();
        if (overloaded != null && !isUrgent) {
            if (delay + timeout >= left) {
                result.completeExceptionally(failure()); // A retry might get no response, which would hide the cause.
                return;
            }
            leaveLimiter.run();
        }
        cancelTimers();
        nextAttempt = scheduler.schedule(Math.min(delay, left), this::retryInTurn);
    }

    private void recordFailure(Node node, String failure, @Nullable Response response) {
        failures.put(node.toString(), failure);
        responsesAtFailure = cluster.responses;
        overloaded = response != null && response.status() == 429 && response.isProblem() ? response : null;
        nodes.refresh(true);
    }

    /** A waiter has recovered if a long poll is open, and the cluster has responded to any call since the failure. */
    private boolean hasFailed() {
        boolean isWaiting = inFlight.stream().anyMatch(attempt -> attempt.request.blocks() > 0);
        return !failures.isEmpty() && !(isWaiting && cluster.responses > responsesAtFailure);
    }

    private HoldfastException failure() {
        if (overloaded != null) {
            return overloaded.rejection();
        }
        String causes = failures.entrySet().stream()
                .map(failure -> failure.getKey() + " (" + failure.getValue() + ")")
                .collect(joining(", "));
        var failure = new UnavailableException("no node is available: " + (causes.isEmpty() ? "no response" : causes));
        if (lastError != null) {
            failure.initCause(Futures.unwrap(lastError));
        }
        return failure;
    }

    static String describe(Throwable error) {
        Throwable cause = Futures.unwrap(error);
        return cause.getMessage() != null ? cause.getMessage() : cause.toString();
    }
}
