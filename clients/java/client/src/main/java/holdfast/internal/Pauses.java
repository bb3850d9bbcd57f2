package holdfast.internal;

import static holdfast.internal.manager.Constants.NEVER;

import java.util.List;
import java.util.stream.Stream;

/** Detects pauses of the process from the lateness of the driver's ticks. Any thread may read them. */
final class Pauses {
    private static final long MIN_PAUSE = 250;
    private static final int MAX_PAUSES = 8;

    private record Pause(long start, long end) {}

    /** The pauses are ordered from newest to oldest. */
    private record State(long tickDueAt, List<Pause> pauses) {
        /** Includes an overdue tick, because a process that resumes may notice a loss before the tick runs. */
        List<Pause> pausesAt(long now) {
            return now - tickDueAt < MIN_PAUSE
                    ? pauses
                    : Stream.concat(Stream.of(new Pause(tickDueAt, now)), pauses.stream())
                            .limit(MAX_PAUSES)
                            .toList();
        }
    }

    private volatile State state = new State(NEVER, List.of());

    /** Replaces the tick that was due next. */
    void expectTick(long now, long dueAt) {
        List<Pause> pauses = state.pausesAt(now);
        state = new State(dueAt, pauses);
    }

    long totalSince(long start, long now) {
        return state.pausesAt(now).stream()
                .mapToLong(pause -> Math.max(0, pause.end - Math.max(start, pause.start)))
                .sum();
    }
}
