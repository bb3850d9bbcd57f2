package holdfast.internal;

import static holdfast.internal.manager.Constants.NEVER;
import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.internal.manager.Event;
import holdfast.internal.manager.Event.NodeState;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One connection to the streaming API. It batches requests, matches their responses, and keeps its key current. */
final class StreamConnection extends Connection {
    static final int STREAM_REQUESTS_MAX = 1_024;
    static final int STREAM_OPENS_MAX = 128;
    /** Gateways limit the size of a message. */
    static final int BATCH_BYTES = 32_768;
    /** More than the bytes of a message's brackets, of one request's ID and operation, and of a ping. */
    private static final int OVERHEAD = 128;
    /** A node may end a wait after an hour. */
    private static final long WAIT_RESEND_MILLIS = 1_800_000;

    private static final long CREDENTIALS_INTERVAL = 1_000;
    private static final long RETRY_AFTER = 1_000;
    private static final long RETRY_INVALID_KEY_AFTER = 5_000;

    /** An operation that belongs to this stream, and is never retried. */
    private record Control(String op, Json fields, Consumer<Json> onReply) {}

    /** Empty unless the node is in a cluster that has a leader. */
    String clusterId = "";

    /** When the latest message arrived. */
    long receivedAt;

    private final Dialer.Socket socket;
    // The queues, in the order in which they fill a message.
    private final Queue<Control> controls = new ArrayDeque<>();
    private final Queue<Attempt> queuedRenewals = new ArrayDeque<>();
    private final Queue<Attempt> queuedRequests = new ArrayDeque<>();
    private final Queue<Attempt> queuedWaits = new ArrayDeque<>();
    private final Map<Long, Consumer<Json>> unanswered = new HashMap<>();
    private final Set<Attempt> overHttp = new HashSet<>();
    private @Nullable Control queuedReport;
    private @Nullable Control queuedPing;
    private Json limits = new Json();
    private long lastId;
    private boolean isWriting;
    private boolean areWaitsPaused;
    private long resumedAt;
    private long checkedCredentialsAt;
    /** The latest key, until the node has accepted it. */
    private @Nullable String newKey;

    private boolean isAuthenticating;
    private long authenticateAt;

    StreamConnection(Cluster cluster, long id, Node node, Dialer dialer) {
        super(cluster, id, node);
        resumedAt = scheduler.now();
        checkedCredentialsAt = resumedAt;
        socket = dialer.dial(node, this::receive, this::fail);
    }

    boolean hasSessionLimit() {
        return limits.has("sessions");
    }

    @Override
    void enqueue(Attempt attempt) {
        switch (attempt.call.lane) {
            case RENEWAL -> queuedRenewals.add(attempt);
            case WAIT -> queuedWaits.add(attempt);
            default -> queuedRequests.add(attempt);
        }
        scheduleWrite();
    }

    /** A request on the stream stays until its response, which shows that the node has caught up. */
    @Override
    void cancel(Attempt attempt) {
        if (!attempt.isSent() || overHttp.contains(attempt)) {
            attempt.end();
        }
    }

    @Override
    CompletableFuture<Integer> sendReport(Request request) {
        var status = new CompletableFuture<Integer>();
        Consumer<Json> onReply = reply -> status.complete((int) reply.number("status"));
        queuedReport = new Control(request.op().streamName, request.fields(), onReply);
        scheduleWrite();
        return status;
    }

    @Override
    void dispose() {
        cluster.outage.onClosed(this);
        socket.close();
        unanswered.clear();
    }

    void ping() {
        control("ping", new Json(), reply -> cluster.driver.report(new Event.Pong(id)));
    }

    /** Sends a ping at the end of the next message. If the stream closes first, the callback does not run. */
    void pingBehindRequests(Json fields, Consumer<Json> onReply) {
        queuedPing = new Control("ping", fields, onReply);
        scheduleWrite();
    }

    /** Sends an operation on this stream only. If the stream closes first, the callback does not run. */
    void control(String op, Json fields, Consumer<Json> onReply) {
        controls.add(new Control(op, fields, onReply));
        cluster.outage.onSend(node);
        scheduleWrite();
    }

    /** The tasks that are already due run first, and their requests share the message. */
    private void scheduleWrite() {
        if (!isWriting) {
            isWriting = true;
            scheduler.execute(this::write);
        }
    }

    private void write() {
        var message = new Message();
        while (!controls.isEmpty() && message.offer(controls.element())) {
            controls.remove();
        }
        boolean hasCapacity = fill(message, queuedRenewals) && fill(message, queuedRequests);
        if (hasCapacity && queuedReport != null && message.offer(queuedReport)) {
            queuedReport = null;
        }
        if (hasCapacity && !areWaitsPaused && !fill(message, queuedWaits)) {
            // The rest waits until the node has read this message. No renewal could overtake it in the socket's buffer.
            areWaitsPaused = true;
            message.add("ping", "{}", reply -> {
                areWaitsPaused = false;
                scheduleWrite();
            });
        } else if (queuedPing != null) {
            message.add(queuedPing.op, queuedPing.fields.toString(), queuedPing.onReply);
            queuedPing = null;
        }
        isWriting = message.count > 0 && !isClosed;
        if (isWriting) {
            scheduler.whenOnLoop(socket.send(message.items.toString()), (sent, error) -> {
                if (error == null) {
                    write();
                } else {
                    fail(error);
                }
            });
        }
    }

    /** Returns false if the message is full before the queue is empty. */
    private boolean fill(Message message, Queue<Attempt> queue) {
        for (; !queue.isEmpty(); queue.remove()) {
            Attempt attempt = queue.element();
            if (attempt.isOver) {
                continue;
            }
            Request request = attempt.call.request.get();
            String op = request.op().streamName;
            String fields = request.fields().toString();
            // Only an unsupported node lacks this limit. The JDK hides the version header of a handshake.
            boolean isUnsupported = !limits.has("losses");
            // A character takes up to three bytes.
            if (op.isEmpty() || isUnsupported || 3L * fields.length() + OVERHEAD > limits.number("messageBytes")) {
                sendOverHttp(attempt, request);
            } else if (message.offer(op, fields, reply -> onReply(attempt, request, reply))) {
                attempt.markSent(scheduler.now());
            } else {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the attempt uses this WebSocket, and not a separate HTTP request. */
    boolean carries(Attempt attempt) {
        return attempt.connection == this && !overHttp.contains(attempt);
    }

    /** Sends what no stream can carry: a watch, a readiness check, or an oversized or rejected request. */
    private void sendOverHttp(Attempt attempt, Request request) {
        limitToPoll(request, MIN_POLL);
        overHttp.add(attempt);
        exchange(List.of(attempt), request, (response, error) -> {
            overHttp.remove(attempt);
            if (error != null) {
                attempt.fail(error);
            } else {
                attempt.respond(request, response);
            }
        });
    }

    private void receive(List<Json> message) {
        receivedAt = scheduler.now();
        cluster.driver.onMessage(this);
        var noticed = new HashSet<String>();
        for (int i = 0; i < message.size() && !isClosed; i++) {
            Json item = message.get(i);
            switch (item.string("event")) {
                case "" ->
                    Optional.ofNullable(unanswered.remove(item.number("id"))).ifPresent(to -> to.accept(item));
                case "node" -> onState(item);
                case "notice" -> noticed.add(item.string("session"));
                case "closing" -> onClosing(item);
                default -> {}
            }
        }
        if (!noticed.isEmpty()) {
            cluster.idleSessions.onNotices(noticed);
            cluster.renewer.onNotices(noticed);
        }
    }

    private void onClosing(Json problem) {
        String message = "the node has closed the connection: " + problem.string("detail");
        boolean isUnauthenticated = problem.number("status") == 401;
        fail(isUnauthenticated ? new Credentials.UnusableException(message, null) : new IOException(message));
    }

    private void onState(Json event) {
        String leader = event.string("leaderId");
        boolean hasNewLeader = !leader.isEmpty() && !leader.equals(state.leader());
        boolean isFirst = !hasOpened;
        hasOpened = true;
        limits = event.object("limits");
        long idleLimit = limits.number("idleMs") > 0 ? limits.number("idleMs") : NEVER;
        state = new NodeState(event.string("nodeId"), leader, event.isTrue("ready"), idleLimit);
        clusterId = ClusterCheck.clusterOf(event);
        cluster.outage.onState(this);
        cluster.clusterCheck.record(node, clusterId);
        cluster.driver.report(isFirst ? new Event.Opened(id, state) : new Event.NodeChanged(id, state));
        if (hasNewLeader && this == cluster.driver.stream()) {
            cluster.dispatcher.forEachRunning(Call::endBackoff);
        }
    }

    private void onReply(Attempt attempt, Request request, Json reply) {
        var response = new Response(node, attempt.sentAt, (int) reply.number("status"), RETRY_AFTER, reply, null);
        if (response.status() != 401) {
            attempt.respond(request, response);
        } else if (attempt.call.isLatest(attempt) && mayConfirmRejection(attempt.call.lane)) {
            if (request.op() == Op.RENEW) {
                cluster.outage.record(this, response); // The lease may run out before the confirmation.
            }
            // An HTTP request reloads the credentials, and only then is the rejection final.
            sendOverHttp(attempt, request);
        } else {
            attempt.fail(new Credentials.UnusableException("unauthenticated", null));
        }
    }

    /** Each confirmation costs a TLS handshake. For opens and waits one suffices, because it fails the whole backlog. */
    private boolean mayConfirmRejection(Lane lane) {
        boolean isBacklog = lane == Lane.OPEN || lane == Lane.WAIT;
        return overHttp.size() < HttpConnection.HTTP_SOCKETS
                && !(isBacklog && overHttp.stream().anyMatch(other -> other.call.lane == lane));
    }

    @Override
    void tick() {
        long now = scheduler.now();
        if (now - resumedAt >= WAIT_RESEND_MILLIS) {
            resumedAt = now;
            List.copyOf(waits).forEach(attempt -> attempt.call.resendIfUnansweredFor(0));
        }
        if (hasOpened && now - checkedCredentialsAt >= CREDENTIALS_INTERVAL) {
            checkedCredentialsAt = now;
            socket.checkCredentials(key -> {
                newKey = key;
                authenticateAt = 0;
                authenticate();
            });
        }
        authenticate();
    }

    /** After an error the old key stays in effect. Requests run concurrently, so only one key is sent at a time. */
    private void authenticate() {
        String key = newKey;
        if (key == null || isAuthenticating || scheduler.now() < authenticateAt) {
            return;
        }
        isAuthenticating = true;
        control("authenticate", new Json().with("key", key), reply -> {
            isAuthenticating = false;
            long status = reply.number("status");
            if (!key.equals(newKey)) {
                authenticate();
            } else if (status == 204) {
                newKey = null;
            } else if (status == 403) {
                newKey = null;
                cluster.driver.report(new Event.Outdated(id)); // Another account needs its own connection.
            } else {
                authenticateAt = scheduler.now() + (status == 401 ? RETRY_INVALID_KEY_AFTER : RETRY_AFTER);
            }
        });
    }

    /** A message under construction. It accepts any first request, and always has capacity for a ping. */
    private final class Message {
        final StringJoiner items = new StringJoiner(",", "[", "]");
        int count;
        /** The bytes that UTF-8 needs in addition to one per character. */
        private int extraBytes;

        boolean offer(Control control) {
            return offer(control.op, control.fields.toString(), control.onReply);
        }

        boolean offer(String op, String fields, Consumer<Json> onReply) {
            int bytes = fields.getBytes(UTF_8).length;
            long capacity =
                    Math.min(BATCH_BYTES, limits.number("messageBytes")) - items.length() - extraBytes - OVERHEAD;
            if (count > 0 && (bytes > capacity || count + 1 >= limits.number("messageRequests"))) {
                return false;
            }
            extraBytes += bytes - fields.length();
            add(op, fields, onReply);
            return true;
        }

        void add(String op, String fields, Consumer<Json> onReply) {
            count++;
            unanswered.put(++lastId, onReply);
            String separator = fields.equals("{}") ? "" : ",";
            items.add("{\"id\":" + lastId + ",\"op\":\"" + op + "\"" + separator + fields.substring(1));
        }
    }
}
