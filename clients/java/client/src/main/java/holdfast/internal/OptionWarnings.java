package holdfast.internal;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Warns of options that cannot take effect. A conflict that recurs with other locks is logged once. Thread-safe. */
final class OptionWarnings {
    private static final int MAX_REMEMBERED = 1_000;

    private final Scheduler scheduler;
    private final Set<String> logged = ConcurrentHashMap.newKeySet();

    OptionWarnings(Scheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Checks a hold that is set after the grant, and counts from the grant, against the claim's maximum hold. */
    void checkMinimumHold(Claim claim, String option, long hold) {
        long maxHold = claim.maxHold();
        if (maxHold > 0 && hold > maxHold && isNew(option + maxHold)) {
            scheduler.warn("the minimum hold of lock \"" + claim.name() + "\" (" + option + ", " + hold
                    + " ms) exceeds its maximum hold (maxHold, " + maxHold + " ms): the cluster will free the lock at"
                    + " the maximum hold, and another client can then repeat the work");
        }
    }

    void onForeignLock(String name) {
        if (isNew("holding")) {
            scheduler.warn("the holding option of lock \"" + name
                    + "\" contains a lock that this client did not return: deadlock detection will ignore that lock");
        }
    }

    private boolean isNew(String conflict) {
        if (logged.size() >= MAX_REMEMBERED) {
            logged.clear();
        }
        return logged.add(conflict);
    }
}
