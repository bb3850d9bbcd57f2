package holdfast.internal;

import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Ends the sessions that hedged or canceled requests have opened, because they count against the account's limit. Such
 * a session has no lock, and expires by itself if its response is lost.
 */
final class SurplusSessions {
    static final long MAX_WAIT_IF_CLOSED = 1_000;

    private static final int MAX_AWAITED = 2 * Limiter.MAX_CALLS;
    private static final long END_TIMEOUT = 60_000;

    private final Cluster cluster;
    private final Scheduler scheduler;
    private final Set<CompletableFuture<Response>> awaited = new LinkedHashSet<>();

    SurplusSessions(Cluster cluster) {
        this.cluster = cluster;
        this.scheduler = cluster.scheduler;
    }

    /** Takes over an attempt to open a session that is no longer needed. */
    void adopt(CompletableFuture<Response> attempt) {
        if (awaited.size() == MAX_AWAITED) {
            var oldest = awaited.iterator().next();
            awaited.remove(oldest);
            oldest.cancel(false);
        }
        awaited.add(attempt);
        var handled = new CompletableFuture<Boolean>();
        var timeout = scheduler.schedule(Acquisition.REQUEST_TIMEOUT, () -> handled.cancel(false));
        scheduler.when(handled, (done, error) -> attempt.cancel(false));
        cluster.cleanups.add(handled, MAX_WAIT_IF_CLOSED);
        scheduler.whenOnLoop(attempt, (response, error) -> {
            timeout.cancel();
            awaited.remove(attempt);
            if (error == null && response.body().has("session")) {
                end(response.body().string("session"));
            }
            handled.complete(true);
        });
    }

    private void end(String session) {
        var call = cluster.call(Request.end(session), Hedger.MAX_ATTEMPT_TIMEOUT, scheduler.now() + END_TIMEOUT);
        cluster.cleanups.add(call.start(cluster.surplusEnds), MAX_WAIT_IF_CLOSED);
    }
}
