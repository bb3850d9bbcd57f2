package holdfast;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@link HoldfastClient#once}. In both cases, the key is complete.
 *
 * @param <T> the result of the work
 */
public sealed interface OnceResult<T extends @Nullable Object> {
    /** Returns whether this call ran the work. */
    default boolean ran() {
        return this instanceof Ran;
    }

    /**
     * This call ran the work, and the cluster has confirmed the completion.
     *
     * @param <T> the result of the work
     * @param value what the work returned
     */
    record Ran<T extends @Nullable Object>(T value) implements OnceResult<T> {}

    /**
     * Another run has completed the key, so this call did not run the work.
     *
     * @param <T> the result that the work would have had
     * @param token the fencing token of that run
     * @param label the display name of its client
     * @param completedAt when it completed the key, by the leader's clock
     */
    record AlreadyDone<T extends @Nullable Object>(long token, String label, Instant completedAt)
            implements OnceResult<T> {}
}
