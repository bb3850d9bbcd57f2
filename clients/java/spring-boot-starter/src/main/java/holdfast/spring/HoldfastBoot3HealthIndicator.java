package holdfast.spring;

import holdfast.HoldfastClient;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;

/** The equivalent of {@link HoldfastHealthIndicator} for Spring Boot 3.5. */
public final class HoldfastBoot3HealthIndicator implements HealthIndicator {
    private final HoldfastClient client;

    /** Creates the indicator. */
    public HoldfastBoot3HealthIndicator(HoldfastClient client) {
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
