package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.RejectedException;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AccessFailuresTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");

    private void rejectAcquire(int status, String type) {
        sim.faults.put("a", sim.responding(Op.ACQUIRE, status, 0, "{\"type\": \"/problems/" + type + "\"}"));
        sim.failure(client.acquireAsync("x"));
        sim.faults.clear();
    }

    @Test
    void missingPermissionIsReportedUntilTheSameLockIsGranted() {
        rejectAcquire(403, "forbidden");
        sim.hold(client, "y");
        assertThat(client.accessFailure()).map(RejectedException::type).contains("forbidden");
        sim.hold(client, "x");
        assertThat(client.accessFailure()).isEmpty();
    }

    @Test
    void rejectionThatDoesNotRecurIsClearedAfter5Minutes() {
        rejectAcquire(403, "forbidden");
        sim.advance(AccessFailures.MAX_AGE - 1);
        assertThat(client.accessFailure()).isPresent();
        sim.advance(1);
        assertThat(client.accessFailure()).isEmpty();
    }

    @Test
    void rejectedRenewalIsLoggedAndReportedUntilTheCredentialsAreAccepted() {
        sim.hold(client, "x");
        sim.faults.put("a", sim.responding(null, 401, 0, "{\"type\": \"/problems/unauthenticated\"}"));
        sim.advance(5_000);
        assertThat(client.accessFailure()).map(RejectedException::type).contains("unauthenticated");
        assertThat(sim.warnings).singleElement().asString().contains("unauthenticated");
        sim.faults.clear();
        sim.result(client.holdersAsync("y"));
        assertThat(client.accessFailure()).isEmpty();
    }

    @Test
    void pingSucceedsWithARevokedKeyAndReportsIt() throws InterruptedException {
        var rejecting = sim.responding(Op.WHO_AM_I, 401, 0, "{\"type\": \"/problems/unauthenticated\"}");
        try (var idle = new DefaultClient(
                Simulation.urls("a"), Duration.ofHours(1), "test", new ThreadScheduler(), rejecting)) {
            assertThat(idle.ping(Duration.ofHours(1))).isEqualTo("http://a");
            assertThat(idle.accessFailure()).isPresent();
        }
    }

    @Test
    void onlyTheLatest64RejectionsAreKept() {
        sim.reject(Op.ACQUIRE, 403, "forbidden");
        IntStream.rangeClosed(0, 64).forEach(i -> sim.failure(client.acquireAsync("x" + i)));
        sim.faults.clear();
        IntStream.rangeClosed(2, 64).forEach(i -> sim.hold(client, "x" + i));
        assertThat(client.accessFailure()).isPresent();
        sim.hold(client, "x1");
        assertThat(client.accessFailure()).isEmpty();
    }
}
