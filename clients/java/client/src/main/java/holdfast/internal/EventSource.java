package holdfast.internal;

import holdfast.LockEvent;
import java.util.concurrent.CompletableFuture;

/** The server-sent events of one response, which are read on demand. It is thread-safe. */
interface EventSource {
    /** Returns the next message, or fails if the stream has ended. The previous result must have completed. */
    CompletableFuture<LockEvent> next();

    void close();

    record Event(String id, String type, String name, String label, long token, String reason, long queueLength)
            implements LockEvent {}

    static LockEvent event(String id, String type, Json data) {
        return new Event(
                id,
                type,
                data.string("name"),
                data.string("label"),
                data.number("token"),
                data.string("reason"),
                data.number("queueLength"));
    }
}
