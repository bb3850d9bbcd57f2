package holdfast.internal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.ClosedException;
import holdfast.HoldfastClient.PartitionTask;
import holdfast.HoldfastClient.Task;
import holdfast.LockEvent;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.RejectedException;
import holdfast.RejectedException.Reason;
import holdfast.UnavailableException;
import holdfast.internal.partitions.Planner;
import holdfast.internal.partitions.Planner.Outcome;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One call of {@code partitions}. It reports to the {@link Planner}, and keeps one thread running for each lock in the
 * plan. An interrupted thread is replaced only after it has ended, so the work of one partition never runs
 * twice in a worker, even after a loss. The worker's monitor guards the planner and all other mutable state.
 */
final class PartitionWorker {
    private static final Set<Reason> PERMANENT = EnumSet.of(
            Reason.UNAUTHENTICATED,
            Reason.FORBIDDEN,
            Reason.INVALID_REQUEST,
            Reason.MODE_CONFLICT,
            Reason.NODE_TOO_OLD);

    /** What a thread does. */
    private sealed interface Duty {
        /** Reads the members. */
        record Follow() implements Duty {}

        /** Holds the membership lock with a value. */
        record Announce(String value, boolean isMembership) implements Duty {}

        /** Runs the work of a partition. */
        record Serve(int partition) implements Duty {}
    }

    private final DefaultClient client;
    private final Scheduler scheduler;
    private final String name;
    private final String membersLock;
    private final LockOptions options;
    private final PartitionTask work;
    private final Planner planner;
    private final Map<Duty, Runner> runners = new HashMap<>();

    private boolean isOver;
    private @Nullable RejectedException failure;

    PartitionWorker(
            DefaultClient client,
            Scheduler scheduler,
            String name,
            int count,
            LockOptions options,
            PartitionTask work) {
        validate(name, count, options);
        this.client = client;
        this.scheduler = scheduler;
        this.name = name;
        this.options = options;
        this.work = Objects.requireNonNull(work, "task");
        membersLock = name + "/members";
        planner = new Planner(name, count, client.ttlOf(options), scheduler::warn);
    }

    private static void validate(String name, int count, LockOptions options) {
        if (Request.requireUnicode("name", name).isEmpty()) {
            throw new IllegalArgumentException("the name must not be empty");
        }
        if (count < 1 || count > Planner.COUNT_MAX) {
            throw new IllegalArgumentException("count must be from 1 to " + Planner.COUNT_MAX + ", but is " + count);
        }
        if (options.isShared()
                || options.permits() > 1
                || options.isReentrant()
                || options.maxWait().isPresent()
                || !options.atLeast().isZero()
                || !options.lockDelay().isZero()
                || !options.value().isEmpty()
                || options.maxHold().isPresent()
                || options.progress().isPresent()
                || options.renewsUntilReleased()
                || options.holding().isPresent()) {
            throw new IllegalArgumentException("partitions accepts only the option ttl");
        }
    }

    /** Works until {@link #end}, an interrupt or a permanent rejection, and then waits for all work. */
    synchronized void run() throws InterruptedException {
        Futures.checkInterrupt();
        try {
            while (!isOver) {
                Long wakeAt = applyPlan();
                wait(wakeAt == null ? 0 : Math.max(1, wakeAt - scheduler.now()));
            }
        } finally {
            runners.values().forEach(Runner::stop);
            awaitRunners();
        }
        if (failure != null) {
            failure.fillInStackTrace();
            throw failure;
        }
    }

    synchronized void end() {
        isOver = true;
        notifyAll();
    }

    /** Starts and stops threads, and returns when the plan changes by itself. */
    private @Nullable Long applyPlan() {
        Planner.Plan plan = planner.plan(scheduler.now());
        var wanted = new LinkedHashSet<Duty>();
        wanted.add(new Duty.Follow());
        Optional.ofNullable(plan.membership()).ifPresent(value -> wanted.add(new Duty.Announce(value, true)));
        Optional.ofNullable(plan.suspension()).ifPresent(value -> wanted.add(new Duty.Announce(value, false)));
        plan.share().forEach(partition -> wanted.add(new Duty.Serve(partition)));
        runners.values().stream().filter(each -> !wanted.contains(each.duty)).forEach(Runner::stop);
        wanted.forEach(duty -> runners.computeIfAbsent(duty, _ -> new Runner(duty).start()));
        return plan.wakeAt();
    }

    private void awaitRunners() {
        boolean wasInterrupted = false;
        while (!runners.isEmpty()) {
            try {
                wait();
            } catch (InterruptedException e) {
                wasInterrupted = true;
            }
        }
        if (wasInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized void update(Runnable change) {
        change.run();
        notifyAll();
    }

    private synchronized boolean needsRead(LockEvent event) {
        return planner.needsRead(event.type(), event.token());
    }

    private synchronized long ended(int partition, Outcome outcome) {
        notifyAll();
        return planner.ended(partition, outcome, scheduler.now());
    }

    private synchronized void fail(RejectedException rejection) {
        failure = Objects.requireNonNullElse(failure, rejection);
        end();
    }

    /** Repeats a duty until it is stopped. */
    private final class Runner {
        final Duty duty;

        private final CountDownLatch stopped = new CountDownLatch(1);
        /** Ends the current attempt. Each attempt has its own, so that no callbacks accumulate. */
        private volatile CompletableFuture<Boolean> cancellation = new CompletableFuture<>();

        Runner(Duty duty) {
            this.duty = duty;
        }

        /** With virtual threads, work that rarely blocks would keep the other partitions from running. */
        Runner start() {
            String threadName = duty instanceof Duty.Serve(int partition) ? lockOf(partition) : membersLock;
            Thread.ofPlatform().daemon().name("holdfast-" + threadName).start(this::repeat);
            return this;
        }

        void stop() {
            stopped.countDown();
            cancellation.complete(true);
        }

        private boolean isStopped() {
            return stopped.getCount() == 0;
        }

        private void repeat() {
            try {
                for (long delay = 0; pause(delay); ) {
                    delay = attempt();
                }
            } finally {
                update(() -> runners.remove(duty));
            }
        }

        /** Returns false if the runner was stopped. */
        private boolean pause(long delay) {
            cancellation = new CompletableFuture<>();
            Thread.interrupted(); // An interrupt that the work has left behind must not end the next attempt.
            try {
                return !stopped.await(delay, MILLISECONDS);
            } catch (InterruptedException e) {
                return !isStopped();
            }
        }

        /** Returns the delay before the next attempt. */
        private long attempt() {
            try {
                switch (duty) {
                    case Duty.Follow _ -> follow();
                    case Duty.Announce announce -> announce(announce);
                    case Duty.Serve(int partition) -> {
                        return serve(partition);
                    }
                }
            } catch (InterruptedException | UnavailableException e) {
                // The runner was stopped, or the client itself reports the outage.
            } catch (ClosedException e) {
                if (!isStopped()) {
                    end();
                }
            } catch (RuntimeException | Error e) {
                if (e instanceof RejectedException rejection && PERMANENT.contains(rejection.reason())) {
                    fail(rejection);
                } else {
                    warnOfRetry(e.toString());
                }
            }
            return Planner.RETRY_MILLIS;
        }

        /** Reads the members when the watch has started, and after each change. */
        private void follow() throws InterruptedException {
            cancellation.thenRun(Thread.currentThread()::interrupt);
            try (var events = client.watch(membersLock)) {
                while (true) {
                    var holders = client.holders(membersLock);
                    update(() -> planner.observe(holders, scheduler.now()));
                    LockEvent event;
                    do {
                        event = events.next();
                    } while (!needsRead(event));
                }
            }
        }

        /** Holds the membership lock until the grant is lost. */
        private void announce(Duty.Announce grant) throws InterruptedException {
            var shared = LockOptions.builder().shared().value(grant.value());
            options.ttl().ifPresent(shared::ttl);
            Consumer<Long> setToken = token -> update(() -> {
                if (grant.isMembership()) {
                    planner.setToken(token);
                }
            });
            DefaultLock lock = client.campaign(membersLock, shared.build(), cancellation);
            hold(lock, held -> {
                setToken.accept(held.token());
                try {
                    new CountDownLatch(1).await();
                } finally {
                    setToken.accept(0L);
                }
            });
        }

        /** Runs the work once, and returns the delay before the next run. */
        private long serve(int partition) throws InterruptedException {
            DefaultLock lock = client.campaign(lockOf(partition), options, cancellation);
            Task<Exception> task = held -> {
                update(() -> planner.started(partition, scheduler.now()));
                work.run(partition, held);
            };
            Outcome outcome;
            try {
                outcome = hold(lock, task) ? Outcome.RETURNED : Outcome.STOPPED;
            } catch (Exception | Error e) {
                scheduler.warn("the work under " + lock + " has failed", e);
                outcome = Outcome.FAILED;
            }
            return ended(partition, outcome);
        }

        /** Returns false if the task was stopped, or has lost its lock. */
        private <E extends Exception> boolean hold(DefaultLock lock, Task<E> task) throws E, InterruptedException {
            boolean hasReturned = client.serveTerm(lock, cancellation, task);
            LockLostException loss = lock.loss();
            if (loss != null && loss.reason() != LockLostException.Reason.CLOSED) {
                warnOfRetry(loss.getMessage());
            }
            return hasReturned;
        }

        private void warnOfRetry(@Nullable String cause) {
            scheduler.warn("a worker of \"" + name + "\" retries after: " + cause);
        }

        private String lockOf(int partition) {
            return name + "/partitions/" + partition;
        }
    }
}
