package holdfast.internal;

import holdfast.LockEvent;
import java.io.EOFException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** The recent events of a {@link MemoryServer}. An event's ID is its position among all events, from 1. */
final class MemoryEvents {
    private static final int EVENTS_KEPT = 10_000;

    private final Scheduler scheduler;
    private final TreeMap<Long, LockEvent> events = new TreeMap<>();
    private final Set<Reader> waiting = new HashSet<>();
    private long lastId;

    MemoryEvents(Scheduler scheduler) {
        this.scheduler = scheduler;
    }

    void add(String type, Json data) {
        lastId++;
        events.put(lastId, EventSource.event(Long.toString(lastId), type, data));
        events.remove(lastId - EVENTS_KEPT);
        List.copyOf(waiting).forEach(Reader::deliver);
    }

    EventSource watch(String prefix, String after) {
        return new Reader(prefix, after.isEmpty() ? lastId : Long.parseLong(after));
    }

    private final class Reader implements EventSource {
        private final String prefix;
        private long position;
        private boolean hasStarted;
        private boolean isClosed;
        private CompletableFuture<LockEvent> wanted = new CompletableFuture<>();

        Reader(String prefix, long position) {
            this.prefix = prefix;
            this.position = position;
        }

        @Override
        public CompletableFuture<LockEvent> next() {
            var result = new CompletableFuture<LockEvent>();
            scheduler.execute(() -> {
                wanted = result;
                waiting.add(this);
                deliver();
            });
            return result;
        }

        @Override
        public void close() {
            scheduler.execute(() -> {
                isClosed = true;
                deliver();
            });
        }

        void deliver() {
            if (!hasStarted) {
                hasStarted = waiting.contains(this);
                wanted.complete(EventSource.event(Long.toString(position), "at", new Json()));
            } else if (isClosed) {
                wanted.completeExceptionally(new EOFException());
            } else if (position < lastId - EVENTS_KEPT) {
                position = lastId - EVENTS_KEPT;
                wanted.complete(
                        EventSource.event(Long.toString(position), "gap", new Json().with("reason", "forgotten")));
            }
            for (var entry = events.higherEntry(position);
                    entry != null && !wanted.isDone();
                    entry = events.higherEntry(position)) {
                position = entry.getKey();
                if (entry.getValue().name().startsWith(prefix)) {
                    wanted.complete(entry.getValue());
                }
            }
            if (wanted.isDone()) {
                waiting.remove(this);
            }
        }
    }
}
