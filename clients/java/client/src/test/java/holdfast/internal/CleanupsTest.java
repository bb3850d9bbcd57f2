package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class CleanupsTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");

    private List<String> endedSessions() {
        return sim.sent(Op.END).stream()
                .map(end -> String.valueOf(end.request().fields()))
                .distinct()
                .toList();
    }

    @Test
    void sessionOfAResentOpenIsEnded() {
        sim.faults.put("a", sim.slow(3_000));
        sim.client("a", "b").acquireAsync("x");
        sim.advance(3_000);
        assertThat(endedSessions()).singleElement().asString().contains("session-1");
        assertThat(sim.isTaken("x")).isTrue();
    }

    @Test
    void sessionThatOpensAfterTheCloseIsEnded() {
        sim.faults.put("a", sim.slow(300));
        client.acquireAsync("x");
        client.stop();
        sim.advance(600);
        assertThat(endedSessions()).hasSize(1);
        assertThat(sim.isConnected).isFalse();
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void closedClientRetriesAReleaseFor5Seconds() {
        var lock = sim.hold(client, "x");
        sim.result(client.stop());
        assertThat(sim.isConnected).isFalse();
        sim.server.expire("x"); // The server's timer is not the client's.
        assertThat(sim.hasTimers()).isFalse();
        sim.freeze("a");
        lock.releaseAsync();
        sim.advance(4_999);
        assertThat(sim.isConnected).isTrue();
        sim.advance(1);
        assertThat(sim.sent(Op.END)).hasSize(4).allMatch(end -> end.response().isDone());
        assertThat(sim.isConnected).isFalse();
        assertThat(sim.hasTimers()).isFalse();
    }

    @Test
    void closeAwaitsTheReleaseOfALockThatWasLostInAnOutage() {
        var lock = (DefaultLock) sim.hold(client, "x");
        sim.outage(() -> {}, 2 * Simulation.TTL);
        assertThat(lock.isHeld()).isFalse();
        assertThat(sim.isTaken("x")).isTrue();
        sim.faults.put("a", sim.slow(3_000));
        lock.releaseAsync();
        sim.result(client.stop());
        var drained = lock.session.cluster.cleanups.drained();
        sim.advance(2_999);
        assertThat(drained).isNotDone();
        sim.advance(1);
        assertThat(drained).isDone();
        assertThat(sim.isTaken("x")).isFalse();
    }
}
