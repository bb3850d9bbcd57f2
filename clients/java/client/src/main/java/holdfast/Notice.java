package holdfast;

import java.time.Instant;

/**
 * A revocation notice. The lock is still held, but the holder should finish its current step and release it.
 *
 * @param by the operator or client that revokes the lock
 * @param reason an explanation, or an empty string
 * @param deadline when the lock will be lost
 */
public record Notice(String by, String reason, Instant deadline) {}
