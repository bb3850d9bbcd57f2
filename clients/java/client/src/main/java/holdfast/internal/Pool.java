package holdfast.internal;

import holdfast.internal.manager.Constants;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;

/** A JDK client for one node and one way to verify it. It is thread-safe. */
final class Pool {
    private static final ThreadLocal<Boolean> IS_SENDING = ThreadLocal.withInitial(() -> false);

    private final HttpClient client;
    private final Scheduler scheduler;
    private final Set<Object> users = new HashSet<>();
    private long firstResponseAt = Millis.FOREVER;
    private boolean isClosed;
    private volatile boolean isUpgraded;

    Pool(Node node, Trust trust, Scheduler scheduler) throws GeneralSecurityException, IOException {
        this.scheduler = scheduler;
        client = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .proxy(HttpClient.Builder.NO_PROXY)
                .connectTimeout(Duration.ofMillis(Constants.DIAL_MAX))
                .executor(this::execute)
                .sslContext(node.isEncrypted() ? tlsContext(node, trust) : NoTls.CONTEXT)
                .sslParameters(node.isEncrypted() ? trust.parameters(node) : new SSLParameters())
                .build();
    }

    private static SSLContext tlsContext(Node node, Trust trust) throws GeneralSecurityException, IOException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {trust.manager(node)}, null);
        return context;
    }

    CompletableFuture<HttpResponse<Void>> send(HttpRequest request, HttpResponse.BodyHandler<Void> handler) {
        return start(() -> client.sendAsync(request, handler));
    }

    /** The JDK completes the handshake in the common pool. If the application starves that pool, the dial hangs. */
    CompletableFuture<WebSocket> upgrade(URI url, HttpHeaders headers, WebSocket.Listener listener) {
        WebSocket.Builder builder = client.newWebSocketBuilder();
        headers.map().forEach((name, values) -> builder.header(name, values.get(0)));
        var handshake = start(() -> builder.buildAsync(url, listener));
        scheduler.when(handshake, (socket, error) -> isUpgraded = error == null);
        return handshake;
    }

    /**
     * Starts to connect on this thread, and may block for DNS. Otherwise a cancellation could precede the connection,
     * which would then outlive the pool.
     */
    private static <T> T start(Supplier<T> request) {
        IS_SENDING.set(true);
        try {
            return request.get();
        } finally {
            IS_SENDING.set(false);
        }
    }

    /** A WebSocket has the pool's thread to itself and never blocks it, so its messages need no worker. */
    private void execute(Runnable task) {
        if (isUpgraded || IS_SENDING.get()) {
            IS_SENDING.set(false);
            task.run();
        } else {
            scheduler.offload(task);
        }
    }

    /** Keeps the pool open until the user leaves. Returns false if the pool is closed, or its thread has died. */
    synchronized boolean enter(Object user) {
        return !isClosed && !client.isTerminated() && users.add(user);
    }

    /** Only a user's first call has an effect. */
    synchronized void leave(Object user) {
        if (users.remove(user)) {
            stopIfUnused();
        }
    }

    synchronized void onResponse() {
        firstResponseAt = Math.min(firstResponseAt, scheduler.now());
    }

    synchronized boolean mayHaveBeenIdleAt(long time) {
        return firstResponseAt <= time;
    }

    /** Closes all connections when the requests in flight have ended. */
    synchronized void close() {
        isClosed = true;
        stopIfUnused();
    }

    private void stopIfUnused() {
        if (isClosed && users.isEmpty()) {
            scheduler.deliver(client::shutdownNow);
        }
    }
}
