package holdfast.spring;

import holdfast.HoldfastClient;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.util.Assert;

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
    private static final int OLDEST_BOOT = 4;

    HoldfastAutoConfiguration() {}

    /** Runs before any bean is created, even with lazy initialization. */
    @Bean
    static BeanFactoryPostProcessor holdfastVersionCheck() {
        return _ -> requireSupported(SpringBootVersion.getVersion());
    }

    /** In an older Spring Boot, the health indicator would be missing without an error. */
    static void requireSupported(String bootVersion) {
        Assert.state(
                Integer.parseInt(bootVersion.substring(0, bootVersion.indexOf('.'))) >= OLDEST_BOOT,
                "The Holdfast starter requires Spring Boot " + OLDEST_BOOT + " or later, but the application uses "
                        + bootVersion);
    }
}
