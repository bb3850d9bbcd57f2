package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class EventLoopTest {
    private final EventLoop loop = new EventLoop(task -> {
        var thread = new Thread(task);
        thread.setDaemon(true);
        return thread;
    });
    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
    private final EventLoop.Member first = member("first");
    private final EventLoop.Member second = member("second");

    private EventLoop.Member member(String name) {
        return loop.new Member(60_000, error -> events.add(name + ": " + error.getMessage()));
    }

    private static Thread threadOf(EventLoop.Member member) {
        return CompletableFuture.supplyAsync(Thread::currentThread, task -> member.schedule(0, task))
                .join();
    }

    @Test
    void errorOfATaskReachesOnlyItsOwnMember() {
        first.schedule(0, () -> {
            throw new IllegalStateException("injected");
        });
        threadOf(second);
        assertThat(events).containsExactly("first: injected");
    }

    @Test
    void eachMemberHandlesItsLatestErrorOnceBeforeTheNextTask() {
        var gate = new Semaphore(0);
        first.schedule(0, () -> {
            gate.acquireUninterruptibly();
            first.report(new Error("a"));
            second.report(new Error("b"));
            first.report(new Error("c"));
        });
        second.schedule(0, () -> events.add("task"));
        gate.release();
        threadOf(first);
        assertThat(events).containsExactly("second: b", "first: c", "task");
    }

    @Test
    void threadOutlastsARetiredMemberUntilTheTimersOfOthersHaveEnded() throws InterruptedException {
        var timer = second.schedule(Millis.FOREVER, () -> {});
        first.setIdleTimeout(0);
        Thread thread = threadOf(first);
        thread.join(50);
        assertThat(thread.isAlive()).isTrue();
        timer.cancel();
        thread.join();
    }

    @Test
    void manyClientsUseOneLoopPerProcessor() {
        int processors = Runtime.getRuntime().availableProcessors();
        var schedulers =
                Stream.generate(ThreadScheduler::shared).limit(3L * processors).toList();
        var threads = schedulers.stream()
                .map(each -> CompletableFuture.supplyAsync(Thread::currentThread, each::execute)
                        .join());
        assertThat(threads.distinct()).hasSize(processors);
        schedulers.forEach(Scheduler::retire);
    }
}
