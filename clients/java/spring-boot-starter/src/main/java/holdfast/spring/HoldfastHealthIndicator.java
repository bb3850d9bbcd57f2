package holdfast.spring;

import holdfast.HoldfastClient;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/**
 * Reports the status {@code UP} if any node is ready within 3 seconds, which is enough for an election, and the cluster
 * accepts the client's credentials. A missing permission appears only in the detail {@code rejection}.
 *
 * <p>This class requires Spring Boot 4. For Spring Boot 3.5, see {@link HoldfastBoot3HealthIndicator}.
 */
public final class HoldfastHealthIndicator implements HealthIndicator {
    private final HoldfastClient client;

    /** Creates the indicator. */
    public HoldfastHealthIndicator(HoldfastClient client) {
        this.client = client;
    }

    @Override
    public Health health() {
        var report = HealthReport.of(client);
        var builder = switch (report.status()) {
            case UP -> Health.up();
            case DOWN -> Health.down();
            case UNKNOWN -> Health.unknown();
        };
        return builder.withDetails(report.details()).build();
    }
}
