package holdfast.internal;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A WebSocket of the JDK, with the same credentials and verification as an HTTP request. It is thread-safe. */
final class JdkSocket implements Dialer.Socket, WebSocket.Listener {
    static volatile boolean hasEverOpened;
    private static final String PATH = "/v1/stream";

    private final Scheduler scheduler;
    private final HttpTransport http;
    private final Node node;
    private final Consumer<List<Json>> onMessage;
    /** Completes with the cause. Every resource of the connection is freed by a callback of this future. */
    private final CompletableFuture<Throwable> closed = new CompletableFuture<>();

    private StringBuilder partial = new StringBuilder();
    private volatile Credentials used = Credentials.NONE;
    private volatile @Nullable WebSocket socket;

    JdkSocket(Scheduler scheduler, HttpTransport http, Node node, Consumer<List<Json>> onMessage) {
        this.scheduler = scheduler;
        this.http = http;
        this.node = node;
        this.onMessage = onMessage;
    }

    JdkSocket open(Consumer<Throwable> onClose) {
        scheduler.whenOnLoop(closed, (cause, never) -> onClose.accept(cause));
        step(() -> {
            used = http.credentialsFor(node);
            connect(used.trusts(), true);
        });
        return this;
    }

    private void step(HttpTransport.Step step) {
        scheduler.offload(() -> {
            try {
                if (!closed.isDone()) {
                    step.run();
                }
            } catch (IOException | GeneralSecurityException | URISyntaxException | RuntimeException e) {
                closed.complete(e);
            }
        });
    }

    /** Each handshake has its own pool, because a pooled connection would reach the same node behind a load balancer. */
    private void connect(List<Trust> trusts, boolean mayReload)
            throws IOException, GeneralSecurityException, URISyntaxException {
        var target = http.newRequest(node, trusts.get(0), used, PATH).build();
        var url = new URI(target.uri().toString().replaceFirst("http", "ws"));
        var pool = new Pool(node, trusts.get(0), scheduler);
        try {
            var handshake = pool.upgrade(url, target.headers(), this);
            pool.enter(this);
            scheduler.when(
                    closed,
                    (cause, never) -> scheduler.offload(() -> {
                        handshake.cancel(true);
                        abort();
                        pool.leave(this);
                    }));
            scheduler.when(handshake, (opened, error) -> {
                if (error != null && !closed.isDone()) {
                    pool.leave(this);
                    step(() -> onFailure(Futures.unwrap(error), trusts.subList(1, trusts.size()), mayReload));
                }
            });
        } finally {
            pool.close();
        }
    }

    private void onFailure(Throwable error, List<Trust> untried, boolean mayReload)
            throws IOException, GeneralSecurityException, URISyntaxException {
        int status = error instanceof WebSocketHandshakeException rejected
                ? rejected.getResponse().statusCode()
                : 0;
        Credentials current = status == 401 && node.isEncrypted() && mayReload ? http.credentials.reload() : used;
        if (!current.equals(used)) {
            used = current;
            connect(current.trusts(), false);
        } else if (!untried.isEmpty() && HttpTransport.isTlsFailure(error)) {
            connect(untried, mayReload);
        } else if (error instanceof WebSocketHandshakeException rejected) {
            var response = rejected.getResponse();
            String type = response.headers().firstValue("Content-Type").orElse("");
            String body = Objects.toString(response.body(), "");
            Json problem = type.startsWith("application/problem+json") ? Json.parse(body) : null;
            closed.complete(new Dialer.HandshakeException(status, problem));
        } else {
            closed.complete(http.onConnectionFailure(node, error));
        }
    }

    @Override
    public CompletableFuture<?> send(String message) {
        return Objects.requireNonNull(socket).sendText(message, true);
    }

    @Override
    public void checkCredentials(Consumer<String> onNewKey) {
        if (http.areCurrent(used, node)) {
            return;
        }
        step(() -> {
            Credentials current = http.credentialsFor(node);
            if (!current.trusts().equals(used.trusts())) {
                throw new IOException("the trusted certificates have changed");
            }
            if (!current.equals(used)) {
                used = current;
                scheduler.execute(() -> onNewKey.accept(current.key()));
            }
        });
    }

    @Override
    public void close() {
        closed.complete(new IOException("the client has closed the connection"));
    }

    /** Does not wait for the closing handshake, because the node may be frozen. */
    private void abort() {
        WebSocket opened = socket;
        if (opened != null) {
            opened.sendClose(WebSocket.NORMAL_CLOSURE, "");
            opened.abort();
        }
    }

    @Override
    public void onOpen(WebSocket opened) {
        hasEverOpened = true;
        socket = opened;
        opened.request(Long.MAX_VALUE);
        if (closed.isDone()) {
            abort();
        }
    }

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket source, CharSequence text, boolean isLast) {
        if (partial.length() > HttpTransport.MAX_RESPONSE_BYTES) {
            closed.complete(new IOException("the response is too large"));
        } else if (isLast) {
            List<Json> items = Json.parseArray(partial.append(text.toString()).toString());
            partial = new StringBuilder();
            scheduler.execute(() -> onMessage.accept(items));
        } else {
            partial.append(text.toString());
        }
        return null;
    }

    @Override
    public @Nullable CompletionStage<?> onClose(WebSocket source, int code, String reason) {
        closed.complete(new IOException("the connection was closed with code " + code));
        return null;
    }

    @Override
    public void onError(WebSocket source, Throwable error) {
        closed.complete(error);
    }
}
