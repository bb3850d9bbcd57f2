package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Flow;
import org.junit.jupiter.api.Test;

class EventStreamTest {
    @Test
    void readsOneMessageAheadAndFailsAfterTheLast() {
        var sim = new Simulation();
        var stream = new EventStream(sim, () -> {});
        var lines = new ArrayList<>(List.of(
                ": comment",
                "id: 1.0",
                "event: at",
                "data: {}",
                "",
                "id: 2.1",
                "event: granted",
                "data: {\"name\": \"a:b\", \"token\": 7}",
                "",
                "id: 3.0",
                "event: future",
                "data: []",
                ""));
        stream.onSubscribe(new Flow.Subscription() {
            @Override
            public void request(long count) {
                sim.execute(lines.isEmpty() ? stream::onComplete : () -> stream.onNext(lines.remove(0)));
            }

            @Override
            public void cancel() {}
        });
        assertThat(sim.result(stream.next()).type()).isEqualTo("at");
        assertThat(lines).hasSize(4);
        assertThat(sim.result(stream.next())).isEqualTo(new EventSource.Event("2.1", "granted", "a:b", "", 7, "", 0));
        assertThat(sim.result(stream.next()).type()).isEqualTo("future");
        assertThat(sim.failure(stream.next())).isInstanceOf(IOException.class);
    }
}
