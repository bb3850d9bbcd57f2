package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.NEVER;

import holdfast.internal.manager.Action.Kind;
import holdfast.internal.manager.Event.NodeState;

/** The manager's record of one connection, from the start of its dial. */
final class Connection {
    final long id;
    final Address address;
    final Kind kind;
    final long dialedAt;
    NodeState state = NodeState.UNKNOWN;
    long openedAt = NEVER;
    long respondedAt = -NEVER;
    long measuredAt = -NEVER;
    long pingedAt = -NEVER;
    long failedAt = -NEVER;
    /** A moving average of the response time while the connection was active. */
    private long responseMillis;

    /** How long the latest pong took. */
    long pongMillis;

    boolean awaitsPong;
    boolean isOutdated;
    boolean isDrained = true;
    /** Whether the stream has been open for a while, and has responded to a request. */
    boolean isStable;
    /** Whether the dial has hung for long enough to select HTTP. */
    boolean isHung;
    /** An extra dial delays no other dial. */
    boolean isExtra;

    Connection(long id, Address address, Kind kind, long dialedAt) {
        this.id = id;
        this.address = address;
        this.kind = kind;
        this.dialedAt = dialedAt;
    }

    void recordResponse(long now, long millis) {
        // A single stall must not dominate the average.
        responseMillis = (3 * usualMillis(now) + Math.min(millis, Constants.BUSY_TIMEOUT)) / 4;
        respondedAt = now;
        measuredAt = now;
    }

    /** An old average expires, so that a client on a slow node tries its spare again. */
    long usualMillis(long now) {
        return now - measuredAt < Constants.BACKOFF_MAX ? responseMillis : 0;
    }

    boolean reaches(String node) {
        return !node.isEmpty() && (node.equals(state.node()) || node.equals(address.name));
    }
}
