package holdfast.internal;

import static holdfast.internal.manager.Constants.NEVER;

import holdfast.internal.manager.Event.Load;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The pending calls of a client. It starts them within the windows of their lanes, and summarizes them for ticks. */
final class Dispatcher {
    private static final long WATCH_RESEND_MILLIS = 4_000;
    /** A request counts as failing after this time without a response. */
    private static final long NORMAL_SILENCE = 1_000;

    private final Cluster cluster;
    private final Set<Call> pending = new LinkedHashSet<>();
    private final Map<Lane, Window> windows = new EnumMap<>(Lane.class);
    private boolean hasProgress;
    private boolean hasNewWait;
    private int acquires;
    private long disconnectedSince = Millis.FOREVER;
    /** From 0 to 1,000. Calls that fail within one tick share it, so that their retries share a message. */
    private long jitter;

    private record Window(Set<Call> running, Set<Call> queued) {}

    Dispatcher(Cluster cluster) {
        this.cluster = cluster;
    }

    private Window window(Lane lane) {
        return windows.computeIfAbsent(lane, _ -> new Window(new LinkedHashSet<>(), new LinkedHashSet<>()));
    }

    boolean isEmpty() {
        return pending.isEmpty();
    }

    long pendingExceptRenewals() {
        return pending.stream().filter(call -> call.lane != Lane.RENEWAL).count();
    }

    void submit(Call call) {
        pending.add(call);
        window(call.lane).queued.add(call);
        admit(call.lane);
        cluster.driver.wake(pending.size() == 1);
    }

    /** Frees the place of a call that will be submitted again. */
    void suspend(Call call) {
        Window window = window(call.lane);
        window.queued.remove(call);
        window.running.remove(call);
        admit(call.lane);
    }

    void remove(Call call) {
        pending.remove(call);
        if (pending.isEmpty()) {
            disconnectedSince = Millis.FOREVER; // A closed client has no further tick.
        }
        suspend(call);
        cluster.disconnectIfDone();
    }

    private void admit(Lane lane) {
        Window window = window(lane);
        int size = cluster.driver.stream() != null ? lane.streamWindow : lane.httpWindow;
        while (!window.queued.isEmpty() && window.running.size() < size) {
            Call next = window.queued.iterator().next();
            window.queued.remove(next);
            window.running.add(next);
            next.send();
        }
    }

    /** Visits the calls in progress, starting with the renewals and ending with the waits. */
    void forEachRunning(Consumer<Call> action) {
        for (Lane lane : Lane.values()) {
            List.copyOf(window(lane).running).forEach(action);
        }
    }

    /** Sends the calls on a new active connection. A move leaves the unanswered requests on the old one. */
    void onActivated(boolean isMove) {
        hasProgress = false;
        forEachRunning(call -> {
            if (!isMove || call.lane == Lane.RENEWAL || call.lane == Lane.WAIT || !call.isUnansweredFor(0)) {
                call.send();
            }
        });
        Stream.of(Lane.values()).forEach(this::admit);
    }

    /** On the active stream, a second copy adds load, and helps only if it is a renewal whose first copy has failed. */
    void resendRequests(long age) {
        forEachRunning(call -> {
            if (call.lane == Lane.RENEWAL || (call.lane != Lane.WAIT && !call.isOnActiveStream())) {
                call.resendIfUnansweredFor(age);
            }
        });
    }

    /** After a final rejection of the credentials, fails the acquires that have no session, and the unsent waits. */
    void rejectBacklog(Response rejection) {
        cluster.window.abort(rejection::rejection);
        window(Lane.WAIT).running.stream()
                .filter(call -> !call.isUnansweredFor(0))
                .toList()
                .forEach(call -> call.result.complete(rejection));
    }

    void renewOneWait() {
        window(Lane.WAIT).running.stream().findFirst().map(call -> call.session).ifPresent(Session::renewEarly);
    }

    void onSent(Call call) {
        hasNewWait |= call.lane == Lane.WAIT;
    }

    void onAnswered(Attempt attempt, Response response) {
        cluster.lossReports.onResponse(attempt.connection, response.status());
        cluster.outage.onResponse(attempt.sentAt);
        attempt.connection.hasServed = true;
        if (attempt.call.isNewAcquire && (attempt.call.lane != Lane.WAIT || !response.isRejection())) {
            acquires++;
        }
        if (attempt.connection == cluster.driver.active()) {
            hasProgress = true;
            hasNewWait &= attempt.call.lane == Lane.WAIT;
            cluster.driver.onProgress(attempt.connection);
        }
    }

    long withJitter(long backoff) {
        return backoff - backoff * jitter / 2_000;
    }

    /** Returns the summary for a tick, and reports a long outage. While connected, it visits no wait. */
    Load tick(List<Long> undrained) {
        long now = cluster.scheduler.now();
        int hidden = 0;
        long oldest = 0;
        long ttl = Math.min(cluster.renewer.shortestTtl(), NEVER);
        long lease = NEVER;
        for (Lane lane : EnumSet.complementOf(EnumSet.of(Lane.WAIT))) {
            for (Call call : window(lane).running) {
                cluster.outage.warnIfLong(now - call.firstSentAt - NORMAL_SILENCE, call);
                if (call.isHiddenFromManager()) {
                    hidden++;
                    call.resendIfUnansweredFor(WATCH_RESEND_MILLIS);
                    continue;
                }
                oldest = Math.max(oldest, now - call.firstSentAt);
                ttl = Math.min(ttl, call.ttl);
                if (lane == Lane.RENEWAL && call.session != null) {
                    lease = Math.min(lease, Math.max(0, call.session.deadline() - now));
                }
            }
        }
        if (cluster.driver.active() != null || pending.isEmpty()) {
            disconnectedSince = Millis.FOREVER;
        } else {
            disconnectedSince = Math.min(disconnectedSince, now);
            cluster.outage.warnIfLong(
                    now - disconnectedSince, pending.iterator().next());
        }
        int sessions = cluster.isClosed() ? 0 : cluster.renewer.size();
        int waits = window(Lane.WAIT).running.size();
        int requests = pending.size() - waits - hidden;
        long pingedAt = cluster.window.awaitsPongSince();
        requests += pingedAt < Millis.FOREVER ? 1 : 0;
        oldest = Math.max(oldest, now - pingedAt);
        int renewals = window(Lane.RENEWAL).running.size();
        long deadline = cluster.driver.active() == null ? timeToDeadline(now) : NEVER;
        var load = new Load(
                sessions,
                waits,
                requests,
                renewals,
                acquires,
                hasProgress,
                hasNewWait,
                oldest,
                ttl,
                lease,
                deadline,
                cluster.window.allowanceMillis(),
                undrained);
        hasProgress = false;
        hasNewWait = false;
        acquires = 0;
        jitter = Millis.jitter(1_000);
        return load;
    }

    private long timeToDeadline(long now) {
        return pending.stream()
                .filter(call -> call.lane != Lane.RENEWAL)
                .mapToLong(call -> Math.max(0, call.deadline - now))
                .reduce(NEVER, Math::min);
    }

    /** Fails all calls after an internal error, which may have interrupted the cleanup of any of them. */
    void failAll(RuntimeException error) {
        windows.clear();
        for (Call call : List.copyOf(pending)) {
            call.result.completeExceptionally(error);
            remove(call);
        }
    }
}
