package holdfast;

/**
 * A change of a lock. Fields that do not apply to the type are empty or 0. Later releases may add types and reasons.
 *
 * @param id the position of the event in the cluster's log
 * @param type {@code granted}, {@code released}, {@code expired}, {@code notice}, {@code queued} or {@code left}; also
 *     {@code leader} for a new leader node, and {@code gap} if events were missed
 * @param name the name of the lock
 * @param label the display name of the holder or waiter
 * @param token the fencing token
 * @param reason why a grant or a wait has ended, such as {@code session-expired}
 * @param queueLength the number of waiters after the event
 */
public record LockEvent(
        String id, String type, String name, String label, long token, String reason, long queueLength) {}
