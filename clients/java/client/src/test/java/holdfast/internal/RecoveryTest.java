package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RecoveryTest {
    @Test
    void outOfMemoryErrorAtAnyStepEndsEveryCallAndNeitherLosesNorOrphansALock() {
        int step = 1;
        while (failsAtStep(step)) {
            step++;
        }
        assertThat(step).isGreaterThan(100);
    }

    @Test
    void lossDuringASuspendIsReportedOnceDespiteAnOutOfMemoryErrorAtAnyStep() {
        boolean hasFailed = true;
        for (int step = 1; hasFailed; step++) {
            var sim = new Simulation();
            var losses = new ArrayList<Exception>();
            sim.hold(sim.client("a"), "x").onLost(losses::add);
            sim.suspend(Simulation.TTL);
            sim.stepsUntilOutOfMemory = step;
            sim.advance(250);
            hasFailed = sim.stepsUntilOutOfMemory == 0;
            assertThat(losses).as("step %d", step).hasSize(1);
        }
    }

    /** Returns false if the scenario has fewer steps. */
    private static boolean failsAtStep(int step) {
        var sim = new Simulation();
        var client = sim.client("a");
        var held = List.of(sim.hold(client, "held-1"), sim.hold(client, "held-2"));
        var losses = new ArrayList<Exception>();
        sim.hold(client, "lost").onLost(losses::add);
        sim.server.expire("lost");
        var first = sim.hold(client, "x");
        var waiter = client.withLockAsync("x", LockOptions.defaults(), lock -> CompletableFuture.completedFuture(1));
        var calls = List.of(waiter, first.releaseAsync(), client.holdersAsync("x"));
        sim.stepsUntilOutOfMemory = step;
        sim.advance(5_000);
        boolean hasFailed = sim.stepsUntilOutOfMemory == 0;
        sim.stepsUntilOutOfMemory = 0;

        sim.advance(6_000);
        assertThat(calls).as("step %d", step).allMatch(CompletableFuture::isDone);
        assertThat(sim.isTaken("x")).as("step %d", step).isFalse();
        assertThat(losses).as("step %d", step).hasSize(1);
        sim.advance(20_000);
        assertThat(held).as("step %d", step).allMatch(HoldfastLock::isHeld);
        return hasFailed;
    }
}
