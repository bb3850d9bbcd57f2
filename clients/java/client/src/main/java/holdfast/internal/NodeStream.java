package holdfast.internal;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One connection to the streaming API. It batches requests, matches their responses, and detects a frozen node.
 *
 * <p>Silence is counted in ticks and not read from the clock, so that a pause of the client is not blamed on the node.
 */
final class NodeStream {
    static final long TICK = 250;

    private static final long PING_AFTER = 1_000;
    private static final long UNRESPONSIVE_AFTER = 1_500;
    private static final long DEAD_AFTER = 10_000;
    private static final long CREDENTIALS_INTERVAL = 1_000;
    private static final long RETRY_AFTER = 1_000;
    private static final long RETRY_INVALID_KEY_AFTER = 5_000;
    /** The characters that a message needs in addition to one request's fields, including those of a ping. */
    private static final int OVERHEAD = 128;

    /** Receives the events of a stream. */
    interface Owner {
        /** The node has sent its first {@code node} event. */
        void onOpen(NodeStream stream);

        void onNotices(Set<String> sessions);

        void onClose(NodeStream stream, Throwable cause);
    }

    /** One operation on the wire. It is obsolete once the result of its request is complete. */
    private record Item(String op, String fields, CompletableFuture<?> result, Consumer<Json> onReply) {}

    private final Scheduler scheduler;
    private final Node node;
    private final Owner owner;
    private final DialLimiter limiter;
    private final Dialer.Socket socket;
    private final Queue<Item> acquires = new ArrayDeque<>();
    /** All other operations, which overtake the acquires. */
    private final Queue<Item> urgent = new ArrayDeque<>();

    private final Map<Long, Item> unanswered = new HashMap<>();
    private Json state = new Json();
    private Json limits = new Json();
    private long lastId;
    private boolean isWriting;
    private boolean areAcquiresPaused;
    private boolean isClosed;
    private long age;
    private long silentFor;
    private long unusedFor;
    private long wroteAt;
    /** The latest key, until the node has accepted it. */
    private @Nullable String newKey;

    private boolean isAuthenticating;
    private long authenticateAt;

    NodeStream(Scheduler scheduler, Dialer dialer, Node node, Owner owner) {
        this.scheduler = scheduler;
        this.node = node;
        this.owner = owner;
        limiter = dialer.limiter();
        limiter.onDial(this);
        try {
            socket = dialer.dial(node, this::receive, this::close);
        } catch (OutOfMemoryError e) {
            limiter.onClose(this);
            throw e;
        }
    }

    String nodeId() {
        return state.string("nodeId");
    }

    /** Returns an empty string if the node knows no leader. */
    String leaderId() {
        return state.string("leaderId");
    }

    boolean hasSessionLimit() {
        return limits.has("sessions");
    }

    boolean isOpen() {
        return !isClosed;
    }

    boolean isHealthy() {
        return state.isTrue("ready") && silentFor < UNRESPONSIVE_AFTER;
    }

    long age() {
        return age;
    }

    long unusedFor() {
        return unusedFor;
    }

    boolean hasAcquires() {
        return unanswered.values().stream().anyMatch(item -> item.op.equals("acquire") && !item.result.isDone());
    }

    /**
     * Sends a request, or returns false if it does not fit into a message.
     *
     * @param result fails if the connection closes; completing it discards the request
     * @param onResponse receives the response that the HTTP API would have returned
     */
    boolean send(Request request, CompletableFuture<Response> result, Consumer<Response> onResponse) {
        long sentAt = scheduler.now();
        Consumer<Json> onReply = reply -> {
            int status = (int) reply.number("status");
            long retryAfter = status == 429 ? RETRY_AFTER : 0;
            onResponse.accept(new Response(node, sentAt, status, Response.STREAM_API, retryAfter, reply, null));
        };
        unusedFor = 0;
        Json fields = request.fields();
        if (request.path().equals(Request.RENEW_MANY)) {
            renewAll(fields.objects("sessions"), result, onReply);
            return true;
        }
        String text = fields.toStringWithout("pollMs");
        if (text.length() + OVERHEAD > maxMessageLength()) {
            return false;
        }
        if (fields.has("pollMs")) {
            // The node keeps the waiter, whose next request takes over its place or its grant.
            var timer = scheduler.schedule(
                    request.blocks(),
                    () -> onReply.accept(new Json().with("status", 202).with("expiresInMs", 0)));
            scheduler.when(result, (response, error) -> timer.cancel());
        }
        enqueue(new Item(request.op(), text, result, onReply));
        return true;
    }

    private void renewAll(List<Json> sessions, CompletableFuture<Response> result, Consumer<Json> onReply) {
        var replies = new Json[sessions.size()];
        int[] missing = {replies.length};
        for (int i = 0; i < replies.length; i++) {
            int index = i;
            enqueue(new Item("renew", sessions.get(i).toString(), result, reply -> {
                replies[index] = reply;
                if (reply.number("status") == 401 || reply.number("status") == 403) {
                    onReply.accept(reply);
                } else if (--missing[0] == 0) {
                    onReply.accept(new Json().with("status", 200).with("results", Arrays.asList(replies)));
                }
            }));
        }
    }

    /** Returns an operation that the stream sends on its own behalf. */
    private static Item control(String op, Json fields, Consumer<Json> onReply) {
        return new Item(op, fields.toString(), new CompletableFuture<>(), onReply);
    }

    private void enqueue(Item item) {
        (item.op.equals("acquire") ? acquires : urgent).add(item);
        scheduleWrite();
    }

    /** The tasks that are already due run first, and their requests share the message. */
    private void scheduleWrite() {
        if (!isWriting) {
            isWriting = true;
            scheduler.execute(this::write);
        }
    }

    /** A character takes up to three bytes. */
    private long maxMessageLength() {
        return limits.number("messageBytes") / 3;
    }

    private void write() {
        var message = new StringJoiner(",", "[", "]");
        long previousId = lastId;
        long maxId = lastId + limits.number("messageRequests") - 1;
        fill(message, urgent, maxId);
        if (!areAcquiresPaused) {
            fill(message, acquires, maxId);
            // The rest waits until the node has read this message. No renewal could overtake it in the socket's buffer.
            if (!acquires.isEmpty()) {
                areAcquiresPaused = true;
                append(message, control("ping", new Json(), reply -> {
                    areAcquiresPaused = false;
                    scheduleWrite();
                }));
            }
        }
        isWriting = lastId > previousId && !isClosed;
        if (isWriting) {
            wroteAt = scheduler.now();
            scheduler.whenOnLoop(socket.send(message.toString()), (sent, error) -> {
                if (error == null) {
                    write();
                } else {
                    close(error);
                }
            });
        }
    }

    private void fill(StringJoiner message, Queue<Item> queue, long maxId) {
        long maxLength = maxMessageLength() - OVERHEAD + "[]".length();
        while (!queue.isEmpty()
                && lastId < maxId
                && message.length() + queue.element().fields.length() <= maxLength) {
            Item item = queue.remove();
            if (!item.result.isDone()) {
                append(message, item);
            }
        }
    }

    private void append(StringJoiner message, Item item) {
        unanswered.put(++lastId, item);
        String separator = item.fields.equals("{}") ? "" : ",";
        message.add("{\"id\":" + lastId + ",\"op\":\"" + item.op + "\"" + separator + item.fields.substring(1));
    }

    private void receive(List<Json> message) {
        silentFor = 0;
        var noticed = new HashSet<String>();
        for (int i = 0; i < message.size() && !isClosed; i++) {
            Json item = message.get(i);
            switch (item.string("event")) {
                case "" -> onReply(item);
                case "node" -> onState(item);
                case "notice" -> noticed.add(item.string("session"));
                case "closing" -> close("the node has closed the connection: " + item.string("detail"));
                default -> {}
            }
        }
        if (!noticed.isEmpty()) {
            owner.onNotices(noticed);
        }
    }

    private void onState(Json event) {
        boolean isFirst = nodeId().isEmpty();
        state = event;
        limits = event.object("limits");
        if (isFirst) {
            limiter.onOpen(this);
            owner.onOpen(this);
        }
    }

    private void onReply(Json reply) {
        Item item = unanswered.remove(reply.number("id"));
        if (item != null && !item.result.isDone()) {
            item.onReply.accept(reply);
        } else if (item != null && item.op.equals("open") && reply.has("session")) {
            enqueue(control("end", new Json().with("session", reply.string("session")), ended -> {}));
        }
    }

    /** Must be called every {@link #TICK} milliseconds. */
    void tick() {
        age += TICK;
        if (nodeId().isEmpty()) {
            return;
        }
        silentFor = unanswered.isEmpty() ? 0 : silentFor + TICK;
        boolean isUsed = unanswered.values().stream().anyMatch(item -> !item.op.equals("ping"));
        unusedFor = isUsed ? 0 : unusedFor + TICK;
        if (silentFor >= DEAD_AFTER) {
            close("no response");
        } else if (silentFor == PING_AFTER || scheduler.now() - wroteAt >= limits.number("idleMs") / 3) {
            enqueue(control("ping", new Json(), reply -> {}));
        }
        if (age % CREDENTIALS_INTERVAL == 0) {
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
        if (key == null || isAuthenticating || age < authenticateAt) {
            return;
        }
        isAuthenticating = true;
        enqueue(control("authenticate", new Json().with("key", key), reply -> {
            isAuthenticating = false;
            long status = reply.number("status");
            if (!key.equals(newKey)) {
                authenticate();
            } else if (status == 204) {
                newKey = null;
            } else if (status == 403) {
                close("the new credentials need a new connection: " + reply.string("detail"));
            } else {
                authenticateAt = age + (status == 401 ? RETRY_INVALID_KEY_AFTER : RETRY_AFTER);
            }
        }));
    }

    void close(String reason) {
        close(new IOException(reason));
    }

    /** Can be repeated, because an internal error may have interrupted an earlier call. */
    private void close(Throwable cause) {
        isClosed = true;
        limiter.onClose(this);
        socket.close();
        owner.onClose(this, cause);
        for (var items : List.of(urgent, unanswered.values(), acquires)) {
            items.forEach(item -> item.result.completeExceptionally(cause));
            items.clear();
        }
    }
}
