package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.RejectedException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** The health of a client, independent of the version of Spring Boot. */
record HealthReport(Status status, Map<String, ?> details) {
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    enum Status {
        UP,
        DOWN,
        UNKNOWN
    }

    static HealthReport of(HoldfastClient client) {
        try {
            var details = new LinkedHashMap<String, Object>();
            details.put("node", client.ping(TIMEOUT));
            details.put("heldLocks", client.statistics().held());
            RejectedException failure = client.accessFailure().orElse(null);
            if (failure != null) {
                // A missing permission affects one lock, and the caller has received the error.
                if (failure.reason() != RejectedException.Reason.FORBIDDEN) {
                    return down(failure);
                }
                details.put("rejection", failure.toString());
            }
            return new HealthReport(Status.UP, details);
        } catch (HoldfastException e) {
            return down(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return new HealthReport(Status.UNKNOWN, Map.of());
        }
    }

    private static HealthReport down(HoldfastException error) {
        return new HealthReport(Status.DOWN, Map.of("error", error.toString()));
    }
}
