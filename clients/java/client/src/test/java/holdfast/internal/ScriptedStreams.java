package holdfast.internal;

import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Nodes that serve streams and HTTP in a {@link Simulation}. They grant every lock except the one named "busy". */
final class ScriptedStreams implements Transport, Dialer {
    static final long TTL = 6_000;
    static final int MESSAGE_BYTES = 60_000;
    static final int MESSAGE_REQUESTS = 200;

    final List<Connection> dials = new ArrayList<>();
    final List<Received> received = new ArrayList<>();
    final List<Request> httpRequests = new ArrayList<>();
    /** The IDs of the nodes whose streams and handshakes hang. */
    final Set<String> frozen = new HashSet<>();
    /** The IDs of the nodes that respond only to pings. */
    final Set<String> slow = new HashSet<>();
    /** The problems with which nodes reject handshakes with 401, by node ID. */
    final Map<String, Json> rejecting = new HashMap<>();
    /** The operations that get no response on a stream. */
    final Set<String> withheld = new HashSet<>();
    /** Replaces the next response on a stream to an operation. */
    final Map<String, Json> nextReply = new HashMap<>();

    /** The cluster ID that each node states, if any. */
    final Map<String, String> clusterIds = new HashMap<>();

    /** Returns the ID of the node that a dial to a host reaches. */
    UnaryOperator<String> route = host -> host;

    @Nullable
    IOException dialError;

    boolean isHttpDown;
    boolean isHttpFrozen;
    boolean acceptsReports = true;
    boolean keepsSpare = true;
    String leader = "a";
    String sessionLimit = "null";
    String newKey = "";
    /** The queue length in the responses to pings. They omit 0. */
    int queued;

    private final Simulation sim;
    private @Nullable Transport backend;
    private long lastSession;
    private long lastToken;

    record Received(Connection connection, Json fields) {
        String nodeId() {
            return connection.nodeId;
        }

        String session() {
            return fields.string("session");
        }

        void reply(Json reply) {
            connection.push(reply.with("id", fields.number("id")));
        }
    }

    ScriptedStreams(Simulation sim) {
        this.sim = sim;
    }

    static Json problem(int status, String type) {
        return new Json().with("status", status).with("type", "/problems/" + type);
    }

    DefaultClient client(String... hosts) {
        return new DefaultClient(Simulation.urls(hosts), Duration.ofMillis(TTL), "test", sim, this);
    }

    /** Replaces the scripted responses with those of a {@link MemoryServer}. */
    ScriptedStreams forwardingTo(Transport server) {
        backend = server;
        return this;
    }

    /** Routes the dials to these nodes in turn. */
    void balance(String... nodeIds) {
        route = host -> nodeIds[dials.size() % nodeIds.length];
    }

    List<Received> received(String op) {
        return received.stream()
                .filter(each -> each.fields.string("op").equals(op))
                .toList();
    }

    Received last(String op) {
        return received(op).get(received(op).size() - 1);
    }

    List<String> connectedNodes() {
        return dials.stream()
                .filter(dial -> !dial.isClosed)
                .map(dial -> dial.nodeId)
                .toList();
    }

    @Override
    public Dialer dialer() {
        return this;
    }

    @Override
    public boolean keepsSpare() {
        return keepsSpare;
    }

    @Override
    public Socket dial(Node node, Consumer<List<Json>> onMessage, Consumer<Throwable> onClose) {
        var connection = new Connection(route.apply(node.url().getHost()), onMessage, onClose);
        if (dialError != null) {
            connection.fail(dialError);
        } else if (rejecting.containsKey(connection.nodeId)) {
            connection.fail(new HandshakeException(401, rejecting.get(connection.nodeId)));
        } else {
            connection.pushState(true);
        }
        dials.add(connection);
        return connection;
    }

    @Override
    public CompletableFuture<Response> send(Node node, Request request) {
        httpRequests.add(request);
        if (backend != null) {
            return backend.send(node, request);
        }
        if (isHttpDown) {
            return CompletableFuture.failedFuture(new ConnectException("cannot connect"));
        }
        if (isHttpFrozen || request.fields().string("name").equals("busy")) {
            return new CompletableFuture<>();
        }
        var results = request.fields().objects("sessions").stream().map(session -> success("renew"));
        Json reply = success(request.op().streamName).with("results", results.toList());
        return CompletableFuture.completedFuture(
                new Response(node, sim.now(), (int) reply.number("status"), 0, reply, null));
    }

    Json success(String op) {
        var reply = new Json().with("status", 200).with("expiresInMs", TTL);
        return switch (op) {
            case "open" -> reply.with("status", 201).with("session", "s" + ++lastSession);
            case "acquire" -> reply.with("token", ++lastToken);
            case "release" -> reply.with("released", true);
            case "get" -> reply.with("holders", List.of());
            case "renew" -> reply;
            case "ping" -> queued > 0 ? success("").with("queued", queued) : success("");
            default -> new Json().with("status", 204);
        };
    }

    final class Connection implements Socket {
        final String nodeId;
        final List<String> messages = new ArrayList<>();

        private final Consumer<List<Json>> onMessage;
        private final Consumer<Throwable> onClose;
        private boolean isClosed;

        Connection(String nodeId, Consumer<List<Json>> onMessage, Consumer<Throwable> onClose) {
            this.nodeId = nodeId;
            this.onMessage = onMessage;
            this.onClose = onClose;
        }

        void push(Json item) {
            if (!frozen.contains(nodeId)) {
                sim.execute(() -> onMessage.accept(List.of(item)));
            }
        }

        void pushState(boolean isReady) {
            var event = Json.parse("{limits: {messageBytes: %d, messageRequests: %d, idleMs: 30000, sessions: %s%s}}"
                    .formatted(MESSAGE_BYTES, MESSAGE_REQUESTS, sessionLimit, acceptsReports ? ", losses: 16" : ""));
            if (clusterIds.containsKey(nodeId)) {
                event.with("clusterId", clusterIds.get(nodeId));
            }
            push(event.with("event", "node")
                    .with("nodeId", nodeId)
                    .with("leaderId", leader)
                    .with("ready", isReady));
        }

        void pushNotice(String session) {
            push(new Json().with("event", "notice").with("session", session));
        }

        void fail(IOException cause) {
            if (!isClosed) {
                isClosed = true;
                sim.execute(() -> onClose.accept(cause));
            }
        }

        @Override
        public CompletableFuture<?> send(String message) {
            messages.add(message);
            for (Json fields : Json.parseArray(message)) {
                var request = new Received(this, fields);
                received.add(request);
                String op = fields.string("op");
                boolean waits = op.equals("acquire") && fields.string("name").equals("busy");
                if (backend != null && !op.equals("ping")) {
                    backend.send(Simulation.NODE, new Request(Op.valueOf(op.toUpperCase(Locale.ROOT)), fields))
                            .thenAccept(
                                    response -> request.reply(response.body().with("status", response.status())));
                } else if (!waits && !withheld.contains(op) && (op.equals("ping") || !slow.contains(nodeId))) {
                    Json reply = nextReply.remove(op);
                    Runnable respond = () -> request.reply(reply != null ? reply : success(op));
                    if (op.equals("ping") && queued > 0) {
                        sim.schedule(1, respond); // Without any latency, the client would ping forever.
                    } else {
                        respond.run();
                    }
                }
            }
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public void checkCredentials(Consumer<String> onNewKey) {
            if (!newKey.isEmpty()) {
                onNewKey.accept(newKey);
                newKey = "";
            }
        }

        @Override
        public void close() {
            fail(new IOException("closed"));
        }
    }
}
