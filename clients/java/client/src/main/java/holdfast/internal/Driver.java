package holdfast.internal;

import static holdfast.internal.manager.Constants.NEVER;

import holdfast.internal.Scheduler.Timer;
import holdfast.internal.manager.Action;
import holdfast.internal.manager.Action.Kind;
import holdfast.internal.manager.ConnectionManager;
import holdfast.internal.manager.Event;
import holdfast.internal.manager.Event.Failure;
import holdfast.internal.manager.Event.Load;
import java.net.URI;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Owns the connections and the timer of a client: it reports events to the manager, and performs its actions. */
final class Driver {
    private final Cluster cluster;
    private final Scheduler scheduler;
    private final @Nullable Dialer dialer;
    private final Nodes nodes;
    private final Map<Long, Connection> connections = new LinkedHashMap<>();
    /** The first event is being processed. Actions can cause further events, which wait here. */
    private final Queue<Event> events = new ArrayDeque<>();

    /** The addresses that have rejected the credentials since a call last had a definite response. */
    private final Set<Node> rejecting = new HashSet<>();

    private final Set<Runnable> listeners = new LinkedHashSet<>();
    private final AtomicLong failovers = new AtomicLong();
    /** Null while the driver is stopped. */
    private @Nullable ConnectionManager manager;

    private @Nullable Connection active;
    /** The last connection that completed a call while it was active. */
    private @Nullable Connection serving;
    /** Whether the client has left {@link #serving} without a fault. */
    private boolean hasLeftFreely;

    private long received;
    private Timer timer = Timer.NONE;
    private long tickAt = NEVER;
    private long warmAt;

    Driver(Cluster cluster, List<URI> urls) {
        this.cluster = cluster;
        scheduler = cluster.scheduler;
        dialer = cluster.transport.dialer();
        nodes = new Nodes(urls, scheduler, cluster.transport, this::reportAddresses);
    }

    @Nullable
    Connection active() {
        return active;
    }

    /** Returns the active connection if it is a stream. */
    @Nullable
    StreamConnection stream() {
        return active instanceof StreamConnection stream ? stream : null;
    }

    /** Returns the open streams that are in use. */
    Stream<StreamConnection> streams() {
        return connections.values().stream()
                .filter(each -> each instanceof StreamConnection && each.hasOpened && each.isManaged())
                .map(StreamConnection.class::cast);
    }

    List<Node> addresses() {
        return nodes.all();
    }

    /** Returns whether the active connection is plain HTTP, or the transport has no streams. */
    boolean usesHttp() {
        return dialer == null || active instanceof HttpConnection;
    }

    /** Returns whether the client takes locks repeatedly. */
    boolean isRepeating() {
        return manager != null && manager.isRepeating();
    }

    /** Returns the unfinished dials, and the connections with unanswered requests. */
    Stream<Connection> awaited() {
        return connections.values().stream().filter(each -> !each.isOpen() || each.hasRequests());
    }

    /** Any thread may call this method. */
    long failovers() {
        return failovers.get();
    }

    /** Returns the number of messages that have arrived on an active connection. */
    long received() {
        return received;
    }

    /** Calls the listener whenever another node starts to serve the client. The result unsubscribes it. */
    Runnable subscribe(Runnable listener) {
        listeners.add(listener);
        return () -> listeners.remove(listener);
    }

    /** Ensures a tick soon after a new call. The first call of a disconnected client dials at once. */
    void wake(boolean isFirst) {
        if (manager == null) {
            manager = new ConnectionManager(new ConnectionManager.Options(
                    dialer != null,
                    true,
                    cluster.transport.keepsSpare(),
                    cluster.transport.isOrdered(),
                    scheduler.seed()));
            warmAt = scheduler.now() + cluster.transport.warmUpTime();
            reportAddresses();
            tick();
        } else if (active == null && isFirst) {
            tick();
        } else {
            tickWithin(manager.requestTickMillis());
        }
    }

    /** Closes all connections, and forgets the manager's state. The next call starts the driver again. */
    void stop() {
        manager = null;
        active = null;
        serving = null;
        events.clear();
        cancelTick();
        List.copyOf(connections.values()).forEach(each -> each.close("the client has closed the connection"));
        nodes.all().forEach(cluster.transport::disconnect);
    }

    // Events

    void report(Event event) {
        if (manager == null) {
            return;
        }
        events.add(event);
        if (events.size() == 1) {
            for (; !events.isEmpty(); events.remove()) {
                manager.step(scheduler.now(), events.element()).forEach(this::perform);
            }
            tickWithin(manager.tickMillis());
        }
    }

    private void reportAddresses() {
        cluster.outage.retain(nodes.all());
        report(new Event.Addresses(nodes.all().stream().map(Node::toString).toList()));
        for (Connection connection : List.copyOf(connections.values())) {
            if (!nodes.all().contains(connection.node)) {
                report(new Event.Outdated(connection.id));
            }
        }
    }

    private void tickWithin(long delay) {
        long now = scheduler.now();
        // The manager treats a late tick as a pause of the process, and so does not blame the warm-up on the node.
        long time = Math.max(now + delay, active == null && !connections.isEmpty() ? warmAt : 0);
        if (time < tickAt) {
            timer.cancel();
            timer = scheduler.schedule(time - now, this::tick);
            tickAt = time;
            cluster.pauses.expectTick(now, time);
        }
    }

    private void cancelTick() {
        timer.cancel();
        tickAt = NEVER;
        cluster.pauses.expectTick(scheduler.now(), NEVER);
    }

    private void tick() {
        // For `pauses`, the tick remains due until its end, because the process can also pause in the middle of it.
        tickAt = NEVER;
        var undrained = new ArrayList<Long>();
        for (Connection connection : connections.values()) {
            connection.tick();
            if (connection.hasRequests()) {
                undrained.add(connection.id);
            }
        }
        Load load = cluster.dispatcher.tick(undrained);
        nodes.refresh(active == null || (load.oldestMillis() > 0 && !load.hasProgress()));
        report(load);
        if (tickAt == NEVER) {
            cancelTick();
        }
    }

    /** Called for each response and event, whatever its content. */
    void onMessage(Connection connection) {
        cluster.outage.onMessage();
        if (connection == active) {
            received++;
        }
    }

    void onProgress(Connection connection) {
        if (serving != connection && serving != null && !serving.hasSameNodeAs(connection)) {
            failovers.addAndGet(hasLeftFreely ? 0 : 1);
            List.copyOf(listeners).forEach(Runnable::run);
        }
        serving = connection;
        hasLeftFreely = false;
        rejecting.clear();
    }

    void onFailure(Connection connection, Throwable cause) {
        var failure = HttpTransport.classify(cause);
        // While plain HTTP is in use, a refused upgrade explains no outage or loss.
        if (failure != Event.Failure.REFUSED || !(active instanceof HttpConnection)) {
            cluster.outage.record(connection.node, cause);
        }
        if (failure == Event.Failure.REFUSED) {
            onMessage(connection);
        }
        Json problem = cause instanceof Dialer.HandshakeException rejected ? rejected.problem : new Json();
        boolean isKeyKnown = problem.isTrue("keyKnown");
        if (failure == Failure.UNAUTHENTICATED && isKeyKnown && active == null) {
            // Over HTTP, a backlog would need many TLS handshakes to get the same rejection.
            var rejection = new Response(connection.node, connection.dialedAt, 401, 0, problem, null);
            cluster.accessFailures.record(Request.WHO_AM_I, rejection);
            cluster.dispatcher.rejectBacklog(rejection);
        }
        // The manager must then dial another address, instead of selecting HTTP at this one.
        boolean isInconclusive = failure == Failure.UNAUTHENTICATED && !recordRejection(connection, isKeyKnown);
        abandon(connection, isInconclusive ? Failure.UNREACHABLE : failure);
    }

    /**
     * Records that a new connection has rejected the credentials, and returns whether that is conclusive. A wiped node
     * knows no access key, so the client first tries an unknown key at its other addresses.
     */
    boolean recordRejection(Connection connection, boolean isKeyKnown) {
        if (isKeyKnown) {
            return true; // Not recorded, because it is no evidence against the next key.
        }
        boolean isRepeated = !rejecting.add(connection.node);
        // A wrong guess would end the sessions, so their client treats the failure of the other addresses as an outage.
        boolean isLast = cluster.renewer.size() == 0
                && connections.values().stream().noneMatch(other -> other != connection && isAlternative(other));
        long addresses = nodes.all().stream()
                .filter(node -> rejecting.contains(node) && !nodes.isAlias(node))
                .count();
        return addresses > 1 || nodes.all().size() == 1 || (isRepeated && isLast);
    }

    private boolean isAlternative(Connection connection) {
        boolean hangs = connections.values().stream()
                .filter(dial -> !dial.hasOpened && dial.node.equals(connection.node))
                .anyMatch(dial -> scheduler.now() - dial.dialedAt
                        >= Objects.requireNonNull(manager).hangMillis());
        return connection.isManaged() && (connection.hasOpened || !hangs);
    }

    void abandon(Connection connection, Failure failure) {
        deactivate(connection);
        report(new Event.Closed(connection.id, failure));
        if (active == null) {
            tick();
        }
    }

    void onClosed(Connection connection) {
        connections.remove(connection.id, connection);
        deactivate(connection);
        if (!(active instanceof HttpConnection && active.node.equals(connection.node))) {
            cluster.transport.disconnect(connection.node);
        }
    }

    private void deactivate(Connection connection) {
        active = connection == active ? null : active;
    }

    // Actions

    private void perform(Action action) {
        if (action instanceof Action.Dial dial) {
            dial(dial);
        } else if (action instanceof Action.Command command && connections.containsKey(command.id())) {
            perform(command.type(), connections.get(command.id()));
        } else if (action instanceof Action.Resend resend) {
            cluster.dispatcher.resendRequests(resend.ageMillis());
        } else if (action instanceof Action.Renew) {
            cluster.dispatcher.renewOneWait();
        } else if (action instanceof Action.Fallback fallback && !cluster.isClosed()) {
            String reason =
                    nodes.find(fallback.address()).map(cluster.outage::latestAt).orElse("no response");
            scheduler.warn("using HTTP, because the streaming API is not available at %s (%s)"
                    .formatted(fallback.address(), reason));
        }
    }

    private void perform(Action.Type type, Connection connection) {
        switch (type) {
            case SWITCH, MOVE -> {
                hasLeftFreely |= type == Action.Type.MOVE && active == serving;
                active = connection;
                if (connection instanceof StreamConnection) {
                    cluster.renewer.renewAll();
                }
                cluster.dispatcher.onActivated(type == Action.Type.MOVE);
                cluster.idleSessions.onActivated(type == Action.Type.MOVE);
                cluster.window.onActivated();
            }
            case PING -> ((StreamConnection) connection).ping();
            case DRAIN -> {
                if (connection == active) {
                    hasLeftFreely = true;
                    active = null;
                    cluster.idleSessions.endAll();
                }
                connection.drain();
            }
            case CLOSE -> connection.close("no response");
        }
    }

    private void dial(Action.Dial dial) {
        Node node = nodes.find(dial.address()).orElse(null);
        if (node == null) {
            report(new Event.Closed(dial.id(), Failure.UNREACHABLE)); // DNS no longer returns the address.
        } else if (dial.kind() == Kind.STREAM) {
            connections.put(dial.id(), new StreamConnection(cluster, dial.id(), node, Objects.requireNonNull(dialer)));
        } else {
            var connection = new HttpConnection(cluster, dial.id(), node);
            connections.put(dial.id(), connection);
            if (dial.kind() == Kind.PROBE) {
                connection.probe();
            } else {
                connection.open();
            }
        }
    }
}
