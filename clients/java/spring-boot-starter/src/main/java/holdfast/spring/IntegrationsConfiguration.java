package holdfast.spring;

import holdfast.HoldfastClient;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.List;
import java.util.Objects;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.boot.autoconfigure.condition.AnyNestedCondition;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Configures each integration whose library is on the class path. It must be imported after {@link
 * ClientConfiguration}, because a condition sees only the beans that are already registered.
 */
@Configuration(proxyBeanMethods = false)
@Conditional(IntegrationsConfiguration.OnUnambiguousClient.class)
final class IntegrationsConfiguration {
    IntegrationsConfiguration() {}

    /** Matches if Spring can resolve the {@code client} parameters below, by type or by name. */
    static final class OnUnambiguousClient extends AnyNestedCondition {
        OnUnambiguousClient() {
            super(ConfigurationPhase.REGISTER_BEAN);
        }

        @ConditionalOnSingleCandidate(HoldfastClient.class)
        interface ByType {}

        @Conditional(OnClientName.class)
        interface ByName {}
    }

    static final class OnClientName implements Condition {
        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            var beans = Objects.requireNonNull(context.getBeanFactory());
            return List.of(beans.getBeanNamesForType(HoldfastClient.class, true, false))
                    .contains("client");
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    static class ShedLockConfiguration {
        @Bean
        @ConditionalOnMissingBean(LockProvider.class)
        HoldfastLockProvider holdfastLockProvider(HoldfastClient client, HoldfastProperties properties) {
            var settings = properties.shedlock();
            return new HoldfastLockProvider(
                    client, settings.prefix(), settings.enforceLockAtMostFor(), settings.mode());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(DistributedLock.class)
    static class RegistryConfiguration {
        @Bean
        @ConditionalOnMissingBean(LockRegistry.class)
        HoldfastLockRegistry holdfastLockRegistry(HoldfastClient client, HoldfastProperties properties) {
            var settings = properties.integration();
            return new HoldfastLockRegistry(client, settings.prefix(), settings.releaseOnThreadExit());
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
