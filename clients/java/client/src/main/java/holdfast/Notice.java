package holdfast;

import java.time.Instant;

/** A revocation notice. The lock is still held, but the holder should finish its current step and release it. */
public interface Notice {
    /** Returns the operator or client that revokes the lock. */
    String by();

    /** Returns an explanation, or an empty string. */
    String reason();

    /** Returns when the lock will be lost. */
    Instant deadline();
}
