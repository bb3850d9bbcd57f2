package holdfast.internal;

import holdfast.HoldfastClient;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;

/** Connects real clients to a {@link MemoryServer}, for {@link holdfast.testing.FakeCluster}. It is thread-safe. */
public final class MemoryCluster {
    private final Scheduler scheduler = new ThreadScheduler();
    private final MemoryServer server = new MemoryServer(scheduler);
    private final List<DefaultClient> clients = new CopyOnWriteArrayList<>();

    public HoldfastClient client(String label, Duration ttl) {
        var client = new DefaultClient(List.of(URI.create("http://memory")), ttl, label, scheduler, server);
        clients.add(client);
        return client;
    }

    public int waiters(String name) {
        return onLoop(() -> server.waiters(name));
    }

    public void expire(String name) {
        change(name, () -> server.expire(name));
    }

    public void revoke(String name, Duration within, String reason) {
        change(name, () -> server.revoke(name, Millis.of(within), reason));
    }

    private void change(String name, Supplier<Boolean> change) {
        if (!onLoop(change)) {
            throw new IllegalStateException("lock \"" + name + "\" is not held");
        }
        // The wait is uninterruptible, because the loss interrupts a caller that runs under the lock.
        clients.forEach(client -> join(client.refresh()));
    }

    private <T> T onLoop(Supplier<T> task) {
        return join(CompletableFuture.supplyAsync(task, scheduler::execute));
    }

    private static <T> T join(CompletableFuture<T> future) {
        new Waiter<>(future).awaitUninterruptibly(Long.MAX_VALUE);
        return future.join();
    }
}
