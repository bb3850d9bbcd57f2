package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.NEVER;
import static holdfast.internal.manager.Constants.clamp;

import holdfast.internal.manager.Event.Failure;

/** What the manager knows about one address, and the evidence on which it selects plain HTTP there. */
final class Address {
    final String name;
    /** A random sort key, which spreads clients over the nodes. */
    final long rank;
    /** The node that the address reached last. */
    String node = "";
    /** Orders the addresses by their last dial or failure; 0 if there was none. */
    long usedAt;
    /** The ID of the probe that succeeded while streams were failing, or 0. */
    long probeId;

    long probeMillis;
    boolean wasProbedLast;
    boolean hasStreamed;
    long httpUntil = -NEVER;
    private int failures;
    private long failingSince = NEVER;

    Address(String name, long rank) {
        this.name = name;
        this.rank = rank;
    }

    boolean keepsFailing() {
        return failures >= (hasStreamed ? 2 : 1);
    }

    void clearEvidence() {
        failures = 0;
        probeId = 0;
        failingSince = NEVER;
        httpUntil = -NEVER;
    }

    /** Returns whether a probe succeeded before this dial began. An earlier dial may have failed in an outage. */
    boolean servedHttpBefore(long id) {
        return probeId > 0 && id > probeId;
    }

    /** Records the failure of a stream, and returns whether the address must now use HTTP. */
    boolean recordFailure(long now, long id, Failure failure, long confirmMillis) {
        if (failure == Failure.UNREACHABLE) {
            clearEvidence();
            return false;
        }
        if (failure == Failure.UNAUTHENTICATED) {
            return true; // Over HTTP, each request receives the node's own rejection.
        }
        failures++;
        failingSince = Math.min(failingSince, now);
        return hasStreamed
                ? servedHttpBefore(id) && now - failingSince >= confirmMillis
                : servedHttpBefore(id) || failure == Failure.REFUSED;
    }

    /** Selects HTTP for twice as long as streams have been failing, so that a brief refusal has a brief effect. */
    void useHttp(long now) {
        httpUntil = now + clamp(2 * (now - failingSince), Constants.STABLE, Constants.HTTP_MAX);
    }
}
