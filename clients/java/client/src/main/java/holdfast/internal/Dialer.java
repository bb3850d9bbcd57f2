package holdfast.internal;

import holdfast.internal.manager.Event.Failure;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Opens connections to the streaming API. No method blocks, and callbacks run on the event loop. */
interface Dialer {
    Socket dial(Node node, Consumer<List<Json>> onMessage, Consumer<Throwable> onClose);

    /** A connection, which can send once it has received a message. */
    interface Socket {
        /** The result completes on any thread, when the next message may be sent. */
        CompletableFuture<?> send(String message);

        /** Reports a key that has changed. Fails the connection if the node needs to be verified again. */
        void checkCredentials(Consumer<String> onNewKey);

        /** Also ends a handshake. */
        void close();
    }

    /** An HTTP response to the handshake. */
    final class HandshakeException extends IOException {
        private static final long serialVersionUID = 1;

        final Failure failure;
        /** Empty unless the response is a node's. */
        final transient Json problem;

        HandshakeException(int status, @Nullable Json problem) {
            super("status " + status);
            Failure rejection = status == 401 && problem != null ? Failure.UNAUTHENTICATED : Failure.REFUSED;
            failure = Response.isTransient(status) ? Failure.FAILED : rejection;
            this.problem = problem != null ? problem : new Json();
        }
    }
}
