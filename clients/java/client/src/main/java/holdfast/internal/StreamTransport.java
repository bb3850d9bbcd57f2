package holdfast.internal;

import holdfast.internal.Scheduler.Timer;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests over the streaming API where possible, and otherwise over HTTP.
 *
 * <p>A {@link Call} retries and hedges in the same way on both. This class adds what only streams reveal: it leaves a
 * node that is frozen or not ready, and prefers the leader.
 */
final class StreamTransport implements Transport {
    static final long IDLE_TIMEOUT = 20_000;
    /** Applies to the streams of all nodes but the preferred one, unless a later hedge would have to wait to dial. */
    static final long SPARE_IDLE_TIMEOUT = 3_000;

    final Transport http;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final @Nullable Dialer dialer;
    private final Map<Node, Link> links = new LinkedHashMap<>();
    private @Nullable Renewer renewer;
    private @Nullable Timer ticker;
    /** The stream that has used the sessions of all held locks, and therefore receives their notices. */
    private @Nullable NodeStream subscribed;

    private boolean hasConnected;
    private boolean hasLoggedFallback;

    StreamTransport(Cluster cluster, Scheduler scheduler, Transport http) {
        this.cluster = cluster;
        this.scheduler = scheduler;
        this.http = http;
        dialer = http.dialer();
    }

    void deliverNoticesTo(Renewer renewer) {
        this.renewer = renewer;
    }

    @Override
    public CompletableFuture<Response> send(Node node, Request request) {
        if (dialer == null || request.op().isEmpty()) {
            return http.send(node, request);
        }
        startTicker();
        return link(node).send(request);
    }

    @Override
    public List<InetAddress> resolve(String host) throws UnknownHostException {
        return http.resolve(host);
    }

    @Override
    public void discardConnections(Node node, long sentAt) {
        http.discardConnections(node, sentAt);
    }

    @Override
    public void disconnect(Node node) {
        Link link = links.get(node);
        if (link != null) {
            link.disconnect();
        }
        http.disconnect(node);
        if (!needsTicker()) {
            stopTicker();
        }
    }

    /** Continues after an internal error, which may have dropped a message or a timer. */
    void recover() {
        stopTicker();
        links.values().forEach(Link::disconnect);
        if (needsTicker()) {
            startTicker();
        }
    }

    /** Returns whether each waiter at this node needs a connection of its own. */
    boolean isHttpOnly(Node node) {
        return dialer == null || link(node).isHttpOnly;
    }

    boolean hasStream(Node node) {
        return streamTo(node) != null;
    }

    @Nullable
    NodeStream streamTo(Node node) {
        return dialer == null ? null : link(node).stream;
    }

    boolean hasAnyStream() {
        return links.values().stream().anyMatch(link -> link.stream != null);
    }

    /** Returns whether the client has neither a healthy stream nor a dial in progress. */
    boolean needsDial() {
        return links.values().stream().noneMatch(link -> link.isHealthy() || link.isDialing());
    }

    /** Returns whether a stream has ever opened. */
    boolean hasConnected() {
        return hasConnected;
    }

    /** Returns whether the preferred node has a healthy stream. */
    boolean isStreaming() {
        return dialer != null && preferred().isHealthy();
    }

    /** Only a stream reports whether idle sessions would count against a limit. */
    boolean allowsIdleSessions() {
        NodeStream stream = dialer == null ? null : preferred().stream;
        return stream != null && !stream.hasSessionLimit();
    }

    boolean isPreferred(Link link) {
        return link.node.equals(cluster.nodes.preferred());
    }

    /** Returns whether a stream is an alternative to that of the preferred node. */
    boolean isSuitable(NodeStream candidate) {
        NodeStream current = preferred().stream;
        return candidate.isHealthy() && (current == null || !current.nodeId().equals(candidate.nodeId()));
    }

    void onOpen(Link link) {
        hasConnected = true;
        http.disconnect(link.node);
        cluster.nodes.allowSpare();
        chooseNode();
    }

    void onNotices(Set<String> sessions) {
        cluster.idleSessions.onNotices(sessions);
        if (renewer != null) {
            renewer.onNotices(sessions);
        }
    }

    void onGrantOverHttp() {
        subscribed = null;
    }

    void logFallback(Node node, String reason) {
        if (!hasLoggedFallback) {
            hasLoggedFallback = true;
            scheduler.info("using HTTP, because the streaming API is not available at " + node + " (" + reason + ")");
        }
    }

    private Link link(Node node) {
        return links.computeIfAbsent(node, key -> new Link(this, scheduler, Objects.requireNonNull(dialer), key));
    }

    private Link preferred() {
        return link(cluster.nodes.preferred());
    }

    /** A holder needs a stream between its renewals, to receive notices. */
    private boolean hasSessions() {
        return renewer != null && renewer.hasSessions() && !cluster.isClosed();
    }

    private boolean needsTicker() {
        return dialer != null && (hasSessions() || links.values().stream().anyMatch(Link::isActive));
    }

    private void startTicker() {
        if (ticker == null) {
            ticker = scheduler.schedule(NodeStream.TICK, this::tick);
        }
    }

    private void stopTicker() {
        if (ticker != null) {
            ticker.cancel();
            ticker = null;
        }
    }

    private void tick() {
        ticker = null;
        List.copyOf(links.values()).forEach(Link::tick);
        chooseNode();
        List.copyOf(links.values()).forEach(this::closeIfUnneeded);
        links.values().removeIf(link -> !link.isActive() && !cluster.nodes.all().contains(link.node));
        if (hasSessions()) {
            dialBetterNodes();
        }
        if (needsTicker()) {
            startTicker();
        }
    }

    private void chooseNode() {
        Link current = preferred();
        Link best = current;
        for (Node node : cluster.nodes.all()) {
            Link other = link(node);
            // HTTP to a fast node is better than the stream to a node that was left for its slowness.
            boolean isWorse = best.doesHttpWork && cluster.nodes.isAvoided(node);
            if (other.isHealthy() && !isWorse && (best.isFailing() || isBetterAsLeader(other))) {
                best = other;
            }
        }
        if (renewer != null && best.stream != null && !best.stream.equals(subscribed)) {
            subscribed = best.stream;
            renewer.renewHolders();
        }
        if (current.isFailing()) {
            cluster.nodes.failOver(current.node, best.node);
        } else if (!best.equals(current)) {
            cluster.nodes.moveTo(best.node);
        }
    }

    private void dialBetterNodes() {
        List<Link> all = cluster.nodes.all().stream().map(this::link).toList();
        preferred().connect();
        if (preferred().isFailing()) {
            all.forEach(Link::connect);
        } else if (!wantedLeader().isEmpty()) {
            // Each address is identified once, so that a load balancer is not dialed until it selects the leader.
            boolean isKnown = all.stream().anyMatch(this::isBetterAsLeader);
            for (Link link : all) {
                boolean isCandidate = isKnown ? isBetterAsLeader(link) : link.nodeId.isEmpty();
                if (isCandidate && !link.node.isSpare() && link.probe()) {
                    return;
                }
            }
        }
    }

    private boolean isBetterAsLeader(Link link) {
        return !link.nodeId.isEmpty() && link.nodeId.equals(wantedLeader());
    }

    /** Returns the leader's ID, or an empty string if the leader is unknown, is preferred, or was left recently. */
    private String wantedLeader() {
        NodeStream current = preferred().stream;
        String leader = current == null || current.leaderId().equals(current.nodeId()) ? "" : current.leaderId();
        boolean isAvoided = links.values().stream()
                .anyMatch(link -> link.nodeId.equals(leader) && cluster.nodes.isAvoided(link.node));
        return isAvoided ? "" : leader;
    }

    private void closeIfUnneeded(Link link) {
        NodeStream stream = link.stream;
        if (stream == null) {
            return;
        }
        long spareTimeout = dialer != null && dialer.limiter().isContended() ? IDLE_TIMEOUT : SPARE_IDLE_TIMEOUT;
        long idleTimeout = !isPreferred(link) ? spareTimeout : hasSessions() ? Millis.FOREVER : IDLE_TIMEOUT;
        // The waiters of a node that the client has just left keep their places there until they have moved.
        boolean mayStrandWaiters = !stream.isHealthy() && isStreaming() && !cluster.nodes.isAvoided(link.node);
        if (stream.unusedFor() >= idleTimeout) {
            stream.close("the connection was idle");
        } else if (mayStrandWaiters && stream.hasAcquires()) {
            stream.close("the node is unresponsive or not ready"); // Its waiters then retry at the preferred node.
        }
    }
}
