package integrations;

import static org.springframework.util.Assert.state;

import holdfast.HoldfastClient;
import holdfast.HoldfastLock;
import holdfast.LockLostException;
import holdfast.LockOptions;
import holdfast.spring.HoldfastLockProvider;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import javax.sql.DataSource;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ApplicationContext;
import org.springframework.context.expression.BeanFactoryResolver;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardEvaluationContext;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.stereotype.Component;

/** Uses each integration of the starter. {@code spring.ts} changes the account when this program reports a step. */
@SpringBootApplication
@EnableAsync
public class Integrations {
    private final ApplicationContext context;
    private final HoldfastClient client;

    @Component
    static class Candidate {
        @Async
        public void lead(HoldfastClient client) throws InterruptedException {
            client.lead("elections/async", LockOptions.defaults(), lock -> Thread.sleep(Long.MAX_VALUE));
        }
    }

    Integrations(ApplicationContext context, HoldfastClient client) {
        this.context = context;
        this.client = client;
    }

    public static void main(String[] args) throws Exception {
        try (var context = SpringApplication.run(Integrations.class, args)) {
            var checks = context.getBean(Integrations.class);
            checks.transactions();
            checks.migration();
            checks.electionWithoutPermission();
            checks.revokedKey();
            checks.leadUntilShutdown();
        }
    }

    private void transactions() throws Exception {
        var jdbc = context.getBean(JdbcClient.class);
        jdbc.sql("create table ledger as select 0 as balance").update();
        Callable<Boolean> pay = () -> {
            context.getBean(Payments.class).pay(1);
            return true;
        };
        var threads = Executors.newFixedThreadPool(4);
        threads.invokeAll(Collections.nCopies(20, pay));
        threads.shutdown();

        HoldfastLock ended = client.acquire("app/ledger");
        ended.close();
        try {
            context.getBean(Ledger.class).add(100, ended);
        } catch (LockLostException expected) {
            // The balance shows whether the transaction was rolled back.
        }
        long balance = jdbc.sql("select balance from ledger").query(Long.class).single();
        state(balance == 20, "the balance is " + balance);
        String grants = evaluate("@simpleMeterRegistry.get('holdfast.locks.wait').functionTimer().count()");
        state(grants.equals("21.0"), "the meter has counted " + grants + " grants");
    }

    private void migration() {
        context.getBean(JdbcClient.class)
                .sql("create table shedlock"
                        + " (name varchar primary key, lock_until timestamp, locked_at timestamp, locked_by varchar)")
                .update();
        var job = new LockConfiguration(Instant.now(), "app/migration", Duration.ofHours(1), Duration.ZERO);
        var both = context.getBean(LockProvider.class);
        var before = new JdbcTemplateLockProvider(context.getBean(DataSource.class));
        for (LockProvider other : List.of(before, new HoldfastLockProvider(client))) {
            var lock = other.lock(job).orElseThrow();
            state(both.lock(job).isEmpty(), other + " does not exclude the migrating instance");
            lock.unlock();
            lock = both.lock(job).orElseThrow();
            state(other.lock(job).isEmpty(), "the migrating instance does not exclude " + other);
            lock.unlock();
        }
    }

    private void electionWithoutPermission() throws Exception {
        awaitHealth("UP");
        var initiator = new LockRegistryLeaderInitiator(
                context.getBean(LockRegistry.class), new DefaultCandidate("one", "restricted"));
        initiator.setApplicationEventPublisher(context);
        initiator.start();
        awaitHealth("UP", "forbidden");
        System.out.println("waiting for the permission");
        await(() -> initiator.getContext().isLeader());
        awaitHealth("UP");
        initiator.stop();
        await(() -> client.holders("restricted").isEmpty());
    }

    private void revokedKey() throws Exception {
        System.out.println("waiting for the revocation");
        awaitHealth("DOWN", "unauthenticated");
        System.out.println("waiting for a new key");
        awaitHealth("UP");
    }

    private void leadUntilShutdown() throws Exception {
        context.getBean(Candidate.class).lead(client);
        await(() -> client.statistics().held() == 1);
    }

    private void awaitHealth(String status) throws Exception {
        await(() -> evaluate("@healthEndpoint.healthForPath('holdfast').status").equals(status));
    }

    private void awaitHealth(String status, String reason) throws Exception {
        await(() -> evaluate("@holdfastHealthIndicator.health().details").contains(reason));
        awaitHealth(status);
    }

    /** Actuator's types differ between the versions of Spring Boot, but the names of its beans and methods do not. */
    private String evaluate(String expression) {
        var beans = new StandardEvaluationContext();
        beans.setBeanResolver(new BeanFactoryResolver(context));
        return String.valueOf(
                new SpelExpressionParser().parseExpression(expression).getValue(beans));
    }

    /** The caller of this program limits the wait. */
    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.sleep(200);
        }
    }
}
