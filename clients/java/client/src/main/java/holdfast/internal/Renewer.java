package holdfast.internal;

import static java.util.stream.Collectors.partitioningBy;

import holdfast.internal.Scheduler.Timer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Renews the sessions of a client in batches, and stops each session whose lease has run out. */
final class Renewer {
    /** Timers stop while the machine is suspended, so the clock is read at least this often. */
    private static final long CLOCK_CHECK_INTERVAL = 250;

    private static final int MAX_BATCH_SIZE = 500;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final Set<Session> sessions = new LinkedHashSet<>();
    private final Set<Batch> batches = new LinkedHashSet<>();
    private Timer timer = Timer.NONE;
    private long scanAt = Millis.FOREVER;

    Renewer(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    List<Session> sessions() {
        return List.copyOf(sessions);
    }

    boolean hasSessions() {
        return !sessions.isEmpty();
    }

    void onNotices(Set<String> ids) {
        sessions().stream().filter(session -> ids.contains(session.id)).forEach(Session::onNotice);
    }

    /** Subscribes a new stream to the notices of all held locks, and fetches the notices that were missed. */
    void renewHolders() {
        sessions.stream().filter(session -> session.token != 0).forEach(Session::renewOnNewStream);
    }

    void add(Session session) {
        sessions.add(session);
        session.reschedule();
    }

    /** Keeps a released session until its release has finished, so that a recovery finds it. */
    void retain(Session session, CompletableFuture<Boolean> release) {
        sessions.add(session);
        scheduler.when(release, (done, error) -> {
            sessions.remove(session);
            if (cluster.isClosed()) {
                scanBy(scheduler.now());
            }
        });
    }

    /** Continues after an internal error has failed all calls. */
    void recover() {
        batches.clear();
        sessions().forEach(Session::recover);
        scanAt = scheduler.now();
        setTimer();
    }

    /** Schedules a scan for this time at the latest. */
    void scanBy(long time) {
        if (time < scanAt) {
            scanAt = time;
            setTimer();
        }
    }

    private void setTimer() {
        timer.cancel();
        timer = scheduler.schedule(Math.min(scanAt - scheduler.now(), CLOCK_CHECK_INTERVAL), this::tick);
    }

    private void tick() {
        if (scheduler.now() >= scanAt || sessions.isEmpty()) {
            scan();
        }
        List.copyOf(batches).forEach(Batch::cancelIfObsolete);
        if (scanAt < Millis.FOREVER) {
            setTimer();
        }
    }

    /** Starts the renewals that are due. Sessions that are halfway there join, so that all schedules converge. */
    private void scan() {
        long now = scheduler.now();
        scanAt = Millis.FOREVER;
        var batch = new ArrayList<Session>();
        boolean isAnyDue = false;
        for (Session session : sessions()) {
            if (session.isReleased()) {
                session.end();
                continue;
            }
            if (!session.needsRenewals()) {
                session.cancelObsoleteCalls();
                // Until the cluster expires the session, closing the client waits for its work.
                if (now >= session.lease.expiresAt()) {
                    session.lease.redeliverLoss();
                    sessions.remove(session);
                } else if (!cluster.isClosed()) {
                    scanAt = Math.min(scanAt, session.lease.expiresAt());
                }
                continue;
            }
            long dueAt = session.dueAt();
            scanAt = Math.min(scanAt, Math.min(session.deadline(), dueAt > now ? dueAt : Millis.FOREVER));
            isAnyDue |= dueAt <= now;
            if (dueAt <= now || (dueAt - session.claim.ttl() / 6 <= now && cluster.nodes.supportsBatches())) {
                batch.add(session);
            }
        }
        if (isAnyDue) {
            UnusedGrants.reportOverdue(scheduler, batch);
            batch.forEach(Session::beginRenewal);
            var groups = batch.stream().collect(partitioningBy(Session::canJoinBatch));
            groups.getOrDefault(false, List.of()).forEach(this::renewSingly);
            List<Session> batched = groups.getOrDefault(true, List.of());
            for (int start = 0; start < batched.size(); start += MAX_BATCH_SIZE) {
                renew(batched.subList(start, Math.min(start + MAX_BATCH_SIZE, batched.size())));
            }
        }
    }

    private CompletableFuture<Response> renewSingly(Session session) {
        CompletableFuture<Response> renewal = session.renew();
        scheduler.when(renewal, (response, error) -> session.endRenewal(response));
        return renewal;
    }

    private void renew(List<Session> members) {
        if (members.size() == 1 || !cluster.nodes.supportsBatches()) {
            members.forEach(this::renewSingly);
        } else {
            batches.add(new Batch(members));
        }
    }

    /**
     * One batch renewal. A proxy may block the route in any way, so single renewals start after a third of the time that
     * the leases have left, or up to half after a slow batch. The batch is still retried, because after an outage it is
     * much faster.
     */
    private final class Batch {
        private final List<Session> members;
        private final CompletableFuture<Response> call;
        private final Timer fallback;
        private List<CompletableFuture<Response>> singles = List.of();

        Batch(List<Session> members) {
            this.members = members;
            long ttl = least(session -> session.claim.ttl());
            long endsAt = least(session -> session.lease.renewedAt() + Millis.usable(session.claim.ttl()));
            long left = endsAt - scheduler.now();
            call = new Call(cluster, node -> request(members), Hedger.attemptTimeout(ttl), Millis.FOREVER)
                    .urgent(ttl)
                    .batch(endsAt)
                    .start();
            fallback = scheduler.schedule(
                    Math.max(left / 3, Math.min(left / 2, 2 * cluster.batchLatency)), this::fallBack);
            scheduler.when(call, (response, error) -> onResult(response));
        }

        private long least(ToLongFunction<Session> property) {
            return members.stream().mapToLong(property).min().orElseThrow();
        }

        void cancelIfObsolete() {
            boolean isReplaced = !singles.isEmpty() && singles.stream().allMatch(CompletableFuture::isDone);
            if (isReplaced || members.stream().noneMatch(Session::needsRenewals)) {
                call.cancel(false);
            }
        }

        private void fallBack() {
            singles = members.stream()
                    .filter(Session::needsRenewals)
                    .map(Renewer.this::renewSingly)
                    .toList();
        }

        private void onResult(@Nullable Response response) {
            batches.remove(this);
            fallback.cancel();
            if (response == null) {
                return;
            }
            cluster.batchLatency = scheduler.now() - response.sentAt();
            boolean isRenewed = response.status() / 100 == 2;
            if (!singles.isEmpty()) {
                // In reverse, so that a canceled call does not admit a queued one.
                for (int i = singles.size() - 1; isRenewed && i >= 0; i--) {
                    singles.get(i).cancel(false);
                }
            } else if (isRenewed) {
                members.forEach(session -> session.endRenewal(response));
            } else if (response.status() == 413) {
                renew(members.subList(0, members.size() / 2));
                renew(members.subList(members.size() / 2, members.size()));
            } else {
                fallBack();
            }
        }
    }

    /** Each result is applied when it arrives, and the request is retried as long as any session has none. */
    private static Request request(List<Session> members) {
        var valid = members.stream().filter(Session::needsRenewals).toList();
        var items = valid.stream()
                .map(session -> new Json().with("session", session.id))
                .toList();
        return new Request(Request.RENEW_MANY, new Json().with("sessions", items), reply -> apply(valid, reply), 0);
    }

    private static boolean apply(List<Session> members, Response response) {
        List<Json> results = response.body().objects("results");
        if (results.size() != members.size()) {
            return false;
        }
        boolean isComplete = true;
        for (int i = 0; i < results.size(); i++) {
            Json result = results.get(i);
            if (Response.isSessionExpired(result)) {
                members.get(i).onExpired();
            } else if (!result.has("type") && result.has("expiresInMs")) {
                members.get(i).extend(response.sentAt(), result);
            } else {
                isComplete = false;
            }
        }
        return isComplete;
    }
}
