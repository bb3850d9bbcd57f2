package holdfast.internal;

import static holdfast.internal.ScriptedStreams.problem;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.net.InetAddress;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs clients and a {@link MemoryServer} on the test's thread, in virtual time, with faults between them. */
final class Simulation implements Scheduler {
    static final long TTL = 15_000;
    static final Node NODE = new Node(URI.create("http://a"), null);

    private static final int MAX_TASKS_PER_INSTANT = 1_000_000;

    private final List<Consumer<Throwable>> recoveries = new ArrayList<>();
    private final List<Throwable> reported = new ArrayList<>();

    final MemoryServer server = new MemoryServer(this);
    final List<String> warnings = new ArrayList<>();
    /** The requests of all clients except {@link #rival}. Reports of losses are not calls, and are listed apart. */
    final List<Sent> sent = new ArrayList<>();

    final List<Sent> reports = new ArrayList<>();
    /** The behavior of each node, by host name or address. The default is healthy. */
    final Map<String, Transport> faults = new HashMap<>();

    /** Whether a worker finishes its task before the event loop continues, as it may on another core. */
    boolean hasEagerWorkers;

    /** If positive, the number of uses of the clock and the timers after which memory runs out once. */
    int stepsUntilOutOfMemory;

    /** Whether a request was sent after the last disconnect. */
    boolean isConnected;

    final List<Node> discarded = new ArrayList<>();
    final Map<String, List<InetAddress>> dns = new HashMap<>();
    /** A client that no fault affects. */
    final DefaultClient rival = new DefaultClient(urls("rival"), Duration.ofMillis(TTL), "rival", this, server);

    final Transport network = new Transport() {
        @Override
        public CompletableFuture<Response> send(Node node, Request request) {
            String host = node.address() == null
                    ? node.url().getHost()
                    : node.address().getHostAddress();
            isConnected = true;
            var response = faults.getOrDefault(host, server).send(node, request);
            (request.op() == Op.REPORT ? reports : sent).add(new Sent(now(), host, request, response));
            return response;
        }

        @Override
        public List<InetAddress> resolve(String host) {
            return dns.getOrDefault(host, List.of());
        }

        @Override
        public void discardConnections(Node node, long sentAt) {
            discarded.add(node);
        }

        @Override
        public void disconnect(Node node) {
            isConnected = false;
        }
    };

    private final TreeSet<Task> tasks =
            new TreeSet<>(Comparator.comparingLong(Task::at).thenComparingLong(Task::order));
    private long time;
    private long suspended;
    private int readings;
    private final Map<Integer, Long> suspensions = new HashMap<>();
    private long order;

    record Sent(long at, String host, Request request, CompletableFuture<Response> response) {}

    private record Task(long at, long order, Runnable action) {}

    static List<URI> urls(String... hosts) {
        return Stream.of(hosts).map(host -> URI.create("http://" + host)).toList();
    }

    DefaultClient client(String... hosts) {
        return new DefaultClient(urls(hosts), Duration.ofMillis(TTL), "test", this, network);
    }

    HoldfastLock hold(DefaultClient client, String name, LockOptions.Builder options) {
        return result(client.acquireAsync(name, options.build()));
    }

    HoldfastLock hold(DefaultClient client, String name) {
        return hold(client, name, LockOptions.builder());
    }

    /** Returns the result of a future that needs no more time. */
    <T> T result(CompletableFuture<T> future) {
        advance(0);
        assertThat(future).isDone();
        return future.join();
    }

    Throwable failure(CompletableFuture<?> future) {
        advance(0);
        assertThat(future).isCompletedExceptionally();
        return future.handle((value, error) -> Futures.unwrap(error)).join();
    }

    boolean isTaken(String name) {
        return !result(rival.holdersAsync(name)).isEmpty();
    }

    List<Sent> sent(Op op) {
        return sent.stream().filter(each -> each.request.op() == op).toList();
    }

    List<Long> sendTimes(Op op) {
        return sent(op).stream().map(Sent::at).toList();
    }

    List<Sent> inFlight() {
        return sent.stream().filter(each -> !each.response.isDone()).toList();
    }

    void advance(long millis) {
        long end = time + millis;
        int tasksAtThisTime = 0;
        while (!tasks.isEmpty() && tasks.first().at <= end) {
            Task next = tasks.first();
            tasks.remove(next);
            tasksAtThisTime = next.at == time ? tasksAtThisTime + 1 : 1;
            if (tasksAtThisTime > MAX_TASKS_PER_INSTANT) {
                throw new AssertionError("the client is in a busy loop at " + time + " ms");
            }
            time = next.at;
            try {
                next.action.run();
            } catch (OutOfMemoryError e) {
                report(e);
            }
            while (!reported.isEmpty()) {
                Throwable error = reported.remove(0);
                assertThat(error).isInstanceOf(OutOfMemoryError.class);
                recoveries.forEach(action -> action.accept(error));
            }
        }
        time = end;
    }

    boolean hasTimers() {
        return !tasks.isEmpty();
    }

    private void allocate() {
        if (stepsUntilOutOfMemory > 0 && !isInServer() && --stepsUntilOutOfMemory == 0) {
            throw new OutOfMemoryError("injected");
        }
    }

    private static boolean isInServer() {
        return StackWalker.getInstance()
                .walk(frames ->
                        frames.limit(24).anyMatch(frame -> frame.getClassName().contains(".Memory")));
    }

    /** Advances the clock without the timers. */
    void suspend(long millis) {
        suspended += millis;
    }

    /** Suspends in the middle of a task, at this later reading of the clock. */
    void suspendAtReading(int reading, long millis) {
        suspensions.put(readings + reading, millis);
    }

    void freeze(String... hosts) {
        Stream.of(hosts).forEach(host -> faults.put(host, (node, request) -> new CompletableFuture<>()));
    }

    /** Makes node "a" ignore the requests of this operation. */
    void drop(Op op) {
        faults.put("a", (node, request) -> request.op() == op ? new CompletableFuture<>() : server.send(node, request));
    }

    /** Makes node "a" reject the requests of this operation. */
    void reject(Op op, int status, String type) {
        faults.put("a", responding(op, status, 0, problem(status, type).toString()));
    }

    /** Reports an internal error, and lets the clients recover. */
    void runOutOfMemory() {
        execute(() -> report(new OutOfMemoryError("injected")));
        advance(0);
    }

    /** Stops node "a", runs the action, and waits. As in a real cluster, no session expires during the outage. */
    void outage(Runnable action, long millis) {
        List<Response> opened =
                sent(Op.OPEN).stream().map(open -> open.response.join()).toList();
        freeze("a");
        action.run();
        for (long left = millis; left > 0; left -= 1_000) {
            advance(1_000);
            opened.forEach(
                    open -> server.send(open.node(), Request.renew(open.body().string("session"), new Json())));
        }
        faults.clear();
    }

    /** Returns a node that serves each request at once, and responds late. */
    Transport slow(long delay) {
        return (node, request) -> {
            var late = new CompletableFuture<Response>();
            server.send(node, request).thenAccept(response -> schedule(delay, () -> late.complete(response)));
            return late;
        };
    }

    /** Returns a node that responds to requests of this operation, or to all if it is null, and serves the others. */
    Transport responding(@Nullable Op op, int status, long retryAfter, String body) {
        return (node, request) -> op == null || request.op() == op
                ? CompletableFuture.completedFuture(
                        new Response(node, now(), status, retryAfter, Json.parse(body), null))
                : server.send(node, request);
    }

    @Override
    public long now() {
        allocate();
        if (!suspensions.isEmpty()) {
            suspended += suspensions.getOrDefault(++readings, 0L);
        }
        return time + suspended;
    }

    @Override
    public void execute(Runnable task) {
        schedule(0, task);
    }

    @Override
    public Timer schedule(long delay, Runnable action) {
        allocate();
        var task = new Task(time + Math.max(0, delay), order++, action);
        tasks.add(task);
        return () -> tasks.remove(task);
    }

    @Override
    public Timer alarm(long delay, Runnable task) {
        return schedule(delay, () -> {
            try {
                task.run();
            } catch (OutOfMemoryError e) {
                task.run();
            }
        });
    }

    @Override
    public void offload(Runnable task) {
        if (hasEagerWorkers) {
            task.run();
        } else {
            execute(task);
        }
    }

    /** With this seed, a client dials up to three addresses in their given order. */
    @Override
    public long seed() {
        return 59;
    }

    @Override
    public void warn(String message, @Nullable Throwable cause) {
        warnings.add(message);
    }

    @Override
    public void report(Throwable error) {
        reported.add(error);
    }

    @Override
    public void recoverWith(Consumer<Throwable> action) {
        recoveries.add(action);
    }
}
