package holdfast.internal;

/** A class of calls. Each has its own limit on calls in progress, so that a burst in one does not delay the others. */
enum Lane {
    RENEWAL(Integer.MAX_VALUE, Integer.MAX_VALUE),
    RELEASE(1_024, HttpConnection.SOCKETS),
    /** Reads, acquires that do not wait, and renewals that a caller awaits. */
    REQUEST(1_024, HttpConnection.SOCKETS),
    /** Each open that a switch repeats may create a surplus session. */
    OPEN(128, HttpConnection.SOCKETS),
    /** The ends of sessions without a lock. */
    CLEANUP(1_024, HttpConnection.SOCKETS / 2),
    /** The requests that start a watch. */
    WATCH(HttpConnection.SOCKETS, HttpConnection.SOCKETS),
    WAIT(Integer.MAX_VALUE, Integer.MAX_VALUE);

    final int streamWindow;
    final int httpWindow;

    Lane(int streamWindow, int httpWindow) {
        this.streamWindow = streamWindow;
        this.httpWindow = httpWindow;
    }
}
