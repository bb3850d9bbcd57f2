package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Renews the sessions of a client together, and stops each session whose lease has run out. */
final class Renewer {
    /** Timers stop while the machine is suspended, so the clock is read at least this often. */
    private static final long CLOCK_CHECK_INTERVAL = 250;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final Set<Session> sessions = new LinkedHashSet<>();
    private long shortestTtl = Millis.FOREVER;
    private Timer timer = Timer.NONE;
    private long scanAt = Millis.FOREVER;

    Renewer(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    List<Session> sessions() {
        return List.copyOf(sessions);
    }

    int size() {
        return sessions.size();
    }

    boolean isRenewing() {
        return sessions.stream().anyMatch(Session::needsRenewals);
    }

    /** The result may include sessions that have ended since the last scan. */
    long shortestTtl() {
        return shortestTtl;
    }

    void onNotices(Set<String> ids) {
        sessions().stream().filter(session -> ids.contains(session.id)).forEach(Session::onNotice);
    }

    /** Subscribes a new stream to the notices of all sessions, and fetches the notices that were missed. */
    void renewAll() {
        sessions.stream().filter(Session::needsRenewals).forEach(Session::renewEarly);
    }

    void add(Session session) {
        sessions.add(session);
        shortestTtl = Math.min(shortestTtl, session.claim.ttl());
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
        if (scanAt < Millis.FOREVER) {
            setTimer();
        }
    }

    /**
     * Starts the renewals that are due. Sessions in the last quarter of their period join, so a period has few batches.
     * Each new session starts a batch, so a longer interval would renew the other sessions more often.
     */
    private void scan() {
        long now = scheduler.now();
        scanAt = Millis.FOREVER;
        shortestTtl = Millis.FOREVER;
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
            shortestTtl = Math.min(shortestTtl, session.claim.ttl());
            long dueAt = session.dueAt();
            scanAt = Math.min(scanAt, Math.min(session.deadline(), dueAt > now ? dueAt : Millis.FOREVER));
            isAnyDue |= dueAt <= now;
            if (dueAt - session.claim.ttl() / 12 <= now) {
                batch.add(session);
            }
        }
        if (isAnyDue) {
            UnusedGrants.reportOverdue(scheduler, batch);
            batch.forEach(Session::renewOnSchedule);
        }
        cluster.disconnectIfDone();
    }
}
