package holdfast.internal;

import holdfast.HoldfastException;
import holdfast.internal.Scheduler.Timer;
import holdfast.internal.manager.Event;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One request, which is retried on the active connection until a node accepts or rejects it.
 *
 * <p>A resend leaves the older attempts open: they may still succeed, and closing an HTTP wait would withdraw it. Their
 * errors complete nothing, because the latest attempt may still take effect.
 */
final class Call {
    private static final int ATTEMPTS_MAX = 6;
    private static final long RETRY_MILLIS = 50;
    private static final long RETRY_MILLIS_MAX = 1_000;
    private static final long FAILURE_RESET_MILLIS = 5_000;

    final Lane lane;
    /** Returns the request of each attempt. */
    final Supplier<Request> request;

    final long ttl;
    final long deadline;
    final CompletableFuture<Response> result = new CompletableFuture<>();
    long firstSentAt = Millis.FOREVER;
    /** The session that the call renews, or in which it acquires. */
    @Nullable
    Session session;
    /** Whether the call is an acquire, other than one that fetches its grant again. */
    boolean isNewAcquire;
    /** Runs whenever an attempt is sent. */
    Runnable sendListener = () -> {};
    /** Receives each 429, and may end the call. */
    Consumer<Response> throttleListener = response -> {};

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final long startedAt;
    private final List<Attempt> attempts = new ArrayList<>();
    private @Nullable Attempt latest;
    private Timer backoff = Timer.NONE;
    private int failures;
    private long failingSince;
    private @Nullable Connection failedOn;
    /** The latest failure, if that was a node's 429. */
    private @Nullable Response overloaded;

    /** The TTL is that of the call's session. Both it and the deadline may be {@link Millis#FOREVER}. */
    Call(Cluster cluster, Lane lane, Supplier<Request> request, long ttl, long deadline) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
        this.lane = lane;
        this.request = request;
        this.ttl = ttl;
        this.deadline = deadline;
        startedAt = scheduler.now();
    }

    Call(Session session, Lane lane, Supplier<Request> request, long deadline) {
        this(session.cluster, lane, request, session.claim.ttl(), deadline);
        this.session = session;
    }

    /**
     * Returns a node's definite response, which may be a rejection. Without one by the deadline, the result fails with
     * a {@link HoldfastException}. Completing the result ends the call.
     */
    CompletableFuture<Response> start() {
        Timer expiry = deadline < Millis.FOREVER ? scheduler.schedule(deadline - startedAt, this::expire) : Timer.NONE;
        scheduler.when(result, (response, error) -> {
            expiry.cancel();
            backoff.cancel();
            attempts.forEach(this::abandon);
            cluster.dispatcher.remove(this);
        });
        cluster.dispatcher.submit(this);
        return result;
    }

    /** Starts an attempt, unless no connection is active. The next switch then sends the call. */
    void send() {
        backoff.cancel();
        if (latest != null && session != null) {
            session.cancelObsoleteCalls(); // The lease may have run out during a pause.
        }
        Connection active = cluster.driver.active();
        if (active == null || result.isDone()) {
            return;
        }
        if (latest != null && !latest.isSent()) {
            latest.end();
        }
        attempts.removeIf(attempt -> attempt.isOver);
        if (attempts.size() == ATTEMPTS_MAX) {
            abandon(attempts.remove(1)); // The oldest stays, so that a response can arrive however slow the nodes are.
        }
        latest = new Attempt(this, active);
        attempts.add(latest);
        active.send(latest);
    }

    /** Returns whether the call depends on this attempt. */
    boolean isLatest(Attempt attempt) {
        return attempt == latest && !result.isDone();
    }

    /** Returns whether the latest attempt was sent at least this long ago, and has no response. */
    boolean isUnansweredFor(long millis) {
        return latest != null && !latest.isOver && scheduler.now() - latest.sentAt >= millis;
    }

    boolean isOnActiveStream() {
        StreamConnection stream = cluster.driver.stream();
        return latest != null && stream != null && stream.carries(latest);
    }

    void resendIfUnansweredFor(long millis) {
        if (isUnansweredFor(millis)) {
            send();
        }
    }

    /** A gateway may block watches only, which must not move the sessions of a healthy stream. */
    boolean isHiddenFromManager() {
        return lane == Lane.WATCH && cluster.driver.stream() != null && cluster.renewer.size() > 0;
    }

    void endBackoff() {
        if (latest != null && latest.isOver) {
            send();
        }
    }

    private void abandon(Attempt attempt) {
        if (lane == Lane.OPEN && attempt.isSent() && !attempt.isOver) {
            cluster.surplusSessions.await(attempt);
        } else {
            attempt.connection.cancel(attempt);
        }
    }

    void onSent(long now) {
        firstSentAt = Math.min(firstSentAt, now);
        cluster.dispatcher.onSent(this);
        sendListener.run();
    }

    void onResponse(Attempt attempt, Request sent, Response response) {
        boolean isSuccess = sent.op().isSuccess(response);
        if (result.isDone()) {
            response.discard();
            if (isSuccess && lane == Lane.OPEN) {
                cluster.surplusSessions.end(response.body().string("session"));
            }
        } else if (isSuccess || (isLatest(attempt) && isConclusive(attempt, response))) {
            cluster.accessFailures.record(sent, response);
            if (sent.op() == Op.RENEW && response.deniesAccess()) {
                cluster.outage.record(attempt.connection, response);
            }
            cluster.dispatcher.onAnswered(attempt, response);
            result.complete(response);
            if (response.is("unauthenticated")) {
                cluster.dispatcher.rejectBacklog(response);
            }
        } else if (isLatest(attempt)) {
            cluster.outage.record(attempt.connection, response);
            overloaded = response.status() == 429 && response.isProblem() ? response : null;
            long delay = countFailure(attempt);
            if (response.status() != 429) {
                retry(attempt.connection, delay);
            } else if (sent.op() == Op.RENEW) {
                backoff = scheduler.schedule(delay, this::send); // A lease cannot wait for Retry-After.
            } else {
                throttleListener.accept(response);
                throttle(Math.max(delay, response.retryAfter()) + Millis.jitter(response.retryAfter() / 4));
            }
        }
    }

    private static boolean isConclusive(Attempt attempt, Response response) {
        return response.isFinalRejection()
                && !(response.status() == 401 && attempt.connection.leaveAfterRejection(response));
    }

    void onError(Attempt attempt, Throwable error) {
        if (isLatest(attempt)) {
            cluster.outage.record(attempt.connection.node, error);
            overloaded = null;
            retry(attempt.connection, countFailure(attempt));
        }
    }

    /** Returns the next backoff. */
    private long countFailure(Attempt attempt) {
        long now = scheduler.now();
        failures = now - attempt.sentAt < FAILURE_RESET_MILLIS ? failures + 1 : 1;
        if (failures == 1) {
            failingSince = now;
        }
        cluster.outage.warnIfLong(now - failingSince, this);
        return cluster.dispatcher.withJitter(Math.min(RETRY_MILLIS << Math.min(failures - 1, 10), maxBackoff()));
    }

    private long maxBackoff() {
        return Math.max(RETRY_MILLIS, Math.min(ttl / 6, RETRY_MILLIS_MAX));
    }

    private void retry(Connection failed, long delay) {
        if (failed != cluster.driver.active()) {
            send();
            return;
        }
        backoff = scheduler.schedule(delay, this::send);
        boolean isRepeated = failures >= 2 && failed == failedOn;
        failedOn = failed;
        if (isRepeated && !isHiddenFromManager()) {
            cluster.driver.report(new Event.Failing(failed.id));
        }
    }

    /** An account's limit applies at every node, so this delay is no reason to switch, and no switch ends it. */
    private void throttle(long delay) {
        if (result.isDone()) {
            return;
        }
        if (overloaded != null && scheduler.now() + delay + maxBackoff() >= deadline) {
            expire(); // A retry might get no response, which would hide the cause.
        } else {
            firstSentAt = Millis.FOREVER;
            backoff = scheduler.schedule(delay, () -> cluster.dispatcher.submit(this));
            cluster.dispatcher.suspend(this);
        }
    }

    private void expire() {
        result.completeExceptionally(failure());
    }

    HoldfastException failure() {
        var awaited = attempts.stream().filter(each -> !each.isOver).map(each -> each.connection);
        return overloaded != null
                ? overloaded.rejection()
                : cluster.outage.describe(startedAt, Stream.concat(awaited, cluster.driver.awaited()));
    }
}
