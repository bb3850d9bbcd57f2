package holdfast;

import java.time.Duration;

/** A snapshot of a client's counters. Totals count from the creation of the client. */
public interface Statistics {
    /** Returns the number of locks that are held now. */
    long held();

    /** Returns the number of acquires that are in progress. */
    long waiting();

    /** Returns the total number of grants. */
    long acquired();

    /** Returns the total number of acquires that ended because the lock was taken. */
    long contended();

    /** Returns the total number of acquires that failed for another reason, such as an outage. */
    long failed();

    /** Returns the total number of locks that were lost while the client was open. */
    long lost();

    /** Returns how often the client has moved to another node. */
    long failovers();

    /** Returns the total duration of the acquires that were granted. */
    Duration waitTime();

    /** Returns the total time for which locks were held, excluding those that are still held. */
    Duration holdTime();
}
