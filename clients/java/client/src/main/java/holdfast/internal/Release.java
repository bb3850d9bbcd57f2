package holdfast.internal;

import holdfast.UnavailableException;
import holdfast.internal.Scheduler.Timer;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Ends a session, now or after a minimum hold. The cluster keeps the lock for that hold, so no caller waits for it. After
 * an ordinary release or rejection on a stream, the session is kept for reuse instead.
 *
 * <p>Sessions do not expire while the cluster is down, so the request is retried long after the end of the lease.
 */
final class Release {
    /** How long a caller waits for the confirmation, and how long a closed client retries. */
    static final long TIMEOUT = 5_000;
    /** How long after the expected expiry of the session an open client retries. */
    static final long MAX_OUTAGE = 3_600_000;
    /** The default minimum TTL of a cluster. */
    private static final long MIN_TTL = 1_000;

    private static final long MAX_RETRY_DELAY = 60_000;

    /** Completes when no further request will be sent. */
    final CompletableFuture<Boolean> finished = new CompletableFuture<>();

    private final Session session;
    private final Cluster cluster;
    private final Scheduler scheduler;
    private final long keepUntil;
    private final boolean hasHold;
    private final long confirmBy;
    private final long expiresAt;
    private final long deadline;
    private long retryDelay = 500;
    /** False once a request may have ended or left the session. */
    private boolean mayReuse = true;

    private @Nullable CompletableFuture<Response> call;
    private Timer timeout = Timer.NONE;
    private Timer nextStep = Timer.NONE;

    Release(Session session, long keepUntil, long expiresAt) {
        this.session = session;
        this.cluster = session.cluster;
        this.scheduler = cluster.scheduler;
        this.keepUntil = keepUntil;
        this.expiresAt = expiresAt;
        hasHold = keepUntil > scheduler.now();
        confirmBy = scheduler.now() + TIMEOUT;
        deadline = Math.max(expiresAt, scheduler.now()) + MAX_OUTAGE;
        scheduler.when(finished, (done, error) -> {
            cancelSteps();
            failUnlessConfirmed();
        });
    }

    /** Starts the release, or restarts it after an internal error. */
    void start() {
        cancelSteps();
        if (finished.isDone()) {
            failUnlessConfirmed();
            return;
        }
        cluster.cleanups.add(finished, TIMEOUT);
        timeout = scheduler.schedule(confirmBy - scheduler.now(), () -> {
            timeout = scheduler.schedule(deadline - scheduler.now(), () -> finished.cancel(false));
            failUnlessConfirmed();
        });
        leaveOrEnd();
    }

    private void leaveOrEnd() {
        if (keepUntil > scheduler.now()) {
            leave(MIN_TTL);
        } else if (mayReuse && session.isReusable() && cluster.idleSessions.accepts(session.claim.ttl())) {
            releaseForReuse();
        } else {
            end();
        }
    }

    private void releaseForReuse() {
        if (session.token == 0) { // The acquire was rejected, so there is nothing to release.
            session.ended.complete(true);
            finished.complete(true);
            cluster.idleSessions.add(session.toIdle());
            return;
        }
        Response completion = session.completion();
        if (completion != null) {
            reuse(completion);
            return;
        }
        Json body = session.releaseFields();
        Supplier<Request> request = () -> {
            mayReuse &= cluster.driver.stream() != null;
            return mayReuse ? new Request(Op.RELEASE, body) : Request.end(session.id);
        };
        send(request, response -> {
            if (response.status() == 204) {
                finish(response);
            } else if (mayReuse && response.body().isTrue("released") && session.isReusable()) {
                reuse(response);
            } else {
                end();
            }
        });
    }

    private void reuse(Response release) {
        finish(release); // First, so that no recovery can end the session of a later lock.
        cluster.idleSessions.add(session.toIdle());
    }

    private void end() {
        mayReuse = false;
        send(() -> Request.end(session.id), this::finish);
    }

    private void leave(long minTtl) {
        mayReuse = false;
        Supplier<Request> request = () -> Request.renew(
                session.id,
                new Json()
                        .with("ttlMs", Math.max(keepUntil - scheduler.now(), minTtl))
                        .with("leaves", true));
        send(request, response -> {
            long rest = keepUntil - scheduler.now();
            if (response.is("invalid-request") && minTtl != session.claim.ttl()) {
                leave(session.claim.ttl()); // The cluster may have other limits, but it has accepted this TTL.
            } else if (rest <= 0 || !session.noticesOf(response.body()).isEmpty()) {
                end(); // A lock that is being revoked is released instead of kept.
            } else if (response.isRejection() || rest >= minTtl) {
                finish(response);
            } else {
                // The hold is shorter than any TTL. If the process exits first, the hold only lasts longer.
                nextStep = scheduler.schedule(rest, this::end);
                session.ended.complete(true);
            }
        });
    }

    private void send(Supplier<Request> request, Consumer<Response> onResponse) {
        Lane lane = session.token == 0 ? Lane.CLEANUP : Lane.RELEASE;
        call = new Call(cluster, lane, request, session.claim.ttl(), Millis.FOREVER).start();
        scheduler.when(call, (response, error) -> {
            if (error == null) {
                onResponse.accept(response);
            }
        });
    }

    private void finish(Response response) {
        if (response.isRejection() && !response.is("session-expired")) {
            session.ended.completeExceptionally(response.rejection());
        } else {
            session.ended.complete(true);
        }
        if (response.is("unauthenticated") && scheduler.now() < expiresAt && !cluster.isClosed()) {
            nextStep = scheduler.schedule(retryDelay, this::leaveOrEnd); // The credentials may be about to rotate.
            retryDelay = Math.min(2 * retryDelay, MAX_RETRY_DELAY);
        } else {
            finished.complete(true);
        }
        if (!response.isRejection() && !hasHold && session.needsReplacement()) {
            cluster.idleSessions.replace(session.claim.ttl());
        }
    }

    private void failUnlessConfirmed() {
        if (!session.ended.isDone()) {
            session.ended.completeExceptionally(new UnavailableException("no node has confirmed the release"));
        }
    }

    private void cancelSteps() {
        timeout.cancel();
        nextStep.cancel();
        if (call != null) {
            call.cancel(false);
        }
    }
}
