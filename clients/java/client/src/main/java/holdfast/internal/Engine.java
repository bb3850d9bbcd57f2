package holdfast.internal;

import holdfast.LockLostException.Reason;
import holdfast.RejectedException;
import holdfast.Statistics;
import holdfast.UnavailableException;
import holdfast.Watch;
import java.net.URI;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;

/** The boundary between the application's threads and the event loop. It is thread-safe. */
final class Engine {
    private final Scheduler scheduler;
    private final Cluster cluster;
    private final Renewer renewer;
    private final Counters counters = new Counters();

    /** Only the event loop uses this set. */
    private final Set<Watcher> watchers = new HashSet<>();

    Engine(List<URI> urls, String label, Scheduler scheduler, Transport transport) {
        this.scheduler = scheduler;
        this.cluster = new Cluster(urls, label, scheduler, transport);
        this.renewer = cluster.renewer;
        scheduler.recoverWith(this::recover);
    }

    /** If the caller completes the result first, a grant that arrives anyway is released. */
    Operation<DefaultLock> acquire(Claim claim) {
        var acquisition = new Acquisition(cluster, claim);
        return new Operation<>(
                        cluster,
                        Acquisition.timeout(claim),
                        () -> counted(acquisition::start),
                        lock -> lock.release(true))
                .awaitingCleanup(acquisition::withdrawal);
    }

    private CompletableFuture<DefaultLock> counted(Supplier<CompletableFuture<DefaultLock>> start) {
        long startedAt = scheduler.now();
        var acquisition = start.get();
        scheduler.when(acquisition, (lock, error) -> {
            if (error != null) {
                counters.onFailure(error, acquisition.isCancelled() || cluster.isClosed());
            } else {
                long grantedAt = scheduler.now();
                counters.onGrant(grantedAt - startedAt);
                lock.session.lease.onStop(reason -> {
                    counters.onStop(reason, scheduler.now() - grantedAt);
                    lock.diagnose(reason);
                });
            }
        });
        counters.onAcquire();
        return acquisition;
    }

    <T> Operation<T> read(Request request, long timeout, Function<Response, T> decode) {
        return new Operation<>(cluster, timeout, () -> {
            return Futures.map(cluster.call(Lane.REQUEST, request, scheduler.now() + timeout), response -> {
                if (response.isRejection()) {
                    throw response.rejection();
                }
                return decode.apply(response);
            });
        });
    }

    /** Updates {@link #accessFailure}. It makes one attempt, because a proxy may not forward the route. */
    Operation<Boolean> testCredentials(Node node, long timeout) {
        return new Operation<>(cluster, timeout, () -> {
            var tested = new CompletableFuture<Boolean>();
            var attempt = cluster.transport.send(node, Request.WHO_AM_I);
            var timer = scheduler.schedule(timeout, () -> tested.complete(false));
            scheduler.when(tested, (done, error) -> {
                timer.cancel();
                attempt.cancel(false);
            });
            scheduler.whenOnLoop(attempt, (response, error) -> {
                boolean isAnswered = error == null && (Op.WHO_AM_I.isSuccess(response) || response.isFinalRejection());
                if (isAnswered) {
                    cluster.accessFailures.record(Request.WHO_AM_I, response);
                }
                tested.complete(isAnswered);
            });
            return tested;
        });
    }

    <T> Operation<Watch<T>> watch(String prefix, Function<Watcher, CompletableFuture<T>> next) {
        var watcher = new Watcher(cluster, prefix);
        Watch<T> watch = new DefaultWatch<>(
                () -> new Operation<>(cluster, Millis.FOREVER, () -> next.apply(watcher)).start(),
                () -> scheduler.execute(() -> watcher.closed.completeExceptionally(DefaultWatch.closed())));
        Supplier<CompletableFuture<Watch<T>>> open = () -> {
            watchers.add(watcher);
            scheduler.when(watcher.closed, (never, error) -> watchers.remove(watcher));
            return Futures.map(watcher.open(), opened -> watch);
        };
        return new Operation<>(cluster, Acquisition.REQUEST_TIMEOUT, open, Watch::close);
    }

    /** Renews all sessions now, so that a change in the cluster takes effect without waiting for the next renewal. */
    CompletableFuture<Void> refresh() {
        return CompletableFuture.supplyAsync(
                        () -> renewer.sessions().stream()
                                .map(session -> session.renew(Lane.RENEWAL).handle((response, error) -> true))
                                .toArray(CompletableFuture<?>[]::new),
                        scheduler::execute)
                .thenCompose(CompletableFuture::allOf);
    }

    OptionWarnings optionWarnings() {
        return cluster.optionWarnings;
    }

    boolean owns(DefaultLock lock) {
        return lock.session.cluster == cluster;
    }

    Statistics statistics() {
        return counters.snapshot(cluster.driver.failovers());
    }

    Optional<RejectedException> accessFailure() {
        return cluster.accessFailures.latest(scheduler.now());
    }

    /** Waits for the work of all sessions except the given ones, which cannot end while the caller waits. */
    void close(Collection<Session> ownSessions) {
        try {
            for (Session session : new Waiter<>(stop()).getUninterruptibly(Acquisition.REQUEST_TIMEOUT)) {
                if (!ownSessions.contains(session)) {
                    awaitWork(session);
                }
            }
            var drained = CompletableFuture.supplyAsync(cluster.cleanups::drained, scheduler::execute)
                    .thenCompose(cleanups -> cleanups);
            new Waiter<>(drained).get(Release.TIMEOUT + Operation.GRACE);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            scheduler.warn("the client was not closed cleanly, so its locks may stay taken until they expire", e);
        } finally {
            scheduler.retire();
        }
    }

    /** Ends all operations and leases, and returns the sessions. Those of running blocks are still renewed. */
    CompletableFuture<List<Session>> stop() {
        return CompletableFuture.supplyAsync(this::stopOnLoop, scheduler::execute);
    }

    private List<Session> stopOnLoop() {
        cluster.close();
        cluster.operations.forEach(Operation::onClose);
        List.copyOf(watchers).forEach(watcher -> watcher.closed.completeExceptionally(Operation.closed()));
        renewer.sessions().forEach(session -> session.lease.stop(Reason.CLOSED));
        renewer.scanBy(scheduler.now());
        return renewer.sessions();
    }

    private void awaitWork(Session session) throws InterruptedException, ExecutionException {
        // The warning comes before the expiry, because the process may exit as soon as the client is closed.
        if (!hasEndedBy(session, session.lease.deadline() + 1)) {
            scheduler.execute(session::warnIfWorkOutlivesLease);
            hasEndedBy(session, session.lease.expiresAt()); // Work that ends later still releases the lock.
        }
    }

    private boolean hasEndedBy(Session session, long time) throws InterruptedException, ExecutionException {
        try {
            return new Waiter<>(session.ending).get(time - scheduler.now());
        } catch (TimeoutException e) {
            return false;
        }
    }

    /**
     * A task has stopped halfway, typically for lack of memory, so any request may have lost its next step. All of them
     * fail, and the renewals and releases start again from the state of the sessions.
     */
    private void recover(Throwable cause) {
        cluster.driver.stop();
        cluster.window.clear();
        cluster.clusterCheck.recover();
        cluster.dispatcher.failAll(internalError(cause));
        cluster.idleSessions.endAll();
        renewer.recover();
        cluster.driver.wake(false); // Holders need a connection for their notices.
        cluster.operations.forEach(operation -> operation.fail(internalError(cause)));
    }

    private static UnavailableException internalError(Throwable cause) {
        var error = new UnavailableException("the request has failed in the client: " + cause);
        error.initCause(cause);
        return error;
    }
}
