package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import java.time.Duration;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/** Reports whether any node of the cluster is ready within 3 seconds, which is enough for an election. */
public final class HoldfastHealthIndicator implements HealthIndicator {
    private static final Duration TIMEOUT = Duration.ofSeconds(3);

    private final HoldfastClient client;

    /** Creates the indicator. */
    public HoldfastHealthIndicator(HoldfastClient client) {
        this.client = client;
    }

    @Override
    public Health health() {
        try {
            return Health.up()
                    .withDetail("node", client.ping(TIMEOUT))
                    .withDetail("heldLocks", client.statistics().held())
                    .build();
        } catch (HoldfastException e) {
            return Health.down(e).build();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Health.unknown().build();
        }
    }
}
