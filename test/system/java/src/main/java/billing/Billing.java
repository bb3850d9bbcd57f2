package billing;

import static java.nio.file.StandardOpenOption.APPEND;

import holdfast.spring.HoldfastLockProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** An ordinary ShedLock application. Its instances append what they do to the file {@code log}. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "2h")
public class Billing {
    public static void main(String[] args) {
        SpringApplication.run(Billing.class, args);
    }

    @EventListener(ApplicationReadyEvent.class)
    public void ready() throws IOException {
        log("ready", 0);
    }

    @Scheduled(cron = "${billing.invoices}")
    @SchedulerLock(name = "invoices", lockAtLeastFor = "3s")
    public void invoices() throws IOException, InterruptedException {
        long token = HoldfastLockProvider.currentLock().token();
        log("begin", token);
        Thread.sleep(500);
        log("end", token);
        if (!HoldfastLockProvider.currentLock().isHeld()) {
            log("lost", token);
        }
    }

    /** Runs until its instance is killed. */
    @Scheduled(cron = "${billing.archive}")
    @SchedulerLock(name = "${billing.archive-lock}", lockAtLeastFor = "1h")
    public void archive() throws IOException, InterruptedException {
        log("archive", HoldfastLockProvider.currentLock().token());
        Thread.sleep(Long.MAX_VALUE);
    }

    private static void log(String event, long token) throws IOException {
        String line =
                "%s %d %d %d%n".formatted(event, token, ProcessHandle.current().pid(), System.currentTimeMillis());
        Files.writeString(Path.of("log"), line, APPEND);
    }
}
