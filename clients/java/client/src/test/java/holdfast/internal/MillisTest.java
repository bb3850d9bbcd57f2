package holdfast.internal;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofNanos;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class MillisTest {
    @Test
    void durationIsRoundedUpAndClamped() {
        assertThat(Stream.of(ofMillis(-5), ofNanos(0), ofNanos(1), ofMillis(7), ofSeconds(Long.MAX_VALUE)))
                .extracting(Millis::of)
                .containsExactly(0L, 0L, 1L, 7L, Millis.FOREVER);
    }

    @Test
    void jitterRangesFromZeroToTheLimit() {
        assertThat(Stream.generate(() -> Millis.jitter(2)).limit(200)).containsOnly(0L, 1L, 2L);
    }
}
