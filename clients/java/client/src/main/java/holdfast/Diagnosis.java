package holdfast;

import java.io.Serializable;
import java.time.Duration;
import java.util.Map;

/** What the client observed before it lost a lock. */
public interface Diagnosis extends Serializable {
    /**
     * Returns {@code force-released}, {@code max-hold}, {@code no-progress}, {@code credentials}, {@code paused},
     * {@code no-leader}, {@code unreachable}, {@code slow} or {@code unknown}. Later releases may add other causes.
     */
    String cause();

    /** Returns the explanation in the exception's message. Its wording may change. */
    String detail();

    /** Returns the time from the sending of the last successful renewal until the loss. */
    Duration sinceRenewal();

    /** Returns how long this process was paused or blocked during that time. */
    Duration pause();

    /** Returns the latest error at each address during that time, by node ID if a node returned it. */
    Map<String, String> failures();

    /** Returns who force-released the lock, or an empty string. */
    String by();

    /** Returns the reason that was given for the force-release, or an empty string. */
    String reason();
}
