package holdfast.internal;

import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The addresses of the cluster.
 *
 * <p>A URL is always a node, because only a request by name has the {@code Host} header that a proxy may need. If the
 * name has several addresses, each is a node too. Names are resolved in the background, so no request waits for DNS on
 * behalf of another node.
 */
final class Nodes {
    private static final long MAX_AGE = 30_000;
    private static final long MAX_AGE_AFTER_FAILURE = 1_000;

    private final Scheduler scheduler;
    private final Transport transport;
    private final List<Group> groups;
    private final Runnable onChange;
    private List<Node> all;

    Nodes(List<URI> urls, Scheduler scheduler, Transport transport, Runnable onChange) {
        this.scheduler = scheduler;
        this.transport = transport;
        this.onChange = onChange;
        groups = urls.stream().distinct().map(Group::new).toList();
        all = groups.stream().map(group -> group.byName).toList();
    }

    List<Node> all() {
        return all;
    }

    Optional<Node> find(String address) {
        return all.stream().filter(node -> node.toString().equals(address)).findFirst();
    }

    /** Returns whether the node is a name whose addresses are nodes too. */
    boolean isAlias(Node node) {
        return groups.stream().anyMatch(group -> group.byName.equals(node) && group.nodes.size() > 1);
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
        all = groups.stream().flatMap(each -> each.nodes.stream()).toList();
        previous.stream().filter(node -> !all.contains(node)).forEach(transport::disconnect);
        if (!all.equals(previous)) {
            onChange.run();
        }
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
