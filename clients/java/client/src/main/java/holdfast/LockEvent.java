package holdfast;

/** A change of a lock. Properties that do not apply to the type are empty or 0. */
public interface LockEvent {
    /** Returns the position of the event in the cluster's log. */
    String id();

    /**
     * Returns {@code granted}, {@code released}, {@code expired}, {@code notice}, {@code queued} or {@code left}; also
     * {@code leader} for a new leader node, and {@code gap} if events were missed. Newer nodes may send other types.
     */
    String type();

    /** Returns the name of the lock. */
    String name();

    /** Returns the display name of the holder or waiter. */
    String label();

    /** Returns the fencing token. */
    long token();

    /** Returns why a grant or a wait has ended, such as {@code session-expired}. */
    String reason();

    /** Returns the number of waiters after the event. */
    long queueLength();
}
