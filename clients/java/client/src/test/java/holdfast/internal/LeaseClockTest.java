package holdfast.internal;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LeaseClockTest {
    private long monotonic = 500;
    private long wall = 1_000_000;
    private long sinceBoot = 9_000;
    private int pausesLeft;

    private void pass(long millis) {
        monotonic += millis;
        wall += millis;
    }

    /** Returns a clock whose thread pauses before it reads the wall clock, as long as pauses are left. */
    private LeaseClock pausingClock(long pause) {
        return new LeaseClock(
                () -> monotonic,
                () -> {
                    if (pausesLeft > 0) {
                        pausesLeft--;
                        pass(pause);
                    }
                    return wall;
                },
                () -> LeaseClock.UNKNOWN);
    }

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

    @Test
    void shortSuspendsCountOnceTheyAddUpTo50Milliseconds() {
        var clock = new LeaseClock(() -> monotonic, () -> wall, () -> LeaseClock.UNKNOWN);
        wall += 49;
        assertThat(clock.now()).isZero();
        wall += 1;
        assertThat(clock.now()).isEqualTo(50);
    }

    @Test
    void jumpCountsIfTheBootTimeIsUnknownBeforeOrAfterIt() {
        var clock = new LeaseClock(() -> monotonic, () -> wall, () -> sinceBoot);
        wall += 7_000;
        sinceBoot = LeaseClock.UNKNOWN;
        assertThat(clock.now()).isEqualTo(7_000);
        wall += 1_000;
        sinceBoot = 17_000;
        assertThat(clock.now()).isEqualTo(8_000);
    }

    @Test
    void pauseBetweenTwoReadingsDoesNotCountTwice() {
        var clock = pausingClock(300);
        wall += 7_000;
        pausesLeft = 3;
        assertThat(clock.now()).isEqualTo(7_000 + 3 * 300);
    }

    @ParameterizedTest
    @CsvSource({"10, 1", "11, 10"})
    void readingThatTakesOver10MillisecondsIsTriedUpToTenTimes(long pause, int readings) {
        pausesLeft = 100;
        pausingClock(pause);
        assertThat(pausesLeft).isEqualTo(100 - readings);
    }

    @Test
    void systemClockCountsMilliseconds() throws InterruptedException {
        var clock = LeaseClock.system();
        Thread.sleep(5);
        assertThat(clock.now()).isBetween(4L, ofHours(1).toMillis());
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void systemClockReadsTheTimeSinceBootInMilliseconds() throws IOException, ReflectiveOperationException {
        // Only a real suspend would show this source in the clock's readings.
        var source = LeaseClock.class.getDeclaredField("sinceBoot");
        source.setAccessible(true);
        long before = uptimeSeconds();
        long reading = ((LongSupplier) source.get(LeaseClock.system())).getAsLong();
        assertThat(reading / 1_000).isBetween(before, uptimeSeconds());
    }

    private static long uptimeSeconds() throws IOException {
        return Long.parseLong(Files.readString(Path.of("/proc/uptime")).split("[.]", 2)[0]);
    }
}
