package holdfast.internal;

import holdfast.UnavailableException;
import holdfast.internal.manager.Event.NodeState;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The latest failure at each address, from which the client explains outages and lost locks. */
final class Outage {
    private static final long WARN_AFTER = 3_000;
    /** An overloaded cluster alternates between silence and responses. */
    private static final long MIN_WARNING_INTERVAL = 30_000;

    private final Scheduler scheduler;
    private final Map<Node, Entry> failures = new ConcurrentHashMap<>();
    /** The addresses to which a dial or request was sent after the latest message. */
    private final Set<Node> unanswered = ConcurrentHashMap.newKeySet();

    private final Map<Connection, NodeState> openStreams = new ConcurrentHashMap<>();
    /** When the latest message arrived on any connection. */
    private volatile long receivedAt;
    /** A time at which the cluster is known to have worked. */
    private long workedAt;

    private boolean hasWarned;
    private long quietUntil;

    /** The name is the ID of the node that has returned the failure, or else the address. */
    private record Entry(
            long at, String name, String text, @Nullable Throwable cause, Fault fault) {}

    Outage(Scheduler scheduler) {
        this.scheduler = scheduler;
    }

    void record(Node node, Throwable error) {
        Throwable cause = Futures.unwrap(error);
        String text = Objects.requireNonNullElseGet(cause.getMessage(), cause::toString);
        failures.put(node, new Entry(scheduler.now(), node.authority(), text, cause, Fault.of(cause, text)));
    }

    /** Names a node only for its own response, because the address may be that of a failed load balancer. */
    void record(Connection connection, Response response) {
        String text = "status " + response.status() + " " + response.body().string("detail");
        boolean isFromNode = connection instanceof StreamConnection && response.isProblem();
        String name = isFromNode ? connection.state.node() : connection.node.authority();
        failures.put(connection.node, new Entry(scheduler.now(), name, text.strip(), null, Fault.of(response)));
    }

    void onSend(Node node) {
        unanswered.add(node);
    }

    void onMessage() {
        receivedAt = scheduler.now();
        unanswered.clear();
    }

    void retain(List<Node> nodes) {
        failures.keySet().retainAll(nodes);
        unanswered.retainAll(nodes);
    }

    void onState(StreamConnection stream) {
        openStreams.put(stream, stream.state);
    }

    void onClosed(StreamConnection stream) {
        openStreams.remove(stream);
    }

    /** Any thread may call this method. */
    boolean hasOpenStream() {
        return !openStreams.isEmpty();
    }

    /** Returns the addresses that were tried if nothing has arrived for this long. Any thread may call this method. */
    List<String> silentFor(long duration) {
        boolean isSilent = scheduler.now() - receivedAt >= duration;
        return isSilent ? unanswered.stream().map(Node::authority).toList() : List.of();
    }

    /**
     * Returns the latest fault of each node, by its ID or address. The start is excluded, because a successful renewal
     * can be sent in the same millisecond in which the previous attempt has failed. Any thread may call this method.
     */
    SortedMap<String, Fault> faultsAfter(long start) {
        var faults = new TreeMap<String, Fault>();
        failures.forEach((node, entry) -> {
            if (entry.at > start) {
                faults.put(entry.name, entry.fault);
            }
        });
        openStreams.values().stream()
                .filter(state -> state.leader().isEmpty())
                .forEach(state -> faults.merge(
                        state.node(),
                        Fault.NO_LEADER,
                        (old, next) -> old.kind() == Fault.Kind.CREDENTIALS ? old : next));
        return faults;
    }

    void onResponse(long sentAt) {
        workedAt = Math.max(workedAt, sentAt);
        hasWarned = false;
    }

    String latestAt(Node node) {
        Entry entry = failures.get(node);
        return entry == null ? "no response" : entry.text;
    }

    /** Returns the error of a call that started at this time, given the connections that have not responded. */
    UnavailableException describe(long startedAt, Stream<Connection> awaited) {
        var texts = new TreeMap<String, String>();
        var causes = new TreeMap<Long, Throwable>();
        awaited.forEach(connection -> texts.put(connection.node.toString(), "no response"));
        failures.forEach((node, entry) -> {
            if (entry.at >= Math.min(startedAt, workedAt)) {
                texts.put(node.toString(), entry.text);
                causes.computeIfAbsent(entry.at, at -> entry.cause);
            }
        });
        var list = new StringJoiner(", ").setEmptyValue("no response");
        texts.forEach((address, text) -> list.add(address + " (" + text + ")"));
        var error = new UnavailableException("no node is available: " + list);
        if (!causes.isEmpty()) {
            error.initCause(causes.lastEntry().getValue());
        }
        return error;
    }

    /** Logs one warning per outage, given how long a call has been failing. */
    void warnIfLong(long duration, Call call) {
        if (duration >= WARN_AFTER && !hasWarned && scheduler.now() >= quietUntil) {
            hasWarned = true;
            quietUntil = scheduler.now() + MIN_WARNING_INTERVAL;
            scheduler.warn(call.failure().getMessage() + "; still trying");
        }
    }
}
