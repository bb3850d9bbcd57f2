package holdfast.internal;

import static holdfast.internal.Simulation.TTL;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastLock;
import holdfast.LockOptions;
import holdfast.testing.FakeCluster;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

/** Tests the warning of a lease that ends under running work, because the client was closed. */
class CloseWarningTest {
    private final Simulation sim = new Simulation();
    private final DefaultClient client = sim.client("a");

    private void releaseAfter(long millis, HoldfastLock lock) {
        sim.advance(millis);
        sim.result(lock.releaseAsync());
    }

    @Test
    void workThatOutlivesItsLeaseIsLoggedOnce() {
        var prompt = sim.hold(client, "prompt");
        var late = sim.hold(client, "late");
        var later = sim.hold(client, "later");
        sim.result(client.stop());
        releaseAfter(Millis.usable(TTL) - 1, prompt);
        assertThat(sim.warnings).isEmpty();
        releaseAfter(1, late);
        releaseAfter(1, later);
        assertThat(sim.warnings).singleElement().asString().contains("\"late\"", "running work");
    }

    @Test
    void lockThatIsStillRenewedOrReservedIsNotLogged() {
        var renewed = sim.hold(client, "renewed", LockOptions.builder().renewUntilReleased());
        var reserved = (DefaultLock) sim.hold(client, "reserved");
        sim.result(reserved.reservation(Duration.ofMillis(3 * TTL)).start());
        sim.result(client.stop());
        releaseAfter(2 * TTL, renewed);
        releaseAfter(0, reserved);
        assertThat(sim.warnings).isEmpty();
    }

    @Test
    void closeLogsWorkThatNeverEnds() throws Exception {
        var warning = new CompletableFuture<String>();
        var logger = Logger.getLogger("holdfast");
        logger.setFilter(
                record -> !(record.getMessage().contains("\"endless\"") && warning.complete(record.getMessage())));
        try (var real = new FakeCluster().client("test", Duration.ofSeconds(2))) {
            real.acquireAsync("endless").get();
        }
        assertThat(warning.get()).contains("running work");
        logger.setFilter(null);
    }
}
