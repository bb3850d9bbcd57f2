package holdfast.spring;

import holdfast.HoldfastClient;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Import;

/**
 * Configures a {@link HoldfastClient}, and each integration whose library is on the class path. A bean of the
 * application replaces the corresponding bean here, so a test can supply a client of a {@code FakeCluster}. With
 * several clients, the integrations use the primary one, and are not configured if there is none.
 */
@AutoConfiguration
@ConditionalOnBooleanProperty(name = "holdfast.enabled", matchIfMissing = true)
@EnableConfigurationProperties(HoldfastProperties.class)
@Import({ClientConfiguration.class, IntegrationsConfiguration.class})
public final class HoldfastAutoConfiguration {
    HoldfastAutoConfiguration() {}
}
