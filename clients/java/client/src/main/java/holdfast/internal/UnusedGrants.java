package holdfast.internal;

import static java.util.stream.Collectors.joining;

import java.util.Collection;
import java.util.List;

/** Warns of asynchronous grants that the application may never have received. Each grant is reported once. */
final class UnusedGrants {
    private static final long MAX_DELAY = 15_000;
    private static final int MAX_NAMES = 10;

    private UnusedGrants() {}

    /** Reports the grants that have been unused for their TTL, or for {@link #MAX_DELAY}. */
    static void reportOverdue(Scheduler scheduler, Collection<Session> sessions) {
        long now = scheduler.now();
        List<Session> overdue = sessions.stream()
                .filter(each -> each.isUnused && now - each.grantedAt >= Math.min(each.claim.ttl(), MAX_DELAY))
                .toList();
        report(scheduler, overdue);
    }

    static void report(Scheduler scheduler, List<Session> sessions) {
        List<Session> unused = sessions.stream()
                .filter(each -> each.isUnused && each.needsRenewals())
                .toList();
        if (unused.isEmpty()) {
            return;
        }
        unused.forEach(each -> each.isUnused = false);
        String names = unused.stream()
                .limit(MAX_NAMES)
                .map(each -> "lock \"" + each.claim.name() + "\"")
                .collect(joining(", "));
        String rest = unused.size() > MAX_NAMES ? " and " + (unused.size() - MAX_NAMES) + " more" : "";
        scheduler.warn("the application has not used the asynchronous grant of " + names + rest
                + ", possibly because a dependent stage has timed out or was canceled."
                + " A lock stays held until it is closed; prefer withLockAsync");
    }
}
