package holdfast.internal;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Sends one request to one node. */
interface Transport {
    /** Does not block. The result completes on any thread, and canceling it closes the connection. */
    CompletableFuture<Response> send(Node node, Request request);

    /** Returns null if the client must not use the streaming API. */
    default @Nullable Dialer dialer() {
        return null;
    }

    /** Returns whether the client keeps a second stream for failover. */
    default boolean keepsSpare() {
        return true;
    }

    /** Returns whether the client tries its addresses in the given order. */
    default boolean isOrdered() {
        return false;
    }

    /** Returns how long the next dial may take for reasons within this process. */
    default long warmUpTime() {
        return 0;
    }

    /** Returns the addresses of a host name. It may block. */
    default List<InetAddress> resolve(String host) throws UnknownHostException {
        return List.of();
    }

    /** Stops using the idle connections to a node, because a request that was sent at this time has failed. */
    default void discardConnections(Node node, long sentAt) {}

    /** Frees all resources for a node. A later request allocates them again. */
    default void disconnect(Node node) {}
}
