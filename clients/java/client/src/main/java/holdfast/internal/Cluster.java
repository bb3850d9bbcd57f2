package holdfast.internal;

import java.net.URI;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;

/** The state that all calls of a client share. */
final class Cluster {
    final String label;
    final Scheduler scheduler;
    final Transport transport;
    final Driver driver;
    final Dispatcher dispatcher;
    final ClusterCheck clusterCheck;
    final Outage outage;
    final Pauses pauses = new Pauses();
    final LossReports lossReports = new LossReports(this);
    final Renewer renewer;
    final AccessFailures accessFailures = new AccessFailures();
    final OptionWarnings optionWarnings;
    final Cleanups cleanups;
    final SurplusSessions surplusSessions;
    final IdleSessions idleSessions;
    final WindowDriver window;
    /** The application's calls in progress. Any thread may use this set, which has no lock. */
    final Set<Operation<?>> operations = new ConcurrentSkipListSet<>(Comparator.comparingLong(each -> each.number));

    private boolean isClosed;
    private boolean hasWarnedOfRunningWork;

    Cluster(List<URI> urls, String label, Scheduler scheduler, Transport transport) {
        this.label = label;
        this.scheduler = scheduler;
        this.transport = transport;
        driver = new Driver(this, urls);
        dispatcher = new Dispatcher(this);
        clusterCheck = new ClusterCheck(this);
        outage = new Outage(scheduler);
        renewer = new Renewer(this);
        optionWarnings = new OptionWarnings(scheduler);
        cleanups = new Cleanups(scheduler, this::disconnectIfDone);
        surplusSessions = new SurplusSessions(this);
        idleSessions = new IdleSessions(this);
        window = new WindowDriver(this);
    }

    /** Starts a call on which no lease depends. */
    CompletableFuture<Response> call(Lane lane, Request request, long deadline) {
        return new Call(this, lane, () -> request, Millis.FOREVER, deadline).start();
    }

    boolean isClosed() {
        return isClosed;
    }

    void close() {
        isClosed = true;
        window.abort(Operation::closed);
        lossReports.send();
        idleSessions.endAll();
        cleanups.close();
        disconnectIfDone();
    }

    /** Warns once, because a client may be closed with thousands of locks. */
    void warnOfRunningWork(String name) {
        if (!hasWarnedOfRunningWork) {
            hasWarnedOfRunningWork = true;
            scheduler.warn("the lease of lock \"" + name + "\" has ended under running work, because closing the"
                    + " client stops renewing a lock from acquire: another client can get the lock. Use withLock, or"
                    + " close the lock before the client");
        }
    }

    /** Work that outlasts the client still sends requests, so a closed client disconnects whenever it has no work. */
    void disconnectIfDone() {
        if (isClosed) {
            scheduler.execute(() -> {
                if (dispatcher.isEmpty() && cleanups.drained().isDone() && !renewer.isRenewing()) {
                    driver.stop();
                }
            });
        }
    }
}
