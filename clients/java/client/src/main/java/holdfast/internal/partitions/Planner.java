package holdfast.internal.partitions;

import static java.util.stream.Collectors.toSet;

import holdfast.Holder;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The decisions of one worker that divides partitions: when it joins, which partitions it acquires, when it retries
 * failed work, and when it suspends itself. It performs no I/O, and reads no clock. It only selects locks: mutual
 * exclusion never depends on it.
 */
public final class Planner {
    public static final int COUNT_MAX = 16_384;
    /** The delay before a retry, which doubles with each consecutive failure of a partition's work. */
    public static final long RETRY_MILLIS = 1_000;

    private static final long RETRY_MILLIS_MAX = 30_000;
    /** A worker is failing if all its partitions fail, and half of them have this many consecutive failures. */
    private static final int FAILURES_MIN = 3;
    /** A run of this length ends a series of failures. */
    private static final long HEALTHY_RUN_MILLIS = 60_000;
    /** The length of a suspension, which doubles unless the worker has been active for {@link #HEALTHY_WORKER_MILLIS}. */
    private static final long SUSPENSION_MILLIS = 10_000;

    private static final long SUSPENSION_MILLIS_MAX = 120_000;
    private static final long HEALTHY_WORKER_MILLIS = 600_000;
    /** Later releases may append words to a value. */
    private static final Pattern VALUE = Pattern.compile("([a-z]+)=([0-9]{1,16})(?: |\\z)");

    /** How a run has ended. */
    public enum Outcome {
        RETURNED,
        FAILED,
        /** The work was canceled, or has lost its lock. */
        STOPPED
    }

    /**
     * The locks that the worker should hold or wait for.
     *
     * @param membership the value of its membership grant, or null while it waits to join
     * @param suspension the value of its suspension grant, or null
     * @param share its partitions, in ascending order
     * @param wakeAt the time at which the plan changes without any other call, or null
     */
    public record Plan(
            @Nullable String membership,
            @Nullable String suspension,
            List<Integer> share,
            @Nullable Long wakeAt) {}

    /** The recent runs of one partition's work. */
    private static final class History {
        int failures;
        boolean isRunning;
        long startedAt;
        long lastRunMillis;

        /** A run that has clearly outlasted the last failed one may have recovered. */
        boolean mayHaveRecovered(long now) {
            return failures == 0 || (isRunning && now - startedAt > 2 * lastRunMillis + RETRY_MILLIS);
        }
    }

    private final String name;
    private final int count;
    private final long ttl;
    private final Consumer<String> warn;
    /** The partitions of the share whose work has started. */
    private final Map<Integer, History> histories = new HashMap<>();

    /** The tokens of all holders at the last read. */
    private Set<Long> holders = Set.of();
    /** The members that divide the partitions with this worker, in ascending order. */
    private List<Long> workers = List.of();

    private Set<Long> suspended = Set.of();
    private @Nullable String disagreement;
    /** The members at the first read, or null before it. One of them may be this program's crashed predecessor. */
    private @Nullable Set<Long> predecessors;

    private long joinAt;
    private boolean mayJoin;
    private long token;
    /** Null if it must be computed again. */
    private @Nullable List<Integer> share;

    private boolean isSuspended;
    private int suspensions;
    /** The end of the current or last suspension. */
    private long resumeAt;

    public Planner(String name, int count, long ttl, Consumer<String> warn) {
        this.name = name;
        this.count = count;
        this.ttl = ttl;
        this.warn = warn;
    }

    /** Returns whether an event of the membership lock requires a read. One read often covers a burst of events. */
    public boolean needsRead(String event, long eventToken) {
        return switch (event) {
            case "granted" -> !holders.contains(eventToken);
            case "released", "expired" -> holders.contains(eventToken);
            default -> event.equals("gap");
        };
    }

    /** Records the holders of the membership lock. */
    public void observe(List<? extends Holder> current, long now) {
        boolean wereAllSuspended = areAllSuspended();
        NavigableMap<Long, Long> counts = numbersOf(current, "partitions");
        long agreed = counts.isEmpty() ? count : counts.firstEntry().getValue();
        holders = current.stream().map(Holder::token).collect(toSet());
        workers = counts.entrySet().stream()
                .filter(member -> agreed == count && member.getValue() == count)
                .map(Map.Entry::getKey)
                .toList();
        suspended = Set.copyOf(numbersOf(current, "suspended").values());
        share = null;
        reportDisagreement(agreed, counts.values());
        if (predecessors == null) {
            predecessors = counts.keySet();
            joinAt = now + ttl;
        }
        mayJoin |= predecessors.stream().noneMatch(counts::containsKey);
        // After a failure of all workers, the first to resume must not take running work from those that have
        // recovered.
        boolean isRunning = histories.values().stream().anyMatch(history -> history.isRunning);
        if (isSuspended && wereAllSuspended && !areAllSuspended() && isRunning) {
            resumeAt = now;
        }
    }

    /** Records the token of the membership grant, or 0 when that grant has ended. */
    public void setToken(long token) {
        this.token = token;
        share = null;
    }

    public void started(int partition, long now) {
        History history = histories.computeIfAbsent(partition, _ -> new History());
        history.isRunning = true;
        history.startedAt = now;
    }

    /** Records the end of a run, and returns the delay before the next one. */
    public long ended(int partition, Outcome outcome, long now) {
        History history = histories.get(partition);
        if (history == null || !history.isRunning) {
            return RETRY_MILLIS;
        }
        long runMillis = now - history.startedAt;
        history.isRunning = false;
        if (outcome == Outcome.RETURNED || runMillis >= HEALTHY_RUN_MILLIS) {
            history.failures = 0;
        }
        if (outcome != Outcome.FAILED) {
            return RETRY_MILLIS;
        }
        history.failures++;
        history.lastRunMillis = runMillis < HEALTHY_RUN_MILLIS ? runMillis : 0;
        if (!isSuspended && isFailing(now)) {
            suspend(now);
        }
        return backoff(RETRY_MILLIS, history.failures, RETRY_MILLIS_MAX);
    }

    /** Returns the plan. Call it after the other methods, and at {@link Plan#wakeAt}. */
    public Plan plan(long now) {
        mayJoin |= predecessors != null && now >= joinAt;
        if (isSuspended && now >= resumeAt) {
            isSuspended = false;
            share = null;
        }
        if (share == null) {
            share = computeShare();
        }
        histories.keySet().retainAll(new HashSet<>(share));
        Long wakeAt = null;
        if (predecessors != null && !mayJoin) {
            wakeAt = joinAt;
        } else if (isSuspended) {
            wakeAt = resumeAt;
        }
        return new Plan(
                mayJoin ? "partitions=" + count : null,
                isSuspended && token != 0 ? "suspended=" + token : null,
                share,
                wakeAt);
    }

    private List<Integer> computeShare() {
        int self = workers.indexOf(token);
        if (self < 0) {
            return List.of();
        }
        // A suspension starts when the others can see it, but ends without waiting for its release.
        var inactive = new HashSet<>(suspended);
        if (!isSuspended) {
            inactive.remove(token);
        }
        int[] owners = Assignment.assign(count, workers, inactive);
        return IntStream.range(0, count)
                .filter(partition -> owners[partition] == self)
                .boxed()
                .toList();
    }

    private boolean areAllSuspended() {
        return !workers.isEmpty() && suspended.containsAll(workers);
    }

    /** One failure suffices for the other half, because failing workers keep passing new partitions to each other. */
    private boolean isFailing(long now) {
        long persistent = histories.values().stream()
                .filter(history -> history.failures >= FAILURES_MIN)
                .count();
        return 2 * persistent >= histories.size()
                && histories.values().stream().noneMatch(history -> history.mayHaveRecovered(now));
    }

    private void suspend(long now) {
        suspensions = now - resumeAt >= HEALTHY_WORKER_MILLIS ? 1 : suspensions + 1;
        long millis = backoff(SUSPENSION_MILLIS, suspensions, SUSPENSION_MILLIS_MAX);
        isSuspended = true;
        resumeAt = now + millis;
        share = null;
        warn.accept("the work fails for all of this worker's partitions of \"" + name + "\"; it gives them up for "
                + millis / 1_000 + " s, unless all other workers fail too");
    }

    /** The agreed count is that of the oldest member. */
    private void reportDisagreement(long agreed, Collection<Long> counts) {
        String message = Stream.concat(Stream.of((long) count), counts.stream())
                .filter(other -> other != agreed)
                .findFirst()
                .map(other -> "the oldest worker of \"" + name + "\" has " + agreed + " partitions, but "
                        + (agreed == count ? "another" : "this") + " worker has " + other
                        + ", and gets none until the older ones stop")
                .orElse(null);
        if (message != null && !message.equals(disagreement)) {
            warn.accept(message);
        }
        disagreement = message;
    }

    /** Maps the token of each holder whose value is {@code KEY=NUMBER} to that number. */
    private static NavigableMap<Long, Long> numbersOf(List<? extends Holder> holders, String key) {
        var numbers = new TreeMap<Long, Long>();
        for (Holder holder : holders) {
            var match = VALUE.matcher(holder.value());
            if (match.lookingAt() && match.group(1).equals(key)) {
                numbers.put(holder.token(), Long.parseLong(match.group(2)));
            }
        }
        return numbers;
    }

    /** Returns the delay for attempt 1, 2, 3 and so on. */
    private static long backoff(long first, int attempt, long max) {
        return Math.min(first << Math.min(attempt - 1, 10), max);
    }
}
