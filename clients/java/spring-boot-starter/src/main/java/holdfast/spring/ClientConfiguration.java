package holdfast.spring;

import holdfast.HoldfastClient;
import java.lang.System.Logger.Level;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;

/** Configures the client, and the order in which it is closed. */
@Configuration(proxyBeanMethods = false)
final class ClientConfiguration {
    private static final System.Logger LOGGER = System.getLogger(ClientConfiguration.class.getName());

    @Bean
    @ConditionalOnMissingBean
    HoldfastClient holdfastClient(HoldfastProperties properties, ObjectProvider<HoldfastClientCustomizer> customizers) {
        var builder = HoldfastClient.builder()
                .nodes(properties.urls())
                .ttl(properties.ttl())
                .streaming(properties.streaming())
                .spare(properties.spare())
                .nodesOrdered(properties.nodesOrdered());
        Optional.ofNullable(properties.label()).ifPresent(builder::label);
        Optional<String> keyFile = ownValue(properties.keyFile(), "HOLDFAST_KEY_FILE");
        Optional<String> key = ownValue(properties.key(), "HOLDFAST_KEY");
        keyFile.map(Path::of).ifPresent(builder::keyFile);
        key.ifPresent(builder::key);
        if (key.isPresent() && keyFile.isPresent()) {
            LOGGER.log(Level.WARNING, "Ignoring holdfast.key-file, because holdfast.key is also set");
        }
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
     * tolerates an empty key file with {@code http://} nodes.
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

    /**
     * Ends the calls of {@code lead} and {@code partitions} when the shutdown begins. An executor would otherwise wait for such a call, which
     * waits for the client to close.
     */
    @Bean
    ApplicationListener<ContextClosedEvent> holdfastResignation(ConfigurableApplicationContext context) {
        var beans = context.getBeanFactory();
        return event -> {
            // A context also receives the events of its children.
            if (event.getApplicationContext().equals(context)) {
                for (String name : context.getBeanNamesForType(HoldfastClient.class, false, false)) {
                    if (isOwned(beans, name) && beans.getSingleton(name) instanceof HoldfastClient client) {
                        client.stopLeading();
                    }
                }
            }
        };
    }

    /** A client that this context does not close may be shared with other contexts. */
    private static boolean isOwned(ConfigurableListableBeanFactory beans, String name) {
        return beans.containsBeanDefinition(name)
                && !"".equals(beans.getBeanDefinition(name).getDestroyMethodName());
    }
}
