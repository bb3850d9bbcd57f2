package holdfast.internal;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The stream to one address, and the requests that wait for it to open.
 *
 * <p>The address may belong to a load balancer, so dials are staggered, and are repeated if they reach the node that the
 * client is trying to leave. While dials fail or hang, a limited number of requests use HTTP, which also yields the
 * exact error.
 */
final class Link implements NodeStream.Owner {
    static final int MAX_DIALS = 6;
    static final int MAX_MISSES = 4;
    static final long HTTP_ONLY_FOR = 60_000;

    private static final long STAGGER = 150;
    /** The first handshake of a JVM is slow, and concurrent handshakes would slow it further. */
    private static final long FIRST_STAGGER = 1_000;

    private static final long DIAL_TIMEOUT = 5_000;
    /** The oldest dial stays for longer, so that a stream can open however slow the handshakes are. */
    private static final long OLDEST_DIAL_TIMEOUT = 30_000;

    private static final long OVERDUE_AFTER = 500;
    /** For how long HTTP must have worked before waiters use it. After an outage, a stream opens in this time. */
    private static final long WAITS_OVERDUE_AFTER = 1_000;

    private static final int MAX_BLOCKED_DIALS = 4;
    private static final long MAX_DIAL_BACKOFF = 1_000;
    private static final long MAX_SEARCH_BACKOFF = 30_000;
    private static final long PROBE_INTERVAL = 10_000;

    final Node node;

    @Nullable
    NodeStream stream;
    /** The ID of the node that the address has last reached, or an empty string. */
    String nodeId = "";

    boolean isHttpOnly;
    /** Whether the last request that used HTTP for lack of a stream has succeeded. */
    boolean doesHttpWork;

    private final StreamTransport transport;
    private final Scheduler scheduler;
    private final Dialer dialer;
    /** The handshakes in progress, and whether HTTP worked when each began. */
    private final Map<NodeStream, Boolean> dials = new LinkedHashMap<>();

    private final Set<Exchange> pending = new LinkedHashSet<>();
    private final Limiter httpRenewals = new Limiter();
    private final Limiter httpWaits = new Limiter();
    private final Limiter httpOthers = new Limiter();
    private final Pacer pacer;

    private long dialingFor;
    private long httpWorksFor;
    private int failedDials;
    /** The dials that have failed although HTTP worked. */
    private int blockedDials;
    /** The dials of the current search that have reached an unsuitable node. */
    private int misses;

    private long searchBackoff;
    // The earliest times of the next dial, the next search for a suitable node, and the next probe.
    private long dialAt;
    private long searchAt;
    private long probeAt;

    Link(StreamTransport transport, Scheduler scheduler, Dialer dialer, Node node) {
        this.transport = transport;
        this.scheduler = scheduler;
        this.dialer = dialer;
        this.node = node;
        pacer = new Pacer(scheduler);
    }

    boolean isHealthy() {
        return stream != null && stream.isHealthy();
    }

    /** Unlike a link that is merely not connected, a failing link is a reason to use another node. */
    boolean isFailing() {
        return stream != null ? !stream.isHealthy() : !isHttpOnly && (failedDials > 0 || dialingFor >= OVERDUE_AFTER);
    }

    boolean isDialing() {
        return !dials.isEmpty();
    }

    boolean isActive() {
        return stream != null || isDialing() || !pending.isEmpty();
    }

    CompletableFuture<Response> send(Request request) {
        // A wait that was made for an open stream is too long for HTTP, so that stream is not replaced now.
        if (stream == null || request.blocks() == 0) {
            connect();
        }
        if (isHttpOnly) {
            return transport.http.send(node, request);
        }
        var exchange = new Exchange(request);
        if (stream != null) {
            exchange.sendOn(stream);
        } else {
            pending.add(exchange);
            scheduler.whenOnLoop(exchange.result, (response, error) -> pending.remove(exchange));
            exchange.divertIfOverdue();
        }
        return exchange.result;
    }

    /** Dials, unless the link has a suitable stream, is backing off, or has to wait for other dials. */
    void connect() {
        if (stream != null && !transport.isPreferred(this) && shouldReplace(stream) && mayDial()) {
            stream.close("the client needs another node");
        }
        if (stream == null && dials.size() < MAX_DIALS && scheduler.now() >= dialAt && mayDial()) {
            long stagger = transport.hasConnected() ? STAGGER : FIRST_STAGGER;
            dialAt = scheduler.now() + (isHttpOnly ? HTTP_ONLY_FOR : stagger);
            dials.put(new NodeStream(scheduler, dialer, node, this), doesHttpWork);
        }
    }

    /** Dials to find the leader, unless that was tried recently. Returns whether a dial has started. */
    boolean probe() {
        if (isActive() || scheduler.now() < probeAt || !mayDial()) {
            return false;
        }
        probeAt = scheduler.now() + PROBE_INTERVAL;
        connect();
        return isActive();
    }

    private boolean mayDial() {
        return transport.needsDial() || dialer.limiter().allowsDial();
    }

    private boolean shouldReplace(NodeStream candidate) {
        return !transport.isSuitable(candidate) && scheduler.now() >= searchAt;
    }

    @Override
    public void onOpen(NodeStream opened) {
        dials.remove(opened);
        isHttpOnly = false;
        doesHttpWork = false;
        failedDials = 0;
        blockedDials = 0;
        dialAt = 0;
        if (transport.isSuitable(opened)) {
            searchBackoff = 0;
            searchAt = 0;
        } else if (shouldReplace(opened)) {
            if (++misses < MAX_MISSES) {
                opened.close("the client needs another node");
                connect();
                return;
            }
            // The address may have only this node. A new connection still helps if a firewall has dropped the old one.
            searchBackoff = Math.min(Math.max(OVERDUE_AFTER, 2 * searchBackoff), MAX_SEARCH_BACKOFF);
            searchAt = scheduler.now() + searchBackoff;
        }
        stream = opened;
        nodeId = opened.nodeId();
        cancelDials();
        List<Exchange> waiting = List.copyOf(pending);
        pending.clear();
        clearHttpQueues();
        waiting.stream().filter(Exchange::canMove).forEach(exchange -> exchange.sendOn(opened));
        transport.onOpen(this);
    }

    @Override
    public void onNotices(Set<String> sessions) {
        transport.onNotices(sessions);
    }

    @Override
    public void onClose(NodeStream closed, Throwable cause) {
        if (closed.equals(stream)) {
            stream = null;
        }
        Boolean didHttpWork = dials.remove(closed);
        if (didHttpWork == null || isHttpOnly) {
            return;
        }
        long backoff = Math.min(50L << Math.min(failedDials++, 10), MAX_DIAL_BACKOFF);
        dialAt = scheduler.now() + backoff - Millis.jitter(backoff / 2);
        blockedDials = didHttpWork && doesHttpWork && !transport.hasAnyStream() ? blockedDials + 1 : 0;
        if (cause instanceof Dialer.UnsupportedException) {
            fallBack(Call.describe(cause));
        }
        List.copyOf(pending).forEach(Exchange::divertIfOverdue);
    }

    /** Dials count as blocked only if HTTP has worked both before and after them, which rules out an outage. */
    private void onHttpResult(boolean isSuccess) {
        if (stream != null || isHttpOnly) {
            return;
        }
        if (isSuccess && !doesHttpWork) {
            httpWorksFor = 0;
            failedDials = Math.min(failedDials, 1);
            blockedDials = 0;
            dialAt = 0;
        }
        doesHttpWork = isSuccess;
        if (isSuccess && blockedDials >= MAX_BLOCKED_DIALS) {
            fallBack("handshakes fail although HTTP works");
        }
    }

    /** A dial in progress can still end the fallback. */
    private void fallBack(String reason) {
        isHttpOnly = true;
        dialAt = scheduler.now() + HTTP_ONLY_FOR;
        transport.logFallback(node, reason);
    }

    void tick() {
        long timeout = OLDEST_DIAL_TIMEOUT;
        for (NodeStream dial : List.copyOf(dials.keySet())) {
            dial.tick();
            if (dial.age() >= timeout) {
                dial.close("no response");
            }
            timeout = DIAL_TIMEOUT;
        }
        httpWorksFor += NodeStream.TICK;
        if (stream != null) {
            stream.tick();
        } else if (isDialing()) {
            // An overloaded process delays its own handshakes, and an HTTP connection would cost as much as a dial.
            dialingFor += dialer.limiter().allowsDial() ? NodeStream.TICK : NodeStream.TICK / 5;
        }
        if (!pending.isEmpty()) {
            connect();
            List.copyOf(pending).forEach(Exchange::divertIfOverdue);
        }
    }

    /** Fails all requests. A later request dials again. */
    void disconnect() {
        cancelDials();
        var cause = new IOException("the client has closed the connection");
        pending.forEach(exchange -> exchange.result.completeExceptionally(cause));
        pending.clear();
        clearHttpQueues();
        if (stream != null) {
            stream.close("the client has closed the connection");
        }
    }

    private void clearHttpQueues() {
        List.of(httpRenewals, httpWaits, httpOthers).forEach(Limiter::clear);
    }

    private void cancelDials() {
        List<NodeStream> surplus = List.copyOf(dials.keySet());
        dials.clear();
        dialingFor = 0;
        misses = 0;
        surplus.forEach(dial -> dial.close("the dial is no longer needed"));
    }

    /** One attempt at a request. */
    private final class Exchange {
        final CompletableFuture<Response> result = new CompletableFuture<>();

        private final Request request;
        private boolean isQueued;
        private boolean isPaced;
        private boolean isOnHttp;
        private boolean isOnStream;

        Exchange(Request request) {
            this.request = request;
        }

        /** HTTP may have reached a frozen node. Only a {@link Call} can own the duplicate of an open or an acquire. */
        boolean canMove() {
            return !isOnHttp || !(request.op().equals("open") || request.op().equals("acquire"));
        }

        void sendOn(NodeStream target) {
            isQueued = false;
            isOnStream = target.send(request, result, response -> {
                if (response.status() == 401) {
                    onUnauthenticated(target);
                } else {
                    result.complete(response);
                }
            });
            sendOverHttp();
        }

        /** A new handshake or an HTTP request reloads the credentials, and only then is the rejection final. */
        private void onUnauthenticated(NodeStream target) {
            if (request.blocks() == 0) {
                isOnStream = false;
                queueForHttp();
            } else {
                String reason = "the node has rejected the connection's credentials";
                result.completeExceptionally(new IOException(reason));
                target.close(reason);
            }
        }

        void divertIfOverdue() {
            if (request.blocks() == 0) {
                if (isHttpOnly || isFailing()) {
                    queueForHttp();
                }
            } else if (isHttpOnly) {
                if (!isPaced) {
                    isPaced = true;
                    pacer.add(this::sendOverHttp);
                }
            } else if (!isOnHttp && isFailing() && transport.isStreaming()) {
                result.completeExceptionally(new IOException("cannot connect")); // The preferred node is available.
            } else if (doesHttpWork && httpWorksFor >= WAITS_OVERDUE_AFTER) {
                queueForHttp();
            }
        }

        private void queueForHttp() {
            if (!isQueued) {
                isQueued = true;
                Limiter limiter =
                        request.blocks() > 0 ? httpWaits : request.op().equals("renew") ? httpRenewals : httpOthers;
                Runnable leave = limiter.enter(this::sendOverHttp);
                scheduler.whenOnLoop(result, (response, error) -> leave.run());
            }
        }

        /** Has no effect if the request was already sent. */
        private void sendOverHttp() {
            if (isOnHttp || isOnStream || result.isDone()) {
                return;
            }
            isOnHttp = true;
            var sent = transport.http.send(node, request);
            scheduler.when(result, (response, error) -> sent.cancel(false));
            scheduler.whenOnLoop(sent, (response, error) -> {
                if (!sent.isCancelled()) {
                    onHttpResult(error == null && (response.status() < 300 || response.status() == 409));
                }
                if (error != null) {
                    result.completeExceptionally(error);
                } else if (result.complete(response) && response.body().has("token")) {
                    transport.onGrantOverHttp();
                }
            });
        }
    }
}
