package holdfast.internal;

/**
 * Ends the sessions that resent or canceled requests have opened, because they count against the account's limit. Such
 * a session has no lock, and expires by itself if its response is lost.
 */
final class SurplusSessions {
    static final long MAX_WAIT_IF_CLOSED = 1_000;
    private static final long END_TIMEOUT = 60_000;

    private final Cluster cluster;

    SurplusSessions(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Keeps an attempt to open a session alive for a while after its call has stopped needing it. */
    void await(Attempt attempt) {
        var answered = cluster.cleanups.expect(Acquisition.REQUEST_TIMEOUT, MAX_WAIT_IF_CLOSED);
        attempt.onEnd(() -> answered.complete(true));
        cluster.scheduler.when(answered, (done, error) -> attempt.connection.cancel(attempt));
    }

    void end(String session) {
        long deadline = cluster.scheduler.now() + END_TIMEOUT;
        cluster.cleanups.add(cluster.call(Lane.CLEANUP, Request.end(session), deadline), MAX_WAIT_IF_CLOSED);
    }
}
