package holdfast.internal;

import java.util.ArrayList;
import java.util.List;

/** One transmission of a call on one connection. */
final class Attempt {
    final Call call;
    final Connection connection;
    /** {@link Millis#FOREVER} while the attempt is in the connection's queue. */
    long sentAt = Millis.FOREVER;

    boolean isOver;
    private final List<Runnable> cleanups = new ArrayList<>();

    Attempt(Call call, Connection connection) {
        this.call = call;
        this.connection = connection;
    }

    boolean isSent() {
        return sentAt < Millis.FOREVER;
    }

    void markSent(long now) {
        if (!isSent()) {
            sentAt = now;
            call.onSent(now);
        }
    }

    void onEnd(Runnable cleanup) {
        cleanups.add(cleanup);
    }

    void respond(Request request, Response response) {
        if (end()) {
            call.onResponse(this, request, response);
        } else {
            response.discard();
        }
    }

    void fail(Throwable error) {
        if (end()) {
            call.onError(this, error);
        }
    }

    /** Frees the resources that the attempt has used so far, such as an HTTP socket. */
    void cleanUp() {
        cleanups.forEach(Runnable::run);
        cleanups.clear();
    }

    /** Returns false if the attempt had already ended. */
    boolean end() {
        if (isOver) {
            return false;
        }
        isOver = true;
        cleanUp();
        connection.remove(this);
        return true;
    }
}
