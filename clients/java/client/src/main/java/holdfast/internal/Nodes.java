package holdfast.internal;

import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The nodes of the cluster, and the one that receives each request first.
 *
 * <p>A URL is always a node, because only a request by name has the {@code Host} header that a proxy may need. If the
 * name has several addresses, each is a node too. Names are resolved in the background, so no request waits for DNS on
 * behalf of another node.
 */
final class Nodes {
    private static final long MAX_AGE = 30_000;
    private static final long MAX_AGE_AFTER_FAILURE = 1_000;
    private static final long AVOID_FOR = 10_000;

    private final Scheduler scheduler;
    private final Transport transport;
    private final List<Group> groups;
    private final Set<Runnable> listeners = new LinkedHashSet<>();
    private final Map<Node, Long> avoidedUntil = new HashMap<>();
    private List<Node> all;
    private Node preferred;
    private int preferredApi;
    private boolean allowsSpare;
    private volatile long failovers;

    Nodes(List<URI> urls, Scheduler scheduler, Transport transport) {
        this.scheduler = scheduler;
        this.transport = transport;
        groups = urls.stream().distinct().map(Group::new).toList();
        all = groups.stream().map(group -> group.byName).toList();
        preferred = all.get(0);
    }

    Node preferred() {
        return preferred;
    }

    List<Node> all() {
        return all;
    }

    Node after(Node node) {
        return all.get((all.indexOf(node) + 1) % all.size());
    }

    /** Returns whether the client has recently left the node, which therefore gets retries but no hedges. */
    boolean isAvoided(Node node) {
        return scheduler.now() < avoidedUntil.getOrDefault(node, 0L);
    }

    /** Any thread may call this method. */
    long failovers() {
        return failovers;
    }

    /** Calls the listener whenever another node is preferred. The result unsubscribes it. */
    Runnable subscribe(Runnable listener) {
        listeners.add(listener);
        return () -> listeners.remove(listener);
    }

    /** Prefers the node that has responded, unless another call has already left the failed node. */
    void failOver(Node from, Node to) {
        if (preferred.equals(from) && !from.equals(to) && all.contains(to)) {
            prefer(to);
        }
    }

    /** Prefers another node, although the current one has not failed. */
    void moveTo(Node node) {
        preferred = node;
        preferredApi = 0;
        List.copyOf(listeners).forEach(Runnable::run);
    }

    /** Gives a single address a second route. That is useful only with streams, which identify their node. */
    void allowSpare() {
        allowsSpare = true;
        collect();
    }

    private void collect() {
        all = groups.stream().flatMap(each -> each.nodes.stream()).toList();
        if (allowsSpare && all.size() == 1) {
            all = List.of(all.get(0), new Node(all.get(0).url(), null, true));
        }
    }

    void recordVersion(Response response) {
        // The error page of a proxy has no version, and says nothing about the node.
        if (response.api() > 0 && response.node().equals(preferred)) {
            preferredApi = response.api();
        }
    }

    /** Returns false if the preferred node is known to run release 0.2.0 or earlier. */
    boolean supportsBatches() {
        return preferredApi == 0 || preferredApi >= Response.BATCH_API;
    }

    /** Starts to resolve the names whose addresses are old. The JVM may answer from its own cache. */
    void refresh(boolean afterFailure) {
        long oldest = scheduler.now() - (afterFailure ? MAX_AGE_AFTER_FAILURE : MAX_AGE);
        for (Group group : groups) {
            if (group.resolvedAt <= oldest) {
                group.resolvedAt = Millis.FOREVER;
                scheduler.offload(() -> resolve(group));
            }
        }
    }

    private void resolve(Group group) {
        var addresses = new ArrayList<InetAddress>();
        try {
            addresses.addAll(transport.resolve(group.byName.url().getHost()));
        } catch (UnknownHostException e) {
            // The known addresses may still work, and a request by name reports the failure.
        } finally {
            scheduler.execute(() -> update(group, addresses));
        }
    }

    private void update(Group group, List<InetAddress> addresses) {
        group.resolvedAt = scheduler.now();
        if (addresses.isEmpty()) {
            return;
        }
        // One address per IP version, as for localhost, is one host.
        boolean isOneHost = addresses.stream().map(Object::getClass).distinct().count() == addresses.size();
        Collections.rotate(addresses, -1); // A request by name goes to the first address, so try that last.
        group.nodes.clear();
        group.nodes.add(group.byName);
        if (!isOneHost) {
            addresses.forEach(address -> group.nodes.add(new Node(group.byName.url(), address)));
        }
        var previous = all;
        collect();
        previous.stream().filter(node -> !all.contains(node)).forEach(transport::disconnect);
        if (!all.contains(preferred)) {
            prefer(group.byName);
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // Only the event loop writes.
    private void prefer(Node node) {
        avoidedUntil.put(preferred, scheduler.now() + AVOID_FOR);
        avoidedUntil.keySet().retainAll(all);
        failovers++;
        moveTo(node);
    }

    /** The nodes of one URL. */
    private static final class Group {
        final Node byName;
        final Set<Node> nodes = new LinkedHashSet<>();
        long resolvedAt = -Millis.FOREVER;

        Group(URI url) {
            byName = new Node(url, null);
            nodes.add(byName);
        }
    }
}
