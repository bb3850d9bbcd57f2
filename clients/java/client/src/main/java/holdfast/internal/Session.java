package holdfast.internal;

import holdfast.LockLostException.Reason;
import holdfast.UnavailableException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The session in which one lock is requested and held.
 *
 * <p>One session per lock makes every request idempotent: a repeated acquire keeps its place in the queue or gets the
 * same grant, and a late duplicate finds that the session has ended.
 */
final class Session {
    private static final long RELEASE_TIMEOUT = 5_000;
    private static final long RETRY_DELAY = 250;
    /** The default minimum TTL of a cluster. */
    private static final long MIN_TTL = 1_000;

    final Cluster cluster;
    final String id;
    final Claim claim;
    final Lease lease;
    /** Completes when the work has ended. Any thread may wait for it. */
    final CompletableFuture<Boolean> ending = new CompletableFuture<>();
    /** Completes when the cluster has confirmed the end, or fails if that takes long. Any thread may wait for it. */
    final CompletableFuture<Boolean> ended = new CompletableFuture<>();

    private final Scheduler scheduler;
    private final Renewer renewer;
    private final Set<CompletableFuture<Response>> calls = new HashSet<>();

    /** The fencing token, or 0 before the grant. */
    long token;

    private long dueAt;
    private boolean isRenewing;
    private boolean hasWarned;
    private boolean isAbandoned;
    private long reservedUntil;
    /** Whether the cluster may have a longer TTL than the claim's, because of a reservation. */
    private boolean hasLongTtl;
    /** The sequence number of the last request with a TTL, which keeps a late duplicate from undoing a later one. */
    private long seq;

    Session(Cluster cluster, Renewer renewer, Claim claim, Response opened) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
        this.renewer = renewer;
        this.claim = claim;
        id = opened.body().string("session");
        lease = new Lease(scheduler, claim.ttl(), opened.sentAt());
        dueAt = opened.sentAt() + claim.ttl() / 3;
        lease.onStop(reason -> scheduler.execute(() -> List.copyOf(calls).forEach(call -> call.cancel(false))));
    }

    /** Returns when the next renewal should start. */
    long dueAt() {
        return isRenewing || lease.isStalled() ? Millis.FOREVER : dueAt;
    }

    boolean canJoinBatch() {
        return !hasLongTtl;
    }

    void renewEarly() {
        dueAt = scheduler.now();
        reschedule();
    }

    /** Must be called after any change that can make a renewal or the end of the lease earlier. */
    void reschedule() {
        renewer.scanBy(Math.min(dueAt(), lease.deadline()));
    }

    /** Cancels a call when the lease stops. */
    CompletableFuture<Response> whileValid(CompletableFuture<Response> call) {
        calls.add(call);
        call.whenComplete((response, error) -> calls.remove(call));
        if (!lease.isValid()) {
            call.cancel(false);
        }
        return call;
    }

    void beginRenewal() {
        isRenewing = true;
    }

    /** After a rejection the session may still exist, so the lease stays valid and the renewal is retried. */
    void endRenewal(@Nullable Response response) {
        isRenewing = false;
        if (response != null && response.isRejection() && lease.isValid()) {
            dueAt = scheduler.now() + Math.min(RETRY_DELAY, claim.ttl() / 6);
            if (!hasWarned) {
                hasWarned = true;
                scheduler.warn("cannot renew lock \"" + claim.name() + "\": "
                        + response.rejection().getMessage());
            }
        }
        reschedule();
    }

    /** Retries until the session is renewed, is rejected, or has stopped. The result completes after the update. */
    CompletableFuture<Response> renew() {
        var body = new Json();
        long ttl = Math.max(claim.ttl(), reservedUntil - scheduler.now());
        long number = hasLongTtl ? ++seq : 0;
        if (hasLongTtl) {
            // The TTL shrinks with the reservation, so a crash frees the lock when both have run out.
            body.with("ttlMs", ttl).with("seq", number).with("seqDone", number - 1);
        }
        return whileValid(sendRenewal(() -> body, Millis.FOREVER)).thenApply(response -> {
            if (!response.isRejection()) {
                hasLongTtl &= number != seq || ttl > claim.ttl();
                extend(response.sentAt(), response.body());
            } else if (response.is("session-expired") || response.is("unauthenticated")) {
                lease.stop(Reason.SESSION_ENDED);
            }
            return response;
        });
    }

    void extend(long sentAt, Json renewal) {
        lease.extend(sentAt, renewal);
        dueAt = lease.renewedAt() + claim.ttl() / 3;
        reschedule();
    }

    /** Has the cluster validate a TTL without applying it, by marking the sequence number as done. */
    CompletableFuture<Response> validateTtl(long ttl, long deadline) {
        var body = new Json().with("ttlMs", ttl).with("seq", ++seq).with("seqDone", seq);
        return whileValid(sendRenewal(() -> body, deadline));
    }

    /** Keeps the lock taken until this time. The result is false if the lease has stopped. */
    CompletableFuture<Boolean> reserve(long until) {
        long previous = reservedUntil;
        reservedUntil = Math.max(previous, until);
        if (until <= lease.expiresAt() || !lease.isValid()) {
            return CompletableFuture.completedFuture(lease.isValid());
        }
        hasLongTtl = true;
        return renew().handle((response, error) -> {
            if (response != null && response.isRejection() && lease.isValid()) {
                reservedUntil = reservedUntil == until ? previous : reservedUntil;
                throw response.rejection();
            }
            return lease.isValid();
        });
    }

    /** Ends a session whose lock the application has never received. */
    void abandon() {
        isAbandoned = true;
        end(0, true);
    }

    /**
     * Releases the lock or leaves the queue. Only the first call has an effect.
     *
     * @param keepUntil the end of the minimum hold, which applies unless the lock was lost
     * @param isImmediate whether to ignore both the minimum hold and the reservation
     */
    void end(long keepUntil, boolean isImmediate) {
        if (ending.isDone()) {
            return;
        }
        lease.stop(Reason.RELEASED);
        long now = scheduler.now();
        long until = Math.max(reservedUntil, lease.stopReason() == Reason.RELEASED ? keepUntil : 0);
        long deadline = Math.max(Math.max(lease.expiresAt(), reservedUntil), now + RELEASE_TIMEOUT);
        var timeout = scheduler.schedule(
                RELEASE_TIMEOUT,
                () -> ended.completeExceptionally(new UnavailableException("no node has confirmed the release")));
        ending.complete(true);
        sendEnd(isImmediate || lease.notice() != null ? now : until, deadline).whenComplete((response, error) -> {
            timeout.cancel();
            renewer.remove(this);
            if (error != null) {
                ended.completeExceptionally(error);
            } else if (response.isRejection() && !response.is("session-expired")) {
                ended.completeExceptionally(response.rejection());
            } else {
                ended.complete(true);
            }
        });
    }

    private CompletableFuture<Response> sendEnd(long keepUntil, long deadline) {
        long rest = keepUntil - scheduler.now();
        if (rest <= 0) {
            var request = new Request(Request.END, new Json().with("session", id), reply -> reply.status() == 204, 0);
            return cluster.call(request, claim.attemptTimeout(), deadline)
                    .start(isAbandoned ? cluster.withdrawals : cluster.releases);
        }
        if (rest < MIN_TTL && keepUntil <= lease.expiresAt()) {
            // The cluster cannot keep a lock for so short a time.
            var elapsed = new CompletableFuture<Boolean>();
            scheduler.schedule(rest, () -> elapsed.complete(true));
            return elapsed.thenCompose(ignored -> sendEnd(0, deadline));
        }
        return leave(keepUntil, MIN_TTL, deadline)
                // The cluster may have a higher minimum TTL, but it has accepted the session's own.
                .thenCompose(response -> response.is("invalid-request")
                        ? leave(keepUntil, claim.ttl(), deadline)
                        : CompletableFuture.completedFuture(response))
                // A lock that is being revoked is released instead of kept.
                .thenCompose(response -> response.body().objects("notices").isEmpty()
                        ? CompletableFuture.completedFuture(response)
                        : sendEnd(0, deadline));
    }

    private CompletableFuture<Response> leave(long keepUntil, long minTtl, long deadline) {
        return sendRenewal(
                () -> new Json()
                        .with("ttlMs", Math.max(keepUntil - scheduler.now(), minTtl))
                        .with("leaves", true),
                deadline);
    }

    private CompletableFuture<Response> sendRenewal(Supplier<Json> fields, long deadline) {
        // Each attempt gets its own copy, because a worker thread serializes the body.
        Supplier<Request> request =
                () -> Request.post(Request.RENEW, fields.get().copy().with("session", id), "expiresInMs");
        return new Call(cluster, request, claim.attemptTimeout(), deadline)
                .urgent()
                .start(cluster.renewals);
    }
}
