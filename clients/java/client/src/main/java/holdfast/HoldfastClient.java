package holdfast;

import holdfast.internal.DefaultClient;
import holdfast.internal.Settings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import kotlin.internal.LowPriorityInOverloadResolution;
import org.jspecify.annotations.Nullable;

/**
 * A client of one Holdfast cluster. It is thread-safe; create one for each process, and share it.
 *
 * <pre>{@code
 * try (var client = HoldfastClient.connect(List.of("http://127.0.0.1:8081", "http://127.0.0.1:8082"));
 *         var lock = client.acquire("invoices")) {
 *     sendInvoices(lock.token());
 *     lock.check();
 * }
 * }</pre>
 *
 * <p>The client renews its locks on daemon threads, and leaves a node that is down or slow. If it cannot renew a lock,
 * it reports the loss before another client can get the lock.
 *
 * <p>A request can fail with {@link RejectedException}, {@link UnavailableException} or {@link ClosedException}.
 * Requests that do not wait for a lock are retried for 10 seconds. Futures complete on the client's own threads, where
 * dependent actions may block. Warnings go to the {@link System.Logger} named {@code holdfast}.
 *
 * <p>Later releases may add methods to this package's interfaces, so implement them only in tests.
 */
@SuppressWarnings({"overloads", "FunctionalInterfaceClash"}) // See Block.
public interface HoldfastClient extends AutoCloseable {
    /** Creates a client of the nodes in {@code HOLDFAST_HTTP}. It connects when it is first used. */
    static HoldfastClient connect() {
        return builder().build();
    }

    /** Creates a client of the nodes with these base URLs. It connects when it is first used. */
    static HoldfastClient connect(List<String> nodes) {
        return builder().nodes(nodes).build();
    }

    /** Returns a builder for a client with other settings than the defaults. */
    static Builder builder() {
        return new Builder();
    }

    /** Waits for an exclusive lock without a time limit. See {@link #acquire(String, LockOptions)}. */
    default HoldfastLock acquire(String name) throws InterruptedException {
        return acquire(name, LockOptions.defaults());
    }

    /**
     * Waits for a lock in FIFO order. The caller must close the lock.
     *
     * <p>This method is not reentrant. For deadlock detection, the calling thread counts as the holder until the lock
     * is released. If another thread will release it, use {@link #acquireAsync(String, LockOptions)}.
     *
     * @throws RejectedException if the wait limit has passed, or if the wait could never end because of a lock that
     *     this thread holds
     * @throws InterruptedException if the thread is interrupted; the request has then left the queue, unless the
     *     cluster needs over half a second to confirm that, or over 100 ms if the node has sent nothing since the call
     *     began. The withdrawal then continues, and {@link #close} waits for it
     */
    HoldfastLock acquire(String name, LockOptions options) throws InterruptedException;

    /** Acquires an exclusive lock if it is available now. The caller must close the lock. */
    default Optional<HoldfastLock> tryAcquire(String name) throws InterruptedException {
        return tryAcquire(name, LockOptions.defaults());
    }

    /**
     * Acquires a lock if it is available now, or within {@link LockOptions.Builder#maxWait} if that is set. The result
     * is empty if the lock is taken. An outage is an exception, and never an empty result.
     */
    Optional<HoldfastLock> tryAcquire(String name, LockOptions options) throws InterruptedException;

    /** Waits for an exclusive lock without blocking. See {@link #acquireAsync(String, LockOptions)}. */
    default CompletableFuture<HoldfastLock> acquireAsync(String name) {
        return acquireAsync(name, LockOptions.defaults());
    }

    /**
     * Waits for a lock without blocking. The caller must close the lock, so prefer {@link #withLockAsync}.
     *
     * <p>To limit the wait, set {@link LockOptions.Builder#maxWait}. Calling {@code cancel} or {@code orTimeout} on this
     * future, or on a stage that its methods return, ends the wait in the background; {@link #close} waits for that. A
     * timeout of {@code get}, of {@code allOf}, or of another future's {@code thenCompose} does not end the wait.
     *
     * <p>Once this future has completed, only the application releases the lock, even if a dependent stage times out or is
     * rejected by its executor. The client logs a warning if the lock is neither fetched with {@code get} or {@code join}
     * nor used. The adapters of Reactor and Kotlin can also drop the lock, so use {@link #withLockAsync} with those.
     */
    CompletableFuture<HoldfastLock> acquireAsync(String name, LockOptions options);

    /** The asynchronous variant of {@link #tryAcquire(String)}. */
    default CompletableFuture<Optional<HoldfastLock>> tryAcquireAsync(String name) {
        return tryAcquireAsync(name, LockOptions.defaults());
    }

    /** The asynchronous variant of {@link #tryAcquire(String, LockOptions)}. */
    CompletableFuture<Optional<HoldfastLock>> tryAcquireAsync(String name, LockOptions options);

    /** Calls a function under an exclusive lock. See {@link #withLock(String, LockOptions, Work)}. */
    @LowPriorityInOverloadResolution
    default <T extends @Nullable Object, E extends Exception> T withLock(String name, Work<HoldfastLock, T, E> work)
            throws E, InterruptedException {
        return withLock(name, LockOptions.defaults(), work);
    }

    /**
     * Acquires a lock, calls the work on this thread, and releases the lock. If the lock is lost, the thread is
     * interrupted. That interrupt is cleared before this method returns. A thread has one interrupt status, so an
     * interrupt by the application between the loss and the return is cleared with it.
     *
     * <p>While the work runs and the cluster still has the grant, the client renews it, even after it has reported a
     * loss. Work that ignores the interrupt and hangs therefore keeps its lock; to prevent that, set {@link
     * LockOptions.Builder#progress} or {@link LockOptions.Builder#maxHold}. Work that returns normally keeps its minimum
     * hold. The same applies to every other method that takes a lock for a function.
     *
     * <p>To nest calls for the same lock, set {@link LockOptions.Builder#reentrant}.
     *
     * @throws LockLostException if the lock was lost before the work ended; an exception of the work is suppressed
     * @throws IllegalArgumentException if the work returns an unfinished future or job, a stream, a publisher, or a
     *     Kotlin flow or sequence, which would run without the lock; the minimum hold still applies
     */
    @LowPriorityInOverloadResolution
    <T extends @Nullable Object, E extends Exception> T withLock(
            String name, LockOptions options, Work<HoldfastLock, T, E> work) throws E, InterruptedException;

    /** Like {@link #withLock(String, Work)}, for work without a result. */
    @LowPriorityInOverloadResolution
    default <E extends Exception> void runWithLock(String name, Task<E> task) throws E, InterruptedException {
        runWithLock(name, LockOptions.defaults(), task);
    }

    /** Like {@link #withLock(String, LockOptions, Work)}, for work without a result. */
    @LowPriorityInOverloadResolution
    default <E extends Exception> void runWithLock(String name, LockOptions options, Task<E> task)
            throws E, InterruptedException {
        this.<Boolean, E>withLock(name, options, lock -> {
            task.run(lock);
            return true;
        });
    }

    /**
     * Like {@link #withLock(String, LockOptions, Work)}, for several locks, which the work receives in the order of the
     * names. Clients in all languages acquire a set of locks in the same order, so they cannot deadlock. The wait limit
     * applies to the total. If one lock cannot be acquired, or is lost during the wait for another, all are released.
     */
    @LowPriorityInOverloadResolution
    <T extends @Nullable Object, E extends Exception> T withLocks(
            List<String> names, LockOptions options, Work<List<HoldfastLock>, T, E> work)
            throws E, InterruptedException;

    /**
     * Acquires a lock, calls the work, and releases the lock when the work's stage has completed. The result fails with
     * {@link LockLostException} if the lock was lost by then. A stage cannot be interrupted, so the work should use
     * {@link HoldfastLock#onLost}. Canceling the result ends the wait, but never releases the lock of running work.
     * If the value of the stage is itself unfinished work, the result fails with {@link IllegalArgumentException}.
     */
    <T extends @Nullable Object> CompletableFuture<T> withLockAsync(
            String name, LockOptions options, Function<HoldfastLock, ? extends CompletionStage<T>> work);

    /** Runs work once for a key. See {@link #once(String, String, LockOptions, Work)}. */
    @LowPriorityInOverloadResolution
    default <T extends @Nullable Object, E extends Exception> OnceResult<T> once(
            String name, String key, Work<HoldfastLock, T, E> work) throws E, InterruptedException {
        return once(name, key, LockOptions.defaults(), work);
    }

    /**
     * Like {@link #withLock(String, LockOptions, Work)}, but skips the work if the lock has completed the key, such as
     * the scheduled date of a job. Work that returns normally completes the key. If it fails or its process crashes, the
     * next caller runs it. A lock remembers its last 256 completed keys.
     *
     * <p>Work that was stopped may be half done, so a loss, a revocation notice, a release, closing the client, or an
     * interrupt status at its return prevents the completion. Work that catches an interrupt must therefore restore the
     * status, or throw. After the work, this method waits up to 60 seconds for the cluster, even if the thread is
     * interrupted.
     *
     * <p>A crash between the work and the completion repeats the work, so it must be idempotent or fenced.
     *
     * @param key 1 to 128 bytes of UTF-8
     * @throws CompletionUnconfirmedException if the work returned normally, but was stopped, or the cluster has not
     *     confirmed the completion
     * @throws IllegalArgumentException if the key is invalid, or the options have {@code permits}, {@code shared}, {@code
     *     reentrant} or {@code atLeast}
     */
    @LowPriorityInOverloadResolution
    default <T extends @Nullable Object, E extends Exception> OnceResult<T> once(
            String name, String key, LockOptions options, Work<HoldfastLock, T, E> work)
            throws E, InterruptedException {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement once");
    }

    /** Like {@link #once(String, String, Work)}, for work without a result. */
    @LowPriorityInOverloadResolution
    default <E extends Exception> OnceResult<@Nullable Void> runOnce(String name, String key, Task<E> task)
            throws E, InterruptedException {
        return runOnce(name, key, LockOptions.defaults(), task);
    }

    /** Like {@link #once(String, String, LockOptions, Work)}, for work without a result. */
    @LowPriorityInOverloadResolution
    @SuppressWarnings("NullAway") // It ignores the nullness of type arguments.
    default <E extends Exception> OnceResult<@Nullable Void> runOnce(
            String name, String key, LockOptions options, Task<E> task) throws E, InterruptedException {
        return this.<@Nullable Void, E>once(name, key, options, lock -> {
            task.run(lock);
            return null;
        });
    }

    /**
     * Campaigns for leadership, and runs the task when elected. A loss interrupts the task; when the task has ended,
     * the client campaigns again. This method returns or throws when a term ends without a loss.
     *
     * <p>To stop it reliably, call {@link #stopLeading} or {@link #close}. An interrupt stops it too, unless the
     * interrupt arrives while the task is ending after a loss.
     */
    @LowPriorityInOverloadResolution
    <E extends Exception> void lead(String name, LockOptions options, Task<E> task) throws E, InterruptedException;

    /**
     * Ends all current and later calls of {@code lead} with {@link ClosedException}, and does not wait for them. The
     * task of a leader is interrupted as after a loss, but its lock is renewed until the task ends. With {@link
     * LockOptions.Builder#progress}, the task must keep calling {@link HoldfastLock#beat}. Calls of {@code
     * partitions} stop their tasks in the same way, and then return.
     *
     * <p>Other locks are not affected, so a shutdown can call this method before it waits for its executors.
     */
    default void stopLeading() {}

    /** Divides partitions among workers. See {@link #partitions(String, int, LockOptions, PartitionTask)}. */
    default void partitions(String name, int count, PartitionTask task) throws InterruptedException {
        partitions(name, count, LockOptions.defaults(), task);
    }

    /**
     * Divides the partitions 0 to {@code count - 1} evenly among all calls with this name, in any process or language,
     * and runs the task for each partition of this call. Each has its own lock and its own platform thread.
     *
     * <p>When a partition must move or its lock is lost, the thread is interrupted, and {@link HoldfastLock#isHeld}
     * becomes false. The partition moves only after the task has ended. A task that returns or fails runs again after a
     * delay. Failures are logged, and a worker whose task keeps failing for all its partitions gives them up for a while.
     *
     * <p>This method returns after {@link #close} or {@link #stopLeading}, and never because of an outage. It returns or
     * throws only when all tasks have ended.
     *
     * @param count from 1 to 16,384; a worker whose count differs from the oldest worker's gets no partitions
     * @param options may only set the TTL, which is how long a crashed worker keeps its partitions, and how long a new
     *     worker waits to join others
     * @throws RejectedException if no retry could succeed, for example because a permission is missing
     * @throws InterruptedException if the thread is interrupted, which stops all tasks
     */
    default void partitions(String name, int count, LockOptions options, PartitionTask task)
            throws InterruptedException {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement partitions");
    }

    /** Returns the current leader of an election. */
    default Optional<Holder> leader(String name) throws InterruptedException {
        return holders(name).stream().findFirst();
    }

    /** Returns the current holders of a lock. */
    List<Holder> holders(String name) throws InterruptedException;

    /** The asynchronous variant of {@link #holders}. */
    CompletableFuture<List<Holder>> holdersAsync(String name);

    /**
     * Returns whether a fencing token belongs to a current holder of the lock. The holder can lose the lock right after
     * the check, so a resource that can compare tokens itself should do that instead.
     */
    boolean check(String name, long token) throws InterruptedException;

    /** The asynchronous variant of {@link #check}. */
    CompletableFuture<Boolean> checkAsync(String name, long token);

    /**
     * Streams the events of all locks whose names start with the prefix. This method returns when the watch has started:
     * every later event is delivered, or reported by a {@code gap} event. To miss no change, read the state afterward.
     */
    Watch<LockEvent> watch(String prefix) throws InterruptedException;

    /**
     * Streams the current leader of an election, and then each change. A term that ends before the client has read its
     * leader is skipped.
     */
    Watch<Optional<Holder>> observe(String name) throws InterruptedException;

    /**
     * Returns the URL of a node that is ready to serve requests. Invalid credentials do not fail this method, but
     * {@link #accessFailure} then reports them.
     *
     * @throws UnavailableException if no node is ready within the timeout
     */
    String ping(Duration timeout) throws InterruptedException;

    /**
     * Returns the latest rejection of this client's credentials or permissions, for a health check. It sends no request.
     * A rejection is cleared when the cluster accepts the credentials or permits the same request, or after 5 minutes. A
     * missing permission to read does not count.
     */
    default Optional<RejectedException> accessFailure() {
        return Optional.empty();
    }

    /** Returns a snapshot of this client's counters. */
    Statistics statistics();

    /**
     * Ends all waits and watches, and signals all work as a loss would.
     *
     * <p>The lock of a block, such as that of {@code withLock}, {@code withLockAsync} or {@code lead}, is renewed until
     * the block ends, and keeps its minimum hold if the block returns normally. The renewals do not keep the JVM alive.
     * Any other lock is no longer renewed, unless it has {@link LockOptions.Builder#renewUntilReleased}, so close such
     * a lock before the client.
     *
     * <p>This method waits up to a TTL for the work of other threads, and then up to 5 seconds for the releases. If the
     * thread is interrupted, it stops waiting. Work that ends later still releases its lock.
     */
    @Override
    void close();

    /** The Kotlin variant of {@link #withLock(String, Work)}. */
    default <T extends @Nullable Object> T withLock(String name, Block<HoldfastLock, T> work) throws Exception {
        return withLock(name, (Work<HoldfastLock, T, Exception>) work::call);
    }

    /** The Kotlin variant of {@link #withLock(String, LockOptions, Work)}. */
    default <T extends @Nullable Object> T withLock(String name, LockOptions options, Block<HoldfastLock, T> work)
            throws Exception {
        return withLock(name, options, (Work<HoldfastLock, T, Exception>) work::call);
    }

    /** The Kotlin variant of {@link #withLocks(List, LockOptions, Work)}. */
    default <T extends @Nullable Object> T withLocks(
            List<String> names, LockOptions options, Block<List<HoldfastLock>, T> work) throws Exception {
        return withLocks(names, options, (Work<List<HoldfastLock>, T, Exception>) work::call);
    }

    /** The Kotlin variant of {@link #runWithLock(String, Task)}. */
    default void runWithLock(String name, Action task) throws Exception {
        runWithLock(name, (Task<Exception>) task::run);
    }

    /** The Kotlin variant of {@link #runWithLock(String, LockOptions, Task)}. */
    default void runWithLock(String name, LockOptions options, Action task) throws Exception {
        runWithLock(name, options, (Task<Exception>) task::run);
    }

    /** The Kotlin variant of {@link #once(String, String, Work)}. */
    default <T extends @Nullable Object> OnceResult<T> once(String name, String key, Block<HoldfastLock, T> work)
            throws Exception {
        return once(name, key, (Work<HoldfastLock, T, Exception>) work::call);
    }

    /** The Kotlin variant of {@link #once(String, String, LockOptions, Work)}. */
    default <T extends @Nullable Object> OnceResult<T> once(
            String name, String key, LockOptions options, Block<HoldfastLock, T> work) throws Exception {
        return once(name, key, options, (Work<HoldfastLock, T, Exception>) work::call);
    }

    /** The Kotlin variant of {@link #runOnce(String, String, Task)}. */
    default OnceResult<@Nullable Void> runOnce(String name, String key, Action task) throws Exception {
        return runOnce(name, key, (Task<Exception>) task::run);
    }

    /** The Kotlin variant of {@link #runOnce(String, String, LockOptions, Task)}. */
    default OnceResult<@Nullable Void> runOnce(String name, String key, LockOptions options, Action task)
            throws Exception {
        return runOnce(name, key, options, (Task<Exception>) task::run);
    }

    /** The Kotlin variant of {@link #lead(String, LockOptions, Task)}. */
    default void lead(String name, LockOptions options, Action task) throws Exception {
        lead(name, options, (Task<Exception>) task::run);
    }

    /**
     * A {@link Work} without the type of its exception, which Kotlin cannot infer. For a lambda, Java selects the overload
     * with {@code Work}, because that type is more specific. An annotation makes Kotlin select the other overload.
     *
     * @param <L> a lock, or a list of locks
     * @param <T> the result
     */
    @FunctionalInterface
    interface Block<L, T extends @Nullable Object> {
        /** Does the work. */
        T call(L lock) throws Exception;
    }

    /** A {@link Task} without the type of its exception. See {@link Block}. */
    @FunctionalInterface
    interface Action {
        /** Does the work. */
        void run(HoldfastLock lock) throws Exception;
    }

    /**
     * A function that runs while locks are held.
     *
     * @param <L> a lock, or a list of locks
     * @param <T> the result
     * @param <E> the checked exception of the work, if any
     */
    @FunctionalInterface
    interface Work<L, T extends @Nullable Object, E extends Exception> extends Block<L, T> {
        @Override
        T call(L lock) throws E, InterruptedException;
    }

    /**
     * A procedure that runs while a lock is held.
     *
     * @param <E> the checked exception of the task, if any
     */
    @FunctionalInterface
    interface Task<E extends Exception> extends Action {
        @Override
        void run(HoldfastLock lock) throws E, InterruptedException;
    }

    /** The work of one partition. */
    @FunctionalInterface
    interface PartitionTask {
        /** Works until the thread is interrupted. */
        void run(int partition, HoldfastLock lock) throws Exception;
    }

    /** Configures a client. Every setting is optional. */
    final class Builder {
        private List<String> nodes = List.of();
        private Duration ttl = Duration.ofSeconds(15);
        private @Nullable String label;
        private @Nullable Callable<String> key;
        private @Nullable Path keyFile;
        private @Nullable String caFile;
        private @Nullable Boolean streaming;
        private @Nullable Boolean spare;
        private @Nullable Boolean nodesOrdered;

        private Builder() {}

        /**
         * Sets the base URLs of the nodes, such as {@code http://127.0.0.1:8081}. Each address of a host name counts as
         * a node. The default is {@code HOLDFAST_HTTP}, separated by commas.
         */
        public Builder nodes(List<String> nodes) {
            this.nodes = List.copyOf(nodes);
            return this;
        }

        /** Sets how long a lock stays held after its holder crashes. The default is 15 seconds. */
        public Builder ttl(Duration ttl) {
            this.ttl = LockOptions.requireMillisecond("ttl", ttl);
            return this;
        }

        /** Sets the display name of this holder. The default is the user, host and process ID. */
        public Builder label(String label) {
            this.label = Objects.requireNonNull(label, "label");
            return this;
        }

        /**
         * Sets an access key or identity token. It is sent only over TLS, and only to a node that was verified. The
         * default is {@code HOLDFAST_KEY}, or the file that {@code HOLDFAST_KEY_FILE} names. With a key or token from
         * any of these sources, the client rejects {@code http://} nodes.
         */
        public Builder key(String key) {
            Objects.requireNonNull(key, "key");
            return key(() -> key);
        }

        /**
         * Sets a function that returns the current access key or identity token. The client calls it again when a node
         * rejects the result, and before it sends an identity token that is over 5 seconds old. Calls never overlap.
         */
        public Builder key(Callable<String> key) {
            this.key = Objects.requireNonNull(key, "key");
            this.keyFile = null;
            return this;
        }

        /** Sets a file with the access key or identity token, which is read as often as {@link #key(Callable)}. */
        public Builder keyFile(Path keyFile) {
            this.keyFile = Objects.requireNonNull(keyFile, "keyFile");
            this.key = null;
            return this;
        }

        /**
         * Sets a PEM file with CAs to trust. With an identity token, the file can contain the cluster's certificate
         * instead. The default is {@code HOLDFAST_CA_FILE}.
         */
        public Builder caFile(Path caFile) {
            this.caFile = caFile.toAbsolutePath().toString();
            return this;
        }

        /** Trusts the JVM's trust store in addition to the cluster's certificate, for a proxy that terminates TLS. */
        public Builder trustDefaultCas() {
            this.caFile = Settings.DEFAULT_CAS;
            return this;
        }

        /**
         * Sets whether requests share one WebSocket where the nodes and proxies support that. If false, the client uses
         * only HTTP requests. The default is true, unless {@code HOLDFAST_STREAMING} is {@code false}.
         */
        public Builder streaming(boolean streaming) {
            this.streaming = streaming;
            return this;
        }

        /**
         * Sets whether the client keeps a second WebSocket for failover. Disable it if a proxy limits connections; a
         * failover then has to wait for a new connection. The default is true, unless {@code HOLDFAST_SPARE} is {@code
         * false}.
         */
        public Builder spare(boolean spare) {
            this.spare = spare;
            return this;
        }

        /**
         * Sets whether the client tries the nodes in the given order, instead of a random one. List the nearest first.
         * The default is false, unless {@code HOLDFAST_NODES_ORDERED} is {@code true}.
         */
        public Builder nodesOrdered(boolean nodesOrdered) {
            this.nodesOrdered = nodesOrdered;
            return this;
        }

        /**
         * Creates the client. It connects when it is first used.
         *
         * @throws IllegalArgumentException if a URL is invalid, or the key or CA file is unreadable or invalid
         */
        public HoldfastClient build() {
            return DefaultClient.create(new Settings(
                    nodes, ttl, label, key, keyFile, caFile, streaming, spare, nodesOrdered, System::getenv));
        }
    }
}
