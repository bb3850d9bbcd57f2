package holdfast.spring;

import holdfast.HoldfastClient;
import holdfast.HoldfastException;
import holdfast.RejectedException;
import java.time.Duration;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/**
 * Reports the status {@code UP} if any node is ready within 3 seconds, which is enough for an election, and the cluster
 * accepts the client's credentials. A missing permission appears only in the detail {@code rejection}.
 */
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
            var up = Health.up()
                    .withDetail("node", client.ping(TIMEOUT))
                    .withDetail("heldLocks", client.statistics().held());
            RejectedException failure = client.accessFailure().orElse(null);
            if (failure == null) {
                return up.build();
            }
            // A missing permission affects one lock, and the caller has received the error.
            return failure.reason() == RejectedException.Reason.FORBIDDEN
                    ? up.withDetail("rejection", failure.toString()).build()
                    : down(failure);
        } catch (HoldfastException e) {
            return down(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Health.unknown().build();
        }
    }

    private static Health down(HoldfastException error) {
        return Health.down().withDetail("error", error.toString()).build();
    }
}
