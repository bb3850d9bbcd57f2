package holdfast.internal;

/** A class of calls. Each has its own limit on calls in progress, so that a burst in one does not delay the others. */
enum Lane {
    RENEWAL(Integer.MAX_VALUE, Integer.MAX_VALUE),
    RELEASE(StreamConnection.STREAM_REQUESTS_MAX, HttpConnection.HTTP_SOCKETS),
    /** Reads, acquires that do not wait, and renewals that a caller awaits. */
    REQUEST(StreamConnection.STREAM_REQUESTS_MAX, HttpConnection.HTTP_SOCKETS),
    /** Each open that a switch repeats may create a surplus session. */
    OPEN(StreamConnection.STREAM_OPENS_MAX, HttpConnection.HTTP_SOCKETS),
    /** The ends of sessions without a lock. */
    CLEANUP(StreamConnection.STREAM_REQUESTS_MAX, HttpConnection.HTTP_SOCKETS / 2),
    /** The requests that start a watch. */
    WATCH(HttpConnection.HTTP_SOCKETS, HttpConnection.HTTP_SOCKETS),
    WAIT(Integer.MAX_VALUE, Integer.MAX_VALUE);

    final int streamWindow;
    final int httpWindow;

    Lane(int streamWindow, int httpWindow) {
        this.streamWindow = streamWindow;
        this.httpWindow = httpWindow;
    }
}
