package holdfast.internal;

import java.net.URI;
import java.util.List;

/** The state that all calls of a client share. */
final class Cluster {
    final Scheduler scheduler;
    final Transport transport;
    final Nodes nodes;
    final Hedger hedger = new Hedger();

    // Each kind of request has its own limit, so that a burst of acquires delays no renewal and no release.
    final Limiter opens = new Limiter();
    final Limiter reads = new Limiter();
    final Limiter renewals = new Limiter();
    final Limiter releases = new Limiter();
    final Limiter withdrawals = new Limiter();

    /** The number of calls that have received a definite response. */
    long responses;

    /** Whether the current outage has been logged. */
    boolean hasWarned;

    /** No outage is logged before this time, because an overloaded cluster alternates between silence and responses. */
    long quietUntil;

    Cluster(List<URI> urls, Scheduler scheduler, Transport transport) {
        this.scheduler = scheduler;
        this.transport = transport;
        this.nodes = new Nodes(urls, scheduler, transport);
    }

    /** Returns a call that uses the same request for every attempt. */
    Call call(Request request, long timeout, long deadline) {
        return new Call(this, () -> request, timeout, deadline);
    }
}
