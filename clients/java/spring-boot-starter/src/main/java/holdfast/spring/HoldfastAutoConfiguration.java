package holdfast.spring;

import holdfast.HoldfastClient;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Executor;
import net.javacrumbs.shedlock.core.LockProvider;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;

/**
 * Configures a {@link HoldfastClient}, and each integration whose library is on the class path. A bean of the
 * application replaces the corresponding bean here, so a test can supply a client of a {@code FakeCluster}.
 */
@AutoConfiguration
@ConditionalOnBooleanProperty(name = "holdfast.enabled", matchIfMissing = true)
@EnableConfigurationProperties(HoldfastProperties.class)
public final class HoldfastAutoConfiguration {
    HoldfastAutoConfiguration() {}

    @Bean
    @ConditionalOnMissingBean
    HoldfastClient holdfastClient(HoldfastProperties properties, ObjectProvider<HoldfastClientCustomizer> customizers) {
        var builder = HoldfastClient.builder().nodes(properties.urls()).ttl(properties.ttl());
        Optional.ofNullable(properties.label()).ifPresent(builder::label);
        ownValue(properties.keyFile(), "HOLDFAST_KEY_FILE").map(Path::of).ifPresent(builder::keyFile);
        ownValue(properties.key(), "HOLDFAST_KEY").ifPresent(builder::key);
        ownValue(properties.caFile(), "HOLDFAST_CA_FILE").ifPresent(file -> {
            if (file.equals("default")) {
                builder.trustDefaultCas();
            } else {
                builder.caFile(Path.of(file));
            }
        });
        customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
        Assert.state(
                !properties.urls().isEmpty()
                        || StringUtils.hasText(System.getenv("HOLDFAST_HTTP"))
                        || customizers.stream().findAny().isPresent(),
                "Holdfast has no nodes: set holdfast.urls or HOLDFAST_HTTP, or set holdfast.enabled to false");
        return builder.build();
    }

    /**
     * Spring also binds the client's environment variables to properties. Those values are left to the client, which
     * tolerates them with {@code http://} nodes, so that programs can get keys before a cluster requires them.
     */
    private static Optional<String> ownValue(@Nullable String value, String variable) {
        return Optional.ofNullable(value).filter(text -> !text.isBlank() && !text.equals(System.getenv(variable)));
    }

    /**
     * Closes the clients after the executors and schedulers. One that awaits termination does so only when it is
     * destroyed, and its tasks need their locks until then.
     */
    @Bean
    SmartInitializingSingleton holdfastShutdownOrder(ConfigurableListableBeanFactory beans) {
        return () -> {
            for (String client : beans.getBeanNamesForType(HoldfastClient.class, false, false)) {
                for (String executor : beans.getBeanNamesForType(Executor.class, false, false)) {
                    beans.registerDependentBean(client, executor);
                }
            }
        };
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    static class ShedLockConfiguration {
        @Bean
        @ConditionalOnMissingBean(LockProvider.class)
        HoldfastLockProvider holdfastLockProvider(HoldfastClient client, HoldfastProperties properties) {
            var settings = properties.shedlock();
            return new HoldfastLockProvider(client, settings.prefix(), settings.enforceLockAtMostFor());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    static class IntegrationConfiguration {
        @Bean
        @ConditionalOnMissingBean(LockRegistry.class)
        HoldfastLockRegistry holdfastLockRegistry(HoldfastClient client, HoldfastProperties properties) {
            return new HoldfastLockRegistry(client, properties.integration().prefix());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(HealthIndicator.class)
    static class HealthConfiguration {
        @Bean
        @ConditionalOnEnabledHealthIndicator("holdfast")
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        HoldfastHealthIndicator holdfastHealthIndicator(HoldfastClient client) {
            return new HoldfastHealthIndicator(client);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class MetricsConfiguration {
        @Bean
        @ConditionalOnMissingBean
        HoldfastMetrics holdfastMetrics(HoldfastClient client) {
            return new HoldfastMetrics(client);
        }
    }
}
