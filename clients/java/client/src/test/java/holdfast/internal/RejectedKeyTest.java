package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.LockOptions;
import holdfast.RejectedException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A wiped node knows no access key, and must not hide the nodes that do. */
class RejectedKeyTest {
    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim).forwardingTo(sim.network);

    private DefaultClient client(boolean isStreamed) {
        return isStreamed ? nodes.client("b", "c", "d") : sim.client("b", "c", "d");
    }

    private void rejectKeyAt(String... hosts) {
        reject(ScriptedStreams.problem(401, "unauthenticated"), hosts);
    }

    private void reject(Json problem, String... hosts) {
        for (String host : hosts) {
            nodes.rejecting.put(host, problem);
            sim.faults.put(host, sim.responding(null, 401, 0, problem.toString()));
        }
    }

    private void assertUnauthenticated(CompletableFuture<?> call) {
        assertThat(sim.failure(call)).isInstanceOf(RejectedException.class).hasMessageContaining("unauthenticated");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void newClientSkipsANodeThatDoesNotKnowItsKey(boolean isStreamed) {
        rejectKeyAt("b");
        var client = client(isStreamed);
        var locks = Stream.of("x", "y", "z").map(client::acquireAsync).toList();
        sim.advance(500);
        assertThat(locks).allMatch(lock -> sim.result(lock).isHeld());
        assertThat(isStreamed ? nodes.dials.get(0).nodeId : sim.sent.get(0).host())
                .isEqualTo("b");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void holderKeepsItsLockIfItFailsOverToANodeThatDoesNotKnowItsKey(boolean isStreamed) {
        var lock = sim.hold(client(isStreamed), "x");
        rejectKeyAt("c");
        nodes.frozen.add("b");
        sim.freeze("b");
        sim.advance(60_000);
        assertThat(lock.isHeld()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void holderOverHttpKeepsItsLockWhileOnlyANodeThatDoesNotKnowItsKeyResponds(boolean areOthersDown) {
        var lock = sim.hold(client(false), "x", LockOptions.builder().ttl(Duration.ofMinutes(1)));
        rejectKeyAt("c");
        Transport outage = (node, request) ->
                areOthersDown ? CompletableFuture.failedFuture(new ConnectException()) : new CompletableFuture<>();
        Stream.of("b", "d").forEach(host -> sim.faults.put(host, outage));
        sim.advance(48_000);
        sim.faults.remove("b");
        sim.advance(60_000);
        assertThat(lock.isHeld()).isTrue();
    }

    @Test
    void newClientGetsItsLockIfOnlyANodeThatDoesNotKnowItsKeyHasAQuickHandshake() {
        rejectKeyAt("b");
        nodes.frozen.add("c");
        sim.faults.put("c", sim.responding(null, 502, 0, ""));
        var lock = nodes.client("b", "c").acquireAsync("x");
        sim.advance(3_000);
        nodes.frozen.clear();
        nodes.dials.stream().filter(dial -> dial.nodeId.equals("c")).forEach(dial -> dial.pushState(true));
        assertThat(sim.result(lock).isHeld()).isTrue();
    }

    @Test
    void nameAndOneOfItsAddressesCountAsOneRejection() throws UnknownHostException {
        var addresses = List.of(InetAddress.getAllByName("192.0.2.1")[0], InetAddress.getAllByName("192.0.2.2")[0]);
        sim.dns.put("b", addresses);
        sim.hasEagerWorkers = true; // A real lookup also ends before a request by name has a response.
        rejectKeyAt("b", "192.0.2.2");
        var lock = sim.client("b").acquireAsync("x");
        sim.advance(1_000);
        assertThat(sim.result(lock).isHeld()).isTrue();
        assertThat(sim.sent).extracting(Simulation.Sent::host).startsWith("b", "192.0.2.2");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void rejectionOfAKnownKeyIsFinalAtTheFirstAddress(boolean isStreamed) {
        reject(ScriptedStreams.problem(401, "unauthenticated").with("keyKnown", true), "b");
        var client = client(isStreamed);
        var lock = client.acquireAsync("x");
        sim.advance(100);
        assertUnauthenticated(lock);
        assertThat(client.accessFailure()).isPresent();
        assertThat(sim.sent(Op.OPEN)).hasSize(isStreamed ? 0 : 1);
    }

    @Test
    void rejectionOfAKnownKeyForTheSpareFailsNoAcquire() {
        reject(ScriptedStreams.problem(401, "unauthenticated").with("keyKnown", true), "c", "d");
        var client = client(true);
        sim.hold(client, "x");
        sim.faults.put("a", sim.slow(40));
        var calls = new ArrayList<CompletableFuture<?>>();
        for (int i = 0; i < 300; i++) {
            calls.add(client.acquireAsync("y" + i));
            sim.advance(25);
        }
        assertThat(nodes.dials).hasSizeGreaterThan(1);
        assertThat(calls)
                .filteredOn(CompletableFuture::isCompletedExceptionally)
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void rejectionByTwoAddressesIsFinal(boolean isStreamed) {
        rejectKeyAt("b", "c", "d");
        var lock = client(isStreamed).acquireAsync("x");
        sim.advance(500);
        assertUnauthenticated(lock);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void repeatedRejectionIsFinalIfTheOtherAddressDoesNotRespond(boolean isStreamed) {
        rejectKeyAt("b");
        nodes.frozen.add("c");
        sim.freeze("c");
        var lock = (isStreamed ? nodes.client("b", "c") : sim.client("b", "c")).acquireAsync("x");
        sim.advance(7_000);
        assertUnauthenticated(lock);
    }

    @Test
    void repeatedRejectionIsFinalIfTheOtherAddressesAreDown() {
        rejectKeyAt("b");
        Transport down = (node, request) -> CompletableFuture.failedFuture(new ConnectException());
        Stream.of("c", "d").forEach(host -> sim.faults.put(host, down));
        var lock = client(false).acquireAsync("x");
        sim.advance(2_000);
        assertUnauthenticated(lock);
    }
}
