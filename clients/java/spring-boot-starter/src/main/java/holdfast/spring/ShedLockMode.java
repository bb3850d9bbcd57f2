package holdfast.spring;

/** How long a job keeps its lock if its host crashes, is paused or is partitioned from the cluster. */
public enum ShedLockMode {
    /**
     * The lock is freed after the client's TTL, but never before {@code lockAtLeastFor}. Another host takes over soon
     * after a crash, but can also start a job that still runs on a partitioned host.
     */
    RENEW,

    /**
     * The lock stays taken until {@code lockAtMostFor}, as with ShedLock's own providers. This is the default. A job
     * starts only after the cluster has confirmed the reservation. One above the cluster's limit is made in steps.
     */
    RESERVE
}
