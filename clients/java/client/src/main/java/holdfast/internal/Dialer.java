package holdfast.internal;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Opens connections to the streaming API. No method blocks, and callbacks run on the event loop. */
interface Dialer {
    Socket dial(Node node, Consumer<List<Json>> onMessage, Consumer<Throwable> onClose);

    default DialLimiter limiter() {
        return DialLimiter.PROCESS;
    }

    /** A connection, which can send once it has received a message. */
    interface Socket {
        /** The result completes on any thread, when the next message may be sent. */
        CompletableFuture<?> send(String message);

        /** Reports a key that has changed. Fails the connection if the node needs to be verified again. */
        void checkCredentials(Consumer<String> onNewKey);

        /** Also ends a handshake. */
        void close();
    }

    /** A response to the handshake which shows that the address does not serve the streaming API. */
    final class UnsupportedException extends IOException {
        private static final long serialVersionUID = 1;

        UnsupportedException(int status) {
            super("status " + status);
        }
    }
}
