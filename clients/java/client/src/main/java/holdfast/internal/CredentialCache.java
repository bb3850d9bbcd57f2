package holdfast.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;

/**
 * Reloads the credentials, so that keys and identity tokens can be rotated while locks are held. It is thread-safe.
 *
 * <p>A reload reads a file or calls the application, and either can block. So it runs in its own task, only one runs at
 * a time, and requests do not wait long for it.
 */
final class CredentialCache {
    /** A waiter keeps its place in the queue only if it sends the new identity token before the old one expires. */
    private static final long MAX_TOKEN_AGE = 5_000;

    private static final long MAX_AGE_AFTER_FAILURE = 1_000;
    /** How long after its start a reload may delay requests. Later requests use the previous credentials. */
    private static final long MAX_DELAY = 200;

    private static final long RELOAD_TIMEOUT = 5_000;

    private final Scheduler scheduler;
    private final Callable<Credentials> load;
    private final boolean alwaysReloads;
    private volatile Credentials current;
    private volatile long startedAt;
    private CompletableFuture<Credentials> latest;
    private boolean hasWarned;

    /** With {@code alwaysReloads}, the cache notices when an empty key file gets a key. */
    CredentialCache(Scheduler scheduler, Credentials initial, Callable<Credentials> load, boolean alwaysReloads) {
        this.scheduler = scheduler;
        this.load = load;
        this.alwaysReloads = alwaysReloads;
        current = initial;
        latest = CompletableFuture.completedFuture(initial);
        startedAt = -Millis.FOREVER;
    }

    /** Returns the credentials for the next request. It blocks briefly. */
    Credentials get() {
        var reload = reloadIfOlder(expires() ? MAX_TOKEN_AGE : Long.MAX_VALUE);
        try {
            await(reload, startedAt + MAX_DELAY - scheduler.now());
        } catch (IOException e) {
            // The previous credentials may still be valid.
        }
        return current;
    }

    /** Whether {@link #get} would return these credentials without a reload. It does not block. */
    boolean isCurrent(Credentials used) {
        return !expires() && used.equals(current);
    }

    private boolean expires() {
        return current.isToken() || alwaysReloads;
    }

    /** Reloads in the background, because the cluster may have a new certificate. */
    void onConnectionFailure() {
        reloadIfOlder(MAX_AGE_AFTER_FAILURE);
    }

    /** Returns credentials that were loaded after this call began. It blocks. */
    Credentials reload() throws IOException {
        await(reloadIfOlder(Long.MAX_VALUE).exceptionally(error -> current), RELOAD_TIMEOUT);
        return await(reloadIfOlder(0), RELOAD_TIMEOUT);
    }

    private synchronized CompletableFuture<Credentials> reloadIfOlder(long maxAge) {
        if (latest.isDone() && scheduler.now() - startedAt >= maxAge) {
            var reload = new CompletableFuture<Credentials>();
            latest = reload;
            startedAt = scheduler.now();
            scheduler.offload(() -> run(reload));
        }
        return latest;
    }

    private void run(CompletableFuture<Credentials> reload) {
        try {
            current = load.call();
            hasWarned = false;
            reload.complete(current);
        } catch (Exception | Error e) {
            if (!hasWarned) {
                hasWarned = true;
                scheduler.warn(e.getMessage() + "; keeping the previous credentials");
            }
            reload.completeExceptionally(e);
        }
    }

    private static Credentials await(CompletableFuture<Credentials> reload, long timeout) throws IOException {
        try {
            return reload.get(timeout, MILLISECONDS);
        } catch (ExecutionException e) {
            throw new Credentials.UnusableException(
                    "cannot reload the credentials: " + Futures.unwrap(e).getMessage(), e);
        } catch (TimeoutException | InterruptedException e) {
            throw new Credentials.UnusableException("cannot reload the credentials in time", e);
        }
    }
}
