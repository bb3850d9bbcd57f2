package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MemoryEventsTest {
    @Test
    void readerThatIsOver10000EventsBehindGetsAGapAndThenTheOldestEvent() {
        var sim = new Simulation();
        var events = new MemoryEvents(sim);
        var reader = events.watch("", "");
        assertThat(sim.result(reader.next()).type()).isEqualTo("at");
        IntStream.rangeClosed(1, 10_000).forEach(i -> events.add("granted", new Json().with("token", i)));
        assertThat(sim.result(reader.next()).token()).isEqualTo(1);
        events.add("released", new Json());
        events.add("released", new Json());
        assertThat(sim.result(reader.next()).type()).isEqualTo("gap");
        assertThat(sim.result(reader.next()).token()).isEqualTo(3);
    }
}
