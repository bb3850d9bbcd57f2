package holdfast.internal;

import static holdfast.internal.manager.Constants.NEVER;

import holdfast.RejectedException;
import holdfast.UnavailableException;
import holdfast.internal.Scheduler.Timer;
import holdfast.internal.window.AcquireWindow;
import holdfast.internal.window.Action;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reports events to the {@link AcquireWindow}, and performs its actions. It also decides which acquire gets an idle
 * session.
 */
final class WindowDriver {
    /** After a ping has had no response for this long, and the node has been silent, a backlog is an outage. */
    static final long MAX_SILENCE = 3_000;

    private final Cluster cluster;
    private final Scheduler scheduler;
    /** The started acquires that have no session. */
    private final Set<Acquisition> opening = new LinkedHashSet<>();
    /** Those of them whose open was rejected. */
    private final Set<Acquisition> rejected = new LinkedHashSet<>();

    private AcquireWindow<Acquisition> window;
    private @Nullable Ping ping;
    private Timer timer = Timer.NONE;
    private long tickAt = NEVER;

    /** The window's unanswered ping. */
    private record Ping(StreamConnection stream, long sentAt) {}

    WindowDriver(Cluster cluster) {
        this.cluster = cluster;
        scheduler = cluster.scheduler;
        window = newWindow();
    }

    private AcquireWindow<Acquisition> newWindow() {
        var fresh = new AcquireWindow<Acquisition>(AcquireWindow.SIZE_MAX);
        fresh.connected(!cluster.driver.usesHttp());
        return fresh;
    }

    /** Forgets all acquires after an internal error, which may have kept some from leaving. */
    void clear() {
        opening.clear();
        rejected.clear();
        window = newWindow();
        setTimer();
    }

    /** Returns when the unanswered ping was sent on the active stream, or {@link Millis#FOREVER}. */
    long awaitsPongSince() {
        return ping != null && ping.stream == cluster.driver.stream() ? ping.sentAt : Millis.FOREVER;
    }

    long allowanceMillis() {
        return window.allowanceMillis();
    }

    /**
     * Returns the error of an acquire whose request has failed. A node rejects a queued acquire only after 2 s, which can
     * be later than the deadline of a short wait.
     */
    Throwable explain(Throwable error) {
        return error instanceof UnavailableException && window.isCongested() && isAvailable()
                ? overloaded("The node is queueing this client's acquires. This one was canceled and holds no lock.")
                : error;
    }

    private static RejectedException overloaded(String detail) {
        return new RejectedException("overloaded", detail, "", List.of(), Response.LOAD);
    }

    // Events

    /** Starts the acquire, or holds it back. The caller must call {@link #leave} in either case. */
    void enter(Acquisition acquisition, long limit) {
        if (!window.enter(scheduler.now(), acquisition, limit, acquisition.claim.locksHeld())
                .isEmpty()) {
            acquisition.proceed(cluster.idleSessions.take(acquisition.claim.ttl()));
        }
        setTimer();
    }

    void onOpening(Acquisition acquisition) {
        opening.add(acquisition);
    }

    void onSession(Acquisition acquisition) {
        opening.remove(acquisition);
        rejected.remove(acquisition);
    }

    void onSent(Acquisition acquisition) {
        window.sent(acquisition);
        setTimer();
    }

    void leave(Acquisition acquisition) {
        opening.remove(acquisition);
        rejected.remove(acquisition);
        perform(window.leave(acquisition, false));
    }

    /** Called for a 429, which may come from a proxy. An account's limit must not block the window. */
    void onThrottled(Acquisition acquisition, Response response) {
        if (response.limit().equals(Response.LOAD)) {
            window.rejected(scheduler.now());
            setTimer();
        } else if (response.is("overloaded")) {
            perform(window.leave(acquisition, false));
        }
        if (opening.contains(acquisition)) {
            rejected.add(acquisition);
            onIdleSession(acquisition.claim.ttl());
        }
    }

    /** A node that rejects new sessions would otherwise stall the window until the retries. */
    void onIdleSession(long ttl) {
        for (Acquisition acquisition : rejected) {
            if (acquisition.claim.ttl() == ttl) {
                IdleSessions.Entry idle = cluster.idleSessions.take(ttl);
                if (idle != null) {
                    acquisition.proceed(idle);
                }
                return;
            }
        }
    }

    /** Must be called after the calls were resent on a new active connection. */
    void onActivated() {
        ping = null;
        perform(window.connected(!cluster.driver.usesHttp()));
    }

    /** Fails the acquires that have no session, and so no place in a queue. */
    void abort(Supplier<RuntimeException> error) {
        window.abort().forEach(acquisition -> acquisition.fail(error.get()));
        // Newest first, because each open that ends would otherwise send the next one of its lane.
        List<Acquisition> started = List.copyOf(opening);
        for (int i = started.size() - 1; i >= 0; i--) {
            started.get(i).fail(error.get());
        }
    }

    /** A tick that is already due is a later task, so its ping follows the requests of the current task. */
    private void setTimer() {
        long dueAt = window.dueAt();
        if (dueAt != tickAt) {
            timer.cancel();
            timer = dueAt < NEVER ? scheduler.schedule(dueAt - scheduler.now(), this::tick) : Timer.NONE;
            tickAt = dueAt;
        }
    }

    private void tick() {
        tickAt = NEVER;
        perform(window.tick(scheduler.now(), isAvailable()));
    }

    private boolean isAvailable() {
        StreamConnection stream = cluster.driver.stream();
        return stream != null
                && !stream.state.leader().isEmpty()
                && scheduler.now() - Math.max(awaitsPongSince(), stream.receivedAt) < MAX_SILENCE;
    }

    // Actions

    private void perform(List<Action<Acquisition>> actions) {
        for (Action<Acquisition> action : actions) {
            if (action instanceof Action.Start<Acquisition> start) {
                start(start.acquire());
            } else if (action instanceof Action.Fail<Acquisition> fail) {
                String detail = "The node is still queueing this client's earlier acquires. Nothing was sent.";
                fail.acquire().fail(overloaded(detail));
            } else if (action instanceof Action.Ping<Acquisition> due) {
                ping(due.report());
            }
        }
        setTimer();
    }

    /** An idle session would let the acquire overtake an earlier one of its lock, which only congestion justifies. */
    private void start(Acquisition acquisition) {
        Claim claim = acquisition.claim;
        boolean mayReuse = window.isCongested()
                || (cluster.idleSessions.has(claim.ttl())
                        && opening.stream().noneMatch(each -> each.claim.name().equals(claim.name())));
        acquisition.proceed(mayReuse ? cluster.idleSessions.take(claim.ttl()) : null);
    }

    /** Without a stream the ping is dropped, and the window repeats it on the next one. */
    @SuppressWarnings("ReferenceEquality") // Two pings can have the same time.
    private void ping(Action.@Nullable Report report) {
        StreamConnection stream = cluster.driver.stream();
        if (stream == null) {
            return;
        }
        var fields = new Json();
        if (report != null) {
            fields.with("heldBack", report.heldBack()).with("failed", report.failed());
        }
        var sent = new Ping(stream, scheduler.now());
        ping = sent;
        stream.pingBehindRequests(fields, reply -> {
            if (ping == sent) {
                ping = null;
                perform(window.pong(scheduler.now(), Math.max(0, reply.number("queued"))));
            }
        });
        cluster.driver.wake(false);
    }
}
