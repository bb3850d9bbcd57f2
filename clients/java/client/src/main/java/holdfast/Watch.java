package holdfast;

import java.time.Duration;
import java.util.concurrent.TimeoutException;

/**
 * Delivers values in order, to one thread at a time. If its node fails, it resumes on another node, so an outage only
 * delays it. The caller must close it.
 *
 * @param <T> the type of the values
 */
public interface Watch<T> extends AutoCloseable {
    /**
     * Waits for the next value. An interrupt loses no value.
     *
     * @throws ClosedException if the watch or its client is closed
     * @throws RejectedException if a node rejects the watch, for example because the key was revoked
     */
    T next() throws InterruptedException;

    /** Like {@link #next()}, with a time limit. A timeout loses no value. */
    T next(Duration timeout) throws InterruptedException, TimeoutException;

    /** Ends the watch and closes its connection. Any thread may call this method. */
    @Override
    void close();
}
