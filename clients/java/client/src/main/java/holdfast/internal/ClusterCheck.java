package holdfast.internal;

import holdfast.UnavailableException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Detects addresses that reach different clusters, which would grant the same lock independently.
 *
 * <p>Only a node with a leader counts, because no other can grant. A restore changes the ID of a cluster, so a remembered
 * ID only causes a new handshake, and the result of that handshake decides.
 */
final class ClusterCheck {
    static final long CONFIRM_INTERVAL = 1_000;
    static final long CONFIRM_TIMEOUT = 2_000;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final Map<Node, String> remembered = new HashMap<>();
    private CompletableFuture<?> confirmation = CompletableFuture.completedFuture(true);
    /** The time from which the remembered IDs need a confirmation. */
    private long staleAt;

    private boolean mayDiffer;
    private boolean hasWarned;

    ClusterCheck(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    /** Returns the cluster ID in a {@code node} event, or an empty string if the node has no leader. */
    static String clusterOf(Json event) {
        return event.string("leaderId").isEmpty() ? "" : event.string("clusterId");
    }

    /** Sets the cluster at an address. The ID is empty if it is unknown. */
    void record(Node node, String id) {
        if (id.isEmpty()) {
            remembered.remove(node);
        } else if (!id.equals(remembered.put(node, id))) {
            staleAt = -Millis.FOREVER;
        }
        mayDiffer = seen().size() > 1;
        conflictOf(onStreams());
    }

    /** If this is false, an acquire needs no {@link #verify}. */
    boolean mayDiffer() {
        return mayDiffer;
    }

    /** The result fails with {@link UnavailableException} if the addresses reach more than one cluster. */
    CompletableFuture<Void> verify() {
        if (confirmation.isDone() && scheduler.now() >= staleAt) {
            confirmation = confirm();
        }
        return confirmation.thenRun(() -> {
            String conflict = conflictOf(seen());
            mayDiffer = conflict != null;
            if (conflict != null) {
                throw new UnavailableException(conflict);
            }
        });
    }

    /** Continues after an internal error, which may have interrupted a confirmation. */
    void recover() {
        confirmation = CompletableFuture.completedFuture(true);
    }

    /** Returns an address for each cluster that an open stream reaches. */
    private Map<String, Node> onStreams() {
        var clusters = new TreeMap<String, Node>();
        cluster.driver.streams().forEach(stream -> clusters.put(stream.clusterId, stream.node));
        clusters.remove("");
        return clusters;
    }

    /** Like {@link #onStreams}, and includes the remembered addresses. */
    private Map<String, Node> seen() {
        Map<String, Node> clusters = onStreams();
        remembered.keySet().retainAll(cluster.driver.addresses());
        remembered.forEach((node, id) -> clusters.putIfAbsent(id, node));
        return clusters;
    }

    /** Describes a conflict, and logs the first one. */
    private @Nullable String conflictOf(Map<String, Node> clusters) {
        if (clusters.size() < 2) {
            return null;
        }
        String conflict = "the addresses reach different clusters, which grant the same lock independently: "
                + clusters.entrySet().stream()
                        .map(entry -> entry.getValue() + " is in cluster " + entry.getKey())
                        .collect(Collectors.joining(", and "));
        if (!hasWarned) {
            hasWarned = true;
            scheduler.warn(conflict);
        }
        return conflict;
    }

    /** Dials the remembered addresses that have no open stream. */
    private CompletableFuture<?> confirm() {
        var dials = List.copyOf(remembered.keySet()).stream()
                .filter(node -> cluster.driver.streams().noneMatch(stream -> stream.node.equals(node)))
                .map(node -> identify(node).thenAccept(id -> record(node, id)))
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(dials).thenRun(() -> staleAt = scheduler.now() + CONFIRM_INTERVAL);
    }

    /** Returns the cluster that a new stream reaches, or an empty ID. The manager does not see that stream. */
    private CompletableFuture<String> identify(Node node) {
        var id = new CompletableFuture<String>();
        var timeout = scheduler.schedule(CONFIRM_TIMEOUT, () -> id.complete(""));
        var socket = Objects.requireNonNull(cluster.transport.dialer())
                .dial(node, items -> items.forEach(first -> id.complete(clusterOf(first))), error -> id.complete(""));
        scheduler.when(id, (found, never) -> {
            timeout.cancel();
            socket.close();
        });
        return id;
    }
}
