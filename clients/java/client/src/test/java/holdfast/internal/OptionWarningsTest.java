package holdfast.internal;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockOptions;
import java.util.List;
import org.junit.jupiter.api.Test;

class OptionWarningsTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");
    private final LockOptions.Builder limited = LockOptions.builder().maxHold(ofSeconds(2));

    @Test
    void reservationBeyondTheRestOfTheMaximumHoldIsLogged() {
        sim.advance(5_000);
        var lock = (DefaultLock) sim.hold(client, "x", limited);
        sim.advance(500);
        sim.result(lock.reservation(ofMillis(1_500)).start());
        assertThat(sim.warnings).isEmpty();
        sim.result(lock.reservation(ofMillis(1_501)).start());
        assertThat(sim.warnings).singleElement().asString().contains("reserve", "maximum hold");
    }

    @Test
    void holdingOptionWithALockOfAnotherClientIsLogged() {
        sim.hold(client, "x", LockOptions.builder().holding(List.of(sim.hold(client, "own"))));
        sim.hold(client, "y", LockOptions.builder().holding(List.of(sim.hold(sim.rival, "foreign"))));
        assertThat(sim.warnings).singleElement().asString().contains("\"y\"", "deadlock detection");
    }

    @Test
    void conflictIsLoggedOnceAndAgainAfter1000Others() {
        for (int i = 0; i <= 1_001; i++) {
            var lock = (DefaultLock) sim.hold(
                    client, "x" + i, limited.maxHold(ofMillis(2_000 + Math.max(0, i - 1) % 1_000)));
            lock.reservation(ofSeconds(9));
        }
        assertThat(sim.warnings).hasSize(1_001);
    }
}
