package holdfast.spring;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.HoldfastClient;
import holdfast.LockOptions;
import holdfast.testing.FakeCluster;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.ClassPathResource;
import org.springframework.integration.support.locks.DefaultLockRegistry;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

class HoldfastAutoConfigurationTest {
    private final FakeCluster cluster = new FakeCluster();
    private final ApplicationContextRunner runner =
            new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(HoldfastAutoConfiguration.class));
    private final ApplicationContextRunner faked =
            runner.withBean(HoldfastClient.class, () -> cluster.client("test", ofHours(1)));

    @Configuration(proxyBeanMethods = false)
    @EnableSchedulerLock(defaultLockAtMostFor = "1h")
    static class Scheduling {}

    static class Job {
        @SchedulerLock(name = "job", lockAtLeastFor = "10m")
        public void run(BlockingQueue<String> names) {
            names.add(HoldfastLockProvider.currentLock().name());
        }
    }

    @Test
    void propertiesConfigureTheClientAndAllIntegrations() {
        runner.withPropertyValues("holdfast.urls=http://127.0.0.1:8081,http://127.0.0.1:8082", "holdfast.ttl=30s")
                .run(context -> assertThat(context)
                        .hasSingleBean(HoldfastClient.class)
                        .hasSingleBean(HoldfastLockProvider.class)
                        .hasSingleBean(HoldfastLockRegistry.class)
                        .hasSingleBean(HoldfastHealthIndicator.class)
                        .hasSingleBean(HoldfastMetrics.class));
    }

    @ParameterizedTest
    @ValueSource(strings = {"streaming", "spare"})
    void connectionPropertyReachesTheBuilder(String name) {
        HoldfastClientCustomizer check = builder -> assertThat(builder).hasFieldOrPropertyWithValue(name, false);
        runner.withPropertyValues("holdfast.urls=http://127.0.0.1:8081", "holdfast." + name + "=false")
                .withBean(HoldfastClientCustomizer.class, () -> check)
                .run(context -> assertThat(context).hasSingleBean(HoldfastClient.class));
    }

    @Test
    void variableThatOrdersTheNodesReachesTheBuilder() {
        var variables = new SystemEnvironmentPropertySource("systemEnvironment", Map.of("HOLDFAST_NODES_ORDERED", "1"));
        HoldfastClientCustomizer check =
                builder -> assertThat(builder).hasFieldOrPropertyWithValue("nodesOrdered", true);
        runner.withPropertyValues("holdfast.urls=http://127.0.0.1:8081")
                .withInitializer(
                        context -> context.getEnvironment().getPropertySources().addLast(variables))
                .withBean(HoldfastClientCustomizer.class, () -> check)
                .run(context -> assertThat(context).hasSingleBean(HoldfastClient.class));
    }

    @Test
    void integrationsAreAbsentWithoutTheirLibraries() {
        var loader = new FilteredClassLoader(
                "net.javacrumbs",
                "org.springframework.integration",
                "org.springframework.boot.health",
                "io.micrometer.core");
        faked.withClassLoader(loader)
                .run(context -> assertThat(context)
                        .hasSingleBean(HoldfastClient.class)
                        .doesNotHaveBean("holdfastLockProvider")
                        .doesNotHaveBean("holdfastLockRegistry")
                        .doesNotHaveBean("holdfastHealthIndicator")
                        .doesNotHaveBean("holdfastMetrics"));
    }

    @Test
    void beansAndPropertiesOfTheApplicationTakePrecedence() {
        faked.withBean(DefaultLockRegistry.class, DefaultLockRegistry::new)
                .withPropertyValues("management.health.holdfast.enabled=false")
                .run(context -> assertThat(context)
                        .doesNotHaveBean(HoldfastLockRegistry.class)
                        .doesNotHaveBean(HoldfastHealthIndicator.class));
        runner.withPropertyValues("holdfast.enabled=false")
                .run(context -> assertThat(context).doesNotHaveBean(HoldfastClient.class));
    }

    @Test
    void invalidSettingsPreventTheStart() {
        faked.withPropertyValues("holdfast.ttl=15")
                .run(context -> assertThat(context).getFailure().rootCause().hasMessageContaining("with a unit"));
        runner.withPropertyValues("holdfast.urls=https://127.0.0.1:8081", "holdfast.key-file=missing.key")
                .run(context -> assertThat(context).getFailure().hasMessageContaining("missing.key"));
        runner.withPropertyValues("holdfast.urls=http://127.0.0.1:8081")
                .withBean(HoldfastClientCustomizer.class, () -> builder -> builder.key("secret"))
                .run(context -> assertThat(context).getFailure().hasMessageContaining("only over TLS"));
    }

    @Test
    void springBootBefore4PreventsTheStart() {
        HoldfastAutoConfiguration.requireSupported("10.0.0-M1");
        assertThatThrownBy(() -> HoldfastAutoConfiguration.requireSupported("3.5.16"))
                .hasMessageContainingAll("requires Spring Boot 4", "3.5.16");
    }

    @Test
    void annotatedMethodRunsOnceWithinLockAtLeastFor() {
        faked.withUserConfiguration(Scheduling.class)
                .withBean(Job.class)
                .withPropertyValues("holdfast.shedlock.prefix=billing/")
                .run(context -> {
                    var names = new LinkedBlockingQueue<String>();
                    context.getBean(Job.class).run(names);
                    context.getBean(Job.class).run(names);
                    assertThat(names).containsExactly("billing/job");
                });
    }

    @Test
    void clientStaysOpenUntilAnExecutorHasAwaitedItsTasks() {
        var isReachable = new CompletableFuture<Boolean>();
        var client = cluster.client("test", ofHours(1));
        var executor = new ThreadPoolTaskExecutor() {
            @Override
            public void destroy() {
                isReachable.complete(client.holdersAsync("x")
                        .handle((holders, error) -> error == null)
                        .join());
                super.destroy();
            }
        };
        // Beans are otherwise destroyed in the reverse order of their creation.
        runner.withBean(ThreadPoolTaskExecutor.class, () -> executor)
                .withBean(HoldfastClient.class, () -> client)
                .run(context -> assertThat(context).hasNotFailed());
        assertThat(isReachable).isCompletedWithValue(true);
        assertThatThrownBy(client.holdersAsync("x")::join).hasMessageContaining("closed");
    }

    @Test
    void healthIsUpUntilTheClientCannotReachANode() {
        var client = cluster.client("test", ofHours(1));
        var indicator = new HoldfastHealthIndicator(client);
        assertThat(indicator.health().getDetails()).containsEntry("node", "http://memory");
        client.close();
        assertThat(indicator.health().getStatus()).isEqualTo(Status.DOWN);
    }

    @Test
    void metricsCountGrantsContentionAndLosses() throws InterruptedException {
        var client = cluster.client("test", ofHours(1));
        var registry = new SimpleMeterRegistry();
        new HoldfastMetrics(client).bindTo(registry);
        client.acquire("x");
        client.acquire("y");
        assertThat(client.tryAcquire("x")).isEmpty();
        cluster.expire("x");
        assertThat(registry.get("holdfast.locks.held").gauge().value()).isEqualTo(1);
        assertThat(registry.get("holdfast.locks.lost").functionCounter().count())
                .isEqualTo(1);
        assertThat(registry.get("holdfast.acquires")
                        .tag("outcome", "contended")
                        .functionCounter()
                        .count())
                .isEqualTo(1);
        assertThat(registry.get("holdfast.locks.wait").functionTimer().count()).isEqualTo(2);
        client.close();
    }

    @Test
    void metadataDescribesThePropertiesForIdes() throws IOException {
        assertThat(new ClassPathResource("META-INF/spring-configuration-metadata.json")
                        .getContentAsString(StandardCharsets.UTF_8))
                .contains("holdfast.shedlock.enforce-lock-at-most-for", "Base URLs of the nodes", "holdfast.enabled");
    }

    @Test
    void twoClientsGetIntegrationsOnlyIfOneIsUnambiguous() {
        faked.withBean("west", HoldfastClient.class, () -> cluster.client("west"))
                .withBean("client", Object.class)
                .run(context -> assertThat(context).hasNotFailed().doesNotHaveBean(HoldfastLockProvider.class));
        faked.withBean("west", HoldfastClient.class, () -> cluster.client("west"), bean -> bean.setPrimary(true))
                .run(context -> assertThat(context).hasSingleBean(HoldfastLockProvider.class));
        faked.withBean("client", HoldfastClient.class, () -> cluster.client("west"))
                .run(context -> assertThat(context).hasSingleBean(HoldfastLockProvider.class));
    }

    @Test
    void tagsSeparateTheMetersOfTwoClients() {
        var registry = new SimpleMeterRegistry();
        new HoldfastMetrics(cluster.client("east"), Tags.of("cluster", "east")).bindTo(registry);
        int perClient = registry.getMeters().size();
        new HoldfastMetrics(cluster.client("west"), Tags.of("cluster", "west")).bindTo(registry);
        assertThat(registry.getMeters()).hasSize(2 * perClient);
    }

    @Test
    void closingAChildContextDoesNotEndLeadership() {
        faked.run(context -> {
            try (var child = new GenericApplicationContext(context.getSourceApplicationContext())) {
                child.refresh();
            }
            context.getBean(HoldfastClient.class)
                    .lead(
                            "x",
                            LockOptions.defaults(),
                            lock -> assertThat(lock.isHeld()).isTrue());
        });
    }

    @Test
    void clientThatOutlivesItsContextCanStillLead() throws InterruptedException {
        var shared = cluster.client("shared");
        runner.withBean(HoldfastClient.class, () -> shared, bean -> bean.setDestroyMethodName(""))
                .run(context -> assertThat(context).hasNotFailed());
        shared.lead(
                "x", LockOptions.defaults(), lock -> assertThat(lock.isHeld()).isTrue());
    }

    @Test
    void keyFileThatTheKeyOverridesIsLogged() {
        var warnings = new ArrayList<String>();
        Logger logger = Logger.getLogger(ClientConfiguration.class.getName());
        logger.setFilter(record -> !warnings.add(record.getMessage()));
        try {
            runner.withPropertyValues("holdfast.urls=https://127.0.0.1:8081", "holdfast.key=e30.e30.c2ln")
                    .run(context -> assertThat(warnings).isEmpty())
                    .withPropertyValues("holdfast.key-file=missing.key")
                    .run(context -> assertThat(context).hasNotFailed());
            assertThat(warnings).singleElement().asString().contains("Ignoring holdfast.key-file");
        } finally {
            logger.setFilter(null);
        }
    }
}
