package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LeaseClockTest {
    private long monotonic = 500;
    private long wall = 1_000_000;
    private long sinceBoot = 9_000;

    @Test
    void suspendCountsAndAStepOfTheWallClockDoesNot() {
        var clock = new LeaseClock(() -> monotonic, () -> wall, () -> sinceBoot);
        wall += 60_000;
        assertThat(clock.now()).isZero();
        wall += 7_000;
        sinceBoot += 7_000;
        assertThat(clock.now()).isEqualTo(7_000);
        wall -= 3_600_000;
        monotonic += 10;
        sinceBoot += 10;
        assertThat(clock.now()).isEqualTo(7_010);
    }

    @Test
    void withoutTheBootTimeEveryForwardJumpCounts() {
        var clock = new LeaseClock(() -> monotonic, () -> wall, () -> LeaseClock.UNKNOWN);
        wall -= 60_000;
        assertThat(clock.now()).isZero();
        wall += 7_000;
        assertThat(clock.now()).isEqualTo(7_000);
        assertThat(clock.now()).isEqualTo(7_000);
    }
}
