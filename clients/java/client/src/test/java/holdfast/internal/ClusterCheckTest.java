package holdfast.internal;

import static holdfast.internal.ClusterCheck.CONFIRM_INTERVAL;
import static holdfast.internal.ClusterCheck.CONFIRM_TIMEOUT;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.UnavailableException;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests a client whose addresses reach, or seem to reach, two clusters. */
class ClusterCheckTest {
    private static final String CONFLICT = "http://a is in cluster one, and http://b is in cluster two";

    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b");

    private HoldfastLock holdWithSpare(String a, String b) {
        nodes.clusterIds.putAll(Map.of("a", a, "b", b));
        var lock = sim.hold(client, "x", LockOptions.builder().ttl(ofMinutes(10)));
        sim.advance(12_000);
        assertThat(nodes.connectedNodes()).containsExactly("a", "b");
        return lock;
    }

    /** Leaves the client connected to "b", and with only a memory of "a". */
    private void failOverToAnotherCluster() {
        nodes.keepsSpare = false;
        nodes.leader = "c";
        nodes.clusterIds.putAll(Map.of("a", "one", "b", "two"));
        sim.hold(client, "x");
        nodes.frozen.add("a");
        nodes.dials.get(0).close();
        sim.advance(60_000);
        assertThat(nodes.connectedNodes()).containsExactly("b");
    }

    private void assertAcquireFails() {
        assertThat(sim.failure(client.acquireAsync("y")))
                .isInstanceOf(UnavailableException.class)
                .hasMessageEndingWith(CONFLICT);
    }

    @Test
    void twoClustersFailNewAcquiresUntilOneHasNoLeaderAndEndNoLock() {
        var lock = holdWithSpare("one", "two");
        assertAcquireFails();
        assertThat(nodes.received("acquire")).hasSize(1);
        nodes.leader = "";
        nodes.dials.get(1).pushState(false);
        sim.advance(0);
        assertThat(sim.hold(client, "y").isHeld()).isTrue();
        assertThat(lock.isHeld()).isTrue();
        assertThat(sim.warnings).singleElement().asString().endsWith(CONFLICT);
    }

    @Test
    void waiterThatMovesToAnotherClusterGivesUpItsGrantThere() {
        nodes.keepsSpare = false;
        nodes.leader = "c";
        nodes.clusterIds.putAll(Map.of("a", "one", "b", "two"));
        var waiter = client.acquireAsync("busy");
        sim.advance(0);
        nodes.dials.get(0).close();
        sim.advance(1_000);
        assertThat(nodes.last("acquire").nodeId()).isEqualTo("b");
        nodes.last("acquire").reply(nodes.success("acquire"));
        assertThat(sim.failure(waiter)).hasMessageEndingWith(CONFLICT);
        assertThat(nodes.received("end")).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({"one, one", "'', two", "one, ''"})
    void equalOrUnknownIdsHaveNoEffect(String a, String b) {
        holdWithSpare(a, b);
        assertThat(sim.hold(client, "y").isHeld()).isTrue();
        assertThat(nodes.dials).hasSize(2);
        assertThat(sim.warnings).isEmpty();
    }

    @Test
    void rememberedClusterIsConfirmedAtMostOnceASecond() {
        failOverToAnotherCluster();
        nodes.frozen.clear();
        int dials = nodes.dials.size();
        assertAcquireFails();
        sim.advance(CONFIRM_INTERVAL - 1);
        assertAcquireFails();
        assertThat(nodes.dials).hasSize(dials + 1);
        assertThat(nodes.connectedNodes()).containsExactly("b");
        nodes.clusterIds.put("a", "two");
        sim.advance(1);
        assertThat(sim.hold(client, "y").isHeld()).isTrue();
    }

    @Test
    void restoredClusterWithANewIdIsNoConflict() {
        failOverToAnotherCluster();
        nodes.frozen.clear();
        nodes.clusterIds.put("a", "two");
        assertThat(sim.hold(client, "y").isHeld()).isTrue();
        assertThat(sim.warnings).isEmpty();
    }

    @Test
    void rememberedAddressThatDoesNotRespondIsForgotten() {
        failOverToAnotherCluster();
        var acquire = client.acquireAsync("y");
        sim.advance(CONFIRM_TIMEOUT - 1);
        assertThat(acquire).isNotDone();
        sim.advance(1);
        assertThat(acquire).isCompleted();
        assertThat(sim.hold(client, "z").isHeld()).isTrue();
    }
}
