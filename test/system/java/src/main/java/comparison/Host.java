package comparison;

import static java.nio.charset.StandardCharsets.UTF_8;

import holdfast.spring.HoldfastAutoConfiguration;
import jakarta.annotation.PreDestroy;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * A host of {@code comparison.ts}, with one application for each lock provider. Each input line triggers a job in all
 * applications, and has the run's ID, the job's name, {@code lockAtMostFor} and {@code lockAtLeastFor} in seconds.
 */
@ImportAutoConfiguration(HoldfastAutoConfiguration.class)
public class Host {
    // The scheduler has one thread, like Spring Boot's. It is not a bean, so the client is closed before it is drained.
    private final ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
    private final ApplicationContext context;

    static class Jdbc {
        @Bean
        LockProvider lockProvider(@Value("${database}") String url) {
            var jdbc = new JdbcTemplate(new DriverManagerDataSource(url));
            jdbc.execute("create table if not exists shedlock"
                    + " (name varchar primary key, lock_until timestamp, locked_at timestamp, locked_by varchar)");
            return new JdbcTemplateLockProvider(jdbc);
        }
    }

    Host(ApplicationContext context) {
        this.context = context;
        scheduler.setWaitForTasksToCompleteOnShutdown(true);
        scheduler.setAwaitTerminationSeconds(120);
        scheduler.initialize();
    }

    public static void main(String[] args) {
        List<Host> hosts = List.of(start("jdbc", args), start("renew", args), start("reserve", args));
        new BufferedReader(new InputStreamReader(System.in, UTF_8))
                .lines()
                .forEach(line ->
                        hosts.forEach(host -> host.scheduler.execute(() -> host.trigger(line.split(" ", -1)))));
    }

    private static Host start(String provider, String[] args) {
        var builder = new SpringApplicationBuilder(Host.class).properties("spring.application.name=" + provider);
        if (provider.equals("jdbc")) {
            builder.sources(Jdbc.class);
        } else {
            builder.properties("holdfast.shedlock.mode=" + provider, "holdfast.shedlock.prefix=" + provider + "/");
        }
        // Spring Boot's hook would close the applications one after the other.
        var context = builder.registerShutdownHook(false).run(args);
        Runtime.getRuntime().addShutdownHook(new Thread(context::close));
        return context.getBean(Host.class);
    }

    private void trigger(String[] fields) {
        String run = fields[0];
        var job = new LockConfiguration(Instant.now(), fields[1], seconds(fields[2]), seconds(fields[3]));
        try {
            var executor = new DefaultLockingTaskExecutor(context.getBean(LockProvider.class));
            if (!executor.executeWithLock(() -> work(run), job).wasExecuted()) {
                report(run, "skipped");
            }
        } catch (Throwable e) {
            report(run, "failed " + e);
        }
        report(run, "ended");
    }

    private boolean work(String run) throws InterruptedException {
        report(run, "ran");
        while (Files.exists(Path.of(run + ".busy"))) {
            Thread.sleep(50);
        }
        return true;
    }

    private void report(String run, String event) {
        System.out.println(run + " " + context.getId() + " " + event);
    }

    private static Duration seconds(String text) {
        return Duration.ofSeconds(Long.parseLong(text));
    }

    @PreDestroy
    void drain() {
        scheduler.shutdown();
    }
}
