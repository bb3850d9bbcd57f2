package holdfast.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.ClosedException;
import holdfast.LockLostException.Reason;
import holdfast.Statistics;
import holdfast.Watch;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The boundary between the application's threads and the event loop. It is thread-safe. Its futures complete on worker
 * threads, so that no code of the application ever runs on the loop.
 */
final class Engine {
    private final Scheduler scheduler;
    private final Cluster cluster;
    private final Renewer renewer;
    private final String label;
    private final Counters counters = new Counters();

    // Only the event loop uses these.
    private final Map<CompletableFuture<?>, CompletableFuture<?>> operations = new LinkedHashMap<>();
    private final Set<Watcher> watchers = new HashSet<>();
    private boolean isClosed;

    Engine(List<URI> urls, String label, Scheduler scheduler, Transport transport) {
        this.scheduler = scheduler;
        this.cluster = new Cluster(urls, scheduler, transport);
        this.renewer = new Renewer(cluster);
        this.label = label;
    }

    /** If the caller completes the result first, a grant that arrives anyway is released. */
    <T> CompletableFuture<T> acquire(Claim claim, Function<DefaultLock, T> onGrant) {
        return submit(
                () -> startAcquisition(claim),
                grant -> onGrant.apply(new DefaultLock(scheduler, grant)),
                grant -> scheduler.execute(() -> grant.session().end(0, true)));
    }

    private CompletableFuture<Acquisition.Grant> startAcquisition(Claim claim) {
        long startedAt = scheduler.now();
        counters.onAcquire();
        var acquisition = new Acquisition(cluster, renewer, claim, label).start();
        acquisition.whenComplete((grant, error) -> {
            if (error != null) {
                counters.onFailure(error, acquisition.isCancelled() || isClosed);
            } else {
                counters.onGrant(grant.grantedAt() - startedAt);
                grant.session().lease.onStop(reason -> counters.onStop(reason, scheduler.now() - grant.grantedAt()));
            }
        });
        return acquisition;
    }

    <T> CompletableFuture<T> read(Request request, long timeout, Function<Response, T> decode) {
        return submit(
                () -> cluster.call(request, Hedger.MAX_ATTEMPT_TIMEOUT, scheduler.now() + timeout)
                        .start(cluster.reads),
                response -> {
                    if (response.isRejection()) {
                        throw response.rejection();
                    }
                    return decode.apply(response);
                },
                response -> {});
    }

    <T> CompletableFuture<Watch<T>> watch(String prefix, Function<Watcher, CompletableFuture<T>> next) {
        var watcher = new Watcher(cluster, prefix);
        Runnable stop = () -> scheduler.execute(() -> watcher.closed.completeExceptionally(DefaultWatch.closed()));
        return submit(
                () -> {
                    watchers.add(watcher);
                    watcher.closed.whenComplete((never, error) -> watchers.remove(watcher));
                    return watcher.open();
                },
                opened ->
                        new DefaultWatch<>(() -> submit(() -> next.apply(watcher), value -> value, value -> {}), stop),
                opened -> stop.run());
    }

    /** Renews all sessions now, so that a change in the cluster takes effect without waiting for the next renewal. */
    CompletableFuture<Void> refresh() {
        return CompletableFuture.supplyAsync(
                        () -> renewer.sessions().stream()
                                .map(session -> session.renew().handle((response, error) -> true))
                                .toArray(CompletableFuture<?>[]::new),
                        scheduler::execute)
                .thenCompose(CompletableFuture::allOf);
    }

    boolean owns(DefaultLock lock) {
        return lock.session.cluster == cluster;
    }

    Statistics statistics() {
        return counters.snapshot(cluster.nodes.failovers());
    }

    /** Waits for the work of all sessions except the given ones, which cannot end while the caller waits. */
    void close(Collection<Session> ownSessions) {
        var sessions = new ArrayList<>(
                CompletableFuture.supplyAsync(this::stop, scheduler::execute).join());
        sessions.removeAll(ownSessions);
        try {
            for (Session session : sessions) {
                drain(session);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        scheduler.execute(() -> cluster.nodes.all().forEach(cluster.transport::disconnect));
        scheduler.retire();
    }

    private List<Session> stop() {
        isClosed = true;
        List.copyOf(operations.values()).forEach(operation -> operation.completeExceptionally(closed()));
        List.copyOf(watchers).forEach(watcher -> watcher.closed.completeExceptionally(closed()));
        renewer.sessions().forEach(session -> session.lease.stop(Reason.CLOSED));
        return renewer.sessions();
    }

    private void drain(Session session) throws InterruptedException {
        try {
            session.ending.get(session.lease.expiresAt() - scheduler.now(), MILLISECONDS);
            session.ended.get();
        } catch (TimeoutException | ExecutionException e) {
            // The lock expires by itself, and a failed release is reported to the holder.
        }
    }

    private static ClosedException closed() {
        return new ClosedException("the client is closed");
    }

    /** Runs an operation on the event loop. Completing the result in any way cancels the operation. */
    private <V, T> CompletableFuture<T> submit(
            Supplier<CompletableFuture<V>> start, Function<V, T> convert, Consumer<V> discard) {
        var result = new CompletableFuture<T>();
        result.whenComplete((value, error) -> scheduler.execute(() -> {
            var operation = operations.get(result);
            if (operation != null) {
                operation.cancel(false);
            }
        }));
        scheduler.execute(() -> {
            CompletableFuture<V> operation = isClosed ? CompletableFuture.failedFuture(closed()) : start.get();
            operations.put(result, operation);
            operation.whenComplete((value, error) -> {
                operations.remove(result);
                Runnable deliver = () -> {
                    try {
                        if (error != null) {
                            result.completeExceptionally(Futures.unwrap(error));
                        } else if (!result.complete(convert.apply(value))) {
                            discard.accept(value);
                        }
                    } catch (RuntimeException e) {
                        result.completeExceptionally(e);
                    }
                };
                // The operation's other callbacks, which update the statistics, must run before the caller continues.
                scheduler.execute(() -> scheduler.offload(deliver));
            });
        });
        return result;
    }
}
