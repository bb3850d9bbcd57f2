package holdfast.spring;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.HoldfastClient;
import holdfast.Statistics;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.time.Duration;
import java.util.function.Function;
import java.util.function.ToLongFunction;

/** Publishes the {@link Statistics} of a client. No meter has the lock name as a tag, because names are unbounded. */
public final class HoldfastMetrics implements MeterBinder {
    private final HoldfastClient client;
    private final Tags tags;

    /** Creates the binder. */
    public HoldfastMetrics(HoldfastClient client) {
        this(client, Tags.empty());
    }

    /** Creates a binder that adds tags to all meters, which distinguishes the clients of an application. */
    public HoldfastMetrics(HoldfastClient client, Iterable<Tag> tags) {
        this.client = client;
        this.tags = Tags.of(tags);
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        gauge("holdfast.locks.held", "Locks that are held", Statistics::held).register(registry);
        gauge("holdfast.locks.waiting", "Acquires that are in progress", Statistics::waiting)
                .register(registry);
        acquires("granted", Statistics::acquired).register(registry);
        acquires("contended", Statistics::contended).register(registry);
        acquires("failed", Statistics::failed).register(registry);
        counter("holdfast.locks.lost", "Locks that were lost", Statistics::lost).register(registry);
        counter("holdfast.failovers", "Moves to another node", Statistics::failovers)
                .register(registry);
        timer("holdfast.locks.wait", "Time until a grant", Statistics::acquired, Statistics::waitTime)
                .register(registry);
        timer(
                        "holdfast.locks.hold",
                        "Time for which locks were held",
                        totals -> totals.acquired() - totals.held(),
                        Statistics::holdTime)
                .register(registry);
    }

    private Gauge.Builder<?> gauge(String name, String description, ToLongFunction<Statistics> value) {
        return Gauge.builder(name, client, source -> (double) value.applyAsLong(source.statistics()))
                .tags(tags)
                .description(description);
    }

    private FunctionCounter.Builder<?> acquires(String outcome, ToLongFunction<Statistics> count) {
        return counter("holdfast.acquires", "Acquires that have ended", count).tag("outcome", outcome);
    }

    private FunctionCounter.Builder<?> counter(String name, String description, ToLongFunction<Statistics> count) {
        return FunctionCounter.builder(name, client, source -> (double) count.applyAsLong(source.statistics()))
                .tags(tags)
                .description(description);
    }

    private FunctionTimer.Builder<?> timer(
            String name, String description, ToLongFunction<Statistics> count, Function<Statistics, Duration> total) {
        return FunctionTimer.builder(
                        name,
                        client,
                        source -> count.applyAsLong(source.statistics()),
                        source -> (double) total.apply(source.statistics()).toMillis(),
                        MILLISECONDS)
                .tags(tags)
                .description(description);
    }
}
