package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.NEVER;

import java.util.List;

/** An input of the manager. The specification says when a driver reports each. */
public sealed interface Event {
    record Addresses(List<String> names) implements Event {}

    /** A tick, with a summary of the client's work. The manager does not track single requests. */
    record Load(
            int sessions,
            int waits,
            int requests,
            int renewals,
            int acquires,
            boolean hasProgress,
            boolean hasNewWait,
            long oldestMillis,
            long ttlMillis,
            long leaseMillis,
            long deadlineMillis,
            long allowanceMillis,
            List<Long> undrained)
            implements Event {}

    /** An event of one connection or dial. */
    sealed interface OfConnection extends Event {
        long id();
    }

    record Opened(long id, NodeState state) implements OfConnection {}

    record NodeChanged(long id, NodeState state) implements OfConnection {}

    record Closed(long id, Failure failure) implements OfConnection {}

    record Pong(long id) implements OfConnection {}

    record Failing(long id) implements OfConnection {}

    record Outdated(long id) implements OfConnection {}

    /** The IDs of the node and of the leader are empty if they are unknown. */
    record NodeState(String node, String leader, boolean isReady, long idleMillis) {
        public static final NodeState UNKNOWN = new NodeState("", "", true, NEVER);
    }

    enum Failure {
        UNREACHABLE,
        REFUSED,
        UNAUTHENTICATED,
        FAILED
    }
}
