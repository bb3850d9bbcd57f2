package holdfast.internal;

import java.net.URI;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;

/** The state that all calls of a client share. */
final class Cluster {
    final Scheduler scheduler;
    final StreamTransport transport;
    final Nodes nodes;
    final Hedger hedger = new Hedger();
    final AccessFailures accessFailures = new AccessFailures();
    final OptionWarnings optionWarnings;
    final Pacer pacer;
    final Cleanups cleanups;
    final SurplusSessions surplusSessions;
    final IdleSessions idleSessions;

    /** The application's calls in progress. Any thread may use this set, which has no lock. */
    final Set<Operation<?>> operations = new ConcurrentSkipListSet<>(Comparator.comparingLong(each -> each.number));

    // Each kind of request has its own limit, so that a burst of acquires delays no renewal and no release.
    final Limiter opens = new Limiter(this::maxCalls);
    final Limiter reads = new Limiter(this::maxCalls);
    final Limiter renewals = new Limiter(this::maxCalls);
    final Limiter releases = new Limiter(this::maxCalls);
    final Limiter withdrawals = new Limiter(this::maxCalls);
    /** Surplus sessions are a sign of overload, so few are ended at once. */
    final Limiter surplusEnds = new Limiter(() -> 4);

    /** The number of calls that have received a definite response. */
    long responses;

    /** The response time of the latest batch renewal. */
    long batchLatency;

    /** Whether the current outage has been logged. */
    boolean hasWarned;

    /** No outage is logged before this time, because an overloaded cluster alternates between silence and responses. */
    long quietUntil;

    private final Set<Call> calls = new LinkedHashSet<>();
    private boolean isClosed;

    Cluster(List<URI> urls, Scheduler scheduler, Transport http) {
        this.scheduler = scheduler;
        this.transport = new StreamTransport(this, scheduler, http);
        this.nodes = new Nodes(urls, scheduler, transport);
        optionWarnings = new OptionWarnings(scheduler);
        pacer = new Pacer(scheduler);
        cleanups = new Cleanups(scheduler, this::disconnectIfDone);
        surplusSessions = new SurplusSessions(this);
        idleSessions = new IdleSessions(this);
    }

    private int maxCalls() {
        return transport.isStreaming() ? Limiter.MAX_STREAMED_CALLS : Limiter.MAX_CALLS;
    }

    /** Returns a call that uses the same request for every attempt. */
    Call call(Request request, long timeout, long deadline) {
        return new Call(this, node -> request, timeout, deadline);
    }

    /** Returns the number of the application's requests in progress that do not wait for a lock. */
    int load() {
        return opens.running() + reads.running() + releases.running() + withdrawals.running();
    }

    void add(Call call) {
        calls.add(call);
    }

    void remove(Call call) {
        calls.remove(call);
        disconnectIfDone();
    }

    void failCalls(RuntimeException error) {
        List.of(opens, reads, renewals, releases, withdrawals, surplusEnds).forEach(Limiter::clear);
        List.copyOf(calls).forEach(call -> call.abort(error));
    }

    boolean isClosed() {
        return isClosed;
    }

    void close() {
        isClosed = true;
        idleSessions.endAll();
        cleanups.close();
        disconnectIfDone();
    }

    /** Work that outlasts the client still sends requests, so a closed client disconnects whenever it is idle. */
    private void disconnectIfDone() {
        if (isClosed && calls.isEmpty() && cleanups.drained().isDone()) {
            nodes.all().forEach(transport::disconnect);
        }
    }
}
