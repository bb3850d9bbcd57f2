package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import java.time.Duration;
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
            String node = client.ping(TIMEOUT);
            var details = Map.of("node", node, "heldLocks", client.statistics().held());
            return client.accessFailure().map(HealthReport::down).orElse(new HealthReport(Status.UP, details));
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
