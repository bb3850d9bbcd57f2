package holdfast.spring;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Logs each distinct warning at most once an hour, for problems that recur with every attempt. */
final class Warnings {
    private static final Duration INTERVAL = Duration.ofHours(1);
    private static final int MAX_REMEMBERED = 1_000;

    private final System.Logger logger;
    private final Map<String, Long> loggedAtNanos = new HashMap<>();

    Warnings(System.Logger logger) {
        this.logger = logger;
    }

    synchronized void log(String message) {
        long now = System.nanoTime();
        Long last = loggedAtNanos.get(message);
        if (last != null && now - last < INTERVAL.toNanos()) {
            return;
        }
        if (loggedAtNanos.size() >= MAX_REMEMBERED) {
            loggedAtNanos.clear();
        }
        loggedAtNanos.put(message, now);
        logger.log(Level.WARNING, message);
    }
}
