package holdfast.internal;

import holdfast.LockLostException.Reason;
import holdfast.internal.Scheduler.Timer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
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

    private record Batch(List<Session> sessions, CompletableFuture<Response> call) {}

    Renewer(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    List<Session> sessions() {
        return List.copyOf(sessions);
    }

    void add(Session session) {
        sessions.add(session);
        session.reschedule();
    }

    void remove(Session session) {
        sessions.remove(session);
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
        // A batch is retried for as long as any of its sessions needs it.
        for (Batch batch : List.copyOf(batches)) {
            if (batch.sessions.stream().noneMatch(session -> session.lease.isValid())) {
                batch.call.cancel(false);
            }
        }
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
            if (!session.lease.isValid()) {
                // Until the cluster expires the session, closing the client waits for its work.
                if (now < session.lease.expiresAt()) {
                    scanAt = Math.min(scanAt, session.lease.expiresAt());
                } else if (!session.ending.isDone()) {
                    sessions.remove(session);
                }
                continue;
            }
            long dueAt = session.dueAt();
            scanAt = Math.min(scanAt, Math.min(session.lease.deadline(), dueAt > now ? dueAt : Millis.FOREVER));
            isAnyDue |= dueAt <= now;
            if (dueAt <= now || (dueAt - session.claim.ttl() / 6 <= now && cluster.nodes.supportsBatches())) {
                batch.add(session);
            }
        }
        if (isAnyDue) {
            batch.forEach(Session::beginRenewal);
            batch.stream().filter(session -> !session.canJoinBatch()).forEach(this::renewSingly);
            batch.removeIf(session -> !session.canJoinBatch());
            for (int start = 0; start < batch.size(); start += MAX_BATCH_SIZE) {
                renew(batch.subList(start, Math.min(start + MAX_BATCH_SIZE, batch.size())));
            }
        }
    }

    private void renewSingly(Session session) {
        session.renew().whenComplete((response, error) -> session.endRenewal(response));
    }

    private void renew(List<Session> members) {
        if (members.size() == 1 || !cluster.nodes.supportsBatches()) {
            members.forEach(this::renewSingly);
            return;
        }
        long timeout = members.stream()
                .mapToLong(session -> session.claim.attemptTimeout())
                .min()
                .orElseThrow();
        var call = new Call(cluster, () -> request(members), timeout, Millis.FOREVER)
                .urgent()
                .start();
        var batch = new Batch(members, call);
        batches.add(batch);
        call.whenComplete((response, error) -> {
            batches.remove(batch);
            onResponse(members, response);
        });
    }

    private void onResponse(List<Session> members, @Nullable Response response) {
        if (response != null && response.lacksBatches()) {
            members.forEach(this::renewSingly);
        } else if (response != null && response.status() == 413) {
            renew(members.subList(0, members.size() / 2));
            renew(members.subList(members.size() / 2, members.size()));
        } else {
            for (Session session : members) {
                if (response != null && response.is("unauthenticated")) {
                    session.lease.stop(Reason.SESSION_ENDED);
                }
                session.endRenewal(response);
            }
        }
    }

    /** Each result is applied when it arrives, and the request is retried as long as any session has none. */
    private static Request request(List<Session> members) {
        var valid = members.stream().filter(session -> session.lease.isValid()).toList();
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
                members.get(i).lease.stop(Reason.SESSION_ENDED);
            } else if (!result.has("type") && result.has("expiresInMs")) {
                members.get(i).extend(response.sentAt(), result);
            } else {
                isComplete = false;
            }
        }
        return isComplete;
    }
}
