package holdfast.internal;

import static holdfast.internal.ScriptedStreams.TTL;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import holdfast.Diagnosis;
import holdfast.LockLostException;
import holdfast.LockLostException.Reason;
import holdfast.LockOptions;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DiagnosisTest {
    private final Simulation sim = new Simulation();
    private final ScriptedStreams nodes = new ScriptedStreams(sim);
    private final DefaultClient client = nodes.client("a", "b");
    private final LockOptions.Builder options = LockOptions.builder();
    private final Json operator = new Json().with("by", "ops").with("reason", "stuck\ndeploy");

    private Diagnosis assertLoss(DefaultClient owner, Runnable fault, String cause, String detail) {
        var loss = new CompletableFuture<LockLostException>();
        sim.hold(owner, "x", options).onLost(loss::complete);
        fault.run();
        sim.advance(Simulation.TTL);
        assertThat(sim.result(loss)).hasMessage("Lost \"x\" (token 1): " + detail + ".");
        Diagnosis diagnosis = loss.join().diagnosis().orElseThrow();
        assertThat(diagnosis.cause()).isEqualTo(cause);
        return diagnosis;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void forceReleaseOfALockOrASessionNamesTheOperator(boolean isSession) {
        Json reply = isSession
                ? Json.parse("{status: 404, type: '/problems/session-expired', forceRelease: " + operator + "}")
                : nodes.success("renew").with("notices", List.of(operator));
        String detail = "force-released by \"ops\": \"stuck\\ndeploy\"";
        var diagnosis = assertLoss(client, () -> nodes.nextReply.put("renew", reply), "force-released", detail);
        assertThat(List.of(diagnosis.by(), diagnosis.reason())).containsExactly("ops", "stuck\ndeploy");
    }

    @Test
    void maximumHoldIsNamed() {
        options.maxHold(ofSeconds(4));
        assertLoss(sim.client("a"), () -> {}, "max-hold", "it reached its maximum hold of 4 s");
    }

    @Test
    void missingProgressIsNamed() {
        options.progress(Duration.ofMillis(500));
        assertLoss(client, () -> {}, "no-progress", "its work reported no progress within 0.5 s");
    }

    @Test
    void pauseOutranksMissingProgress() {
        options.progress(Duration.ofMillis(500));
        assertLoss(
                client,
                () -> sim.suspend(16_200),
                "paused",
                "this process was paused or blocked for 16.2 s, and the TTL is 6 s");
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
    void pauseThatStartsDuringATickIsDiagnosed(int reading) {
        var lock = (DefaultLock) sim.hold(client, "x");
        sim.suspendAtReading(reading, 10_000);
        sim.advance(Simulation.TTL);
        assertThat(lock.loss()).hasMessageContaining("was paused or blocked for");
    }

    @Test
    void pauseIsDiagnosedBeforeTheNextTick() {
        var lock = (DefaultLock) sim.hold(client, "x");
        sim.suspend(10_100);
        assertThat(lock.loss()).hasMessageContaining("was paused or blocked for 10 s");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "401|unauthenticated|credentials|the client's credentials were rejected (a: unauthenticated)",
                "403|forbidden|credentials|the client's credentials were rejected (a: forbidden)",
                "404|session-expired|unknown|the cluster ended its session, and the cause is unknown",
                "503|no-leader|no-leader|%s, and a node reported that it had no leader (a: no-leader)",
                "429|overloaded|slow|%s, because responses were late or missing (a: overloaded)"
            })
    void errorOfTheRenewalsDeterminesTheCause(int status, String type, String cause, String detail) {
        String expected = detail.replace("%s", "no renewal succeeded for 13.5 s");
        assertLoss(sim.client("a"), () -> sim.reject(Op.RENEW, status, type), cause, expected);
    }

    /** The stream rejects the next renewal, and responds to no later one. */
    private void rejectOneRenewalOnTheStream() {
        nodes.nextReply.put("renew", ScriptedStreams.problem(401, "unauthenticated"));
        sim.advance(TTL / 3);
        nodes.withheld.add("renew");
    }

    @Test
    void rejectionOnAStreamIsNamedIfItsConfirmationOutlastsTheLease() {
        nodes.isHttpFrozen = true;
        String detail = "the client's credentials were rejected (a: unauthenticated)";
        assertLoss(nodes.client("a"), this::rejectOneRenewalOnTheStream, "credentials", detail);
    }

    @Test
    void rejectionOnAStreamIsNotNamedAfterASuccessfulRenewalOverHttp() {
        String detail = "no renewal succeeded for 5.4 s, because responses were late or missing";
        assertLoss(nodes.client("a"), this::rejectOneRenewalOnTheStream, "slow", detail);
    }

    @Test
    void failedDialsAreNamedByTheirAddressesAndGroupedByTheirError() {
        nodes.route = host -> "node-" + host;
        Runnable stop = () -> {
            nodes.dialError = new ConnectException("refused");
            nodes.dials.get(0).close();
        };
        String detail = "no renewal succeeded for 5.4 s, and no node was reachable (a, b: refused)";
        assertThat(assertLoss(client, stop, "unreachable", detail).failures()).containsOnlyKeys("a", "b");
    }

    @Test
    void networkThatDropsEveryPacketIsUnreachableAndListsTheSilentAddresses() {
        nodes.route = host -> "node-" + host;
        nodes.forwardingTo(sim.network);
        Runnable cut = () -> {
            nodes.frozen.addAll(List.of("node-a", "node-b"));
            sim.freeze("a", "b");
        };
        String detail = "no renewal succeeded for 5.4 s, and no node was reachable (a, b: no response)";
        assertLoss(client, cut, "unreachable", detail);
    }

    @Test
    void silenceOverHttpIsUnreachable() {
        String detail = "no renewal succeeded for 13.5 s, and no node was reachable (a, b: no response)";
        assertLoss(sim.client("a", "b"), () -> sim.freeze("a", "b"), "unreachable", detail);
    }

    @ParameterizedTest
    @CsvSource({
        "a, slow, because responses were late or missing",
        "'', no-leader, 'and a node reported that it had no leader (a, b: no-leader)'"
    })
    void unansweredRenewalIsSlowUnlessTheNodesKnowNoLeader(String leader, String cause, String clause) {
        nodes.leader = leader;
        assertLoss(client, () -> nodes.withheld.add("renew"), cause, "no renewal succeeded for 5.4 s, " + clause);
    }

    @Test
    void lossWithoutAnyObservationHasAnUnknownCause() {
        var lock = (DefaultLock) sim.hold(client, "x");
        lock.session.lease.stop(Reason.EXPIRED);
        assertThat(lock.loss()).hasMessageEndingWith("no renewal succeeded for 0 s, and the cause is unknown.");
    }

    private void loseLocks(int count) {
        IntStream.range(0, count).forEach(i -> sim.hold(client, "x" + i));
        sim.suspend(TTL);
        sim.advance(1_000);
    }

    @Test
    void upTo1000LossesAreReportedAtOnceInBatches() {
        loseLocks(1_001);
        assertThat(nodes.received("report"))
                .map(each -> each.fields().objects("losses"))
                .allMatch(batch -> batch.size() <= 16)
                .flatMap(batch -> batch)
                .allMatch(loss -> loss.string("cause").equals("paused"))
                .hasSize(1_000);
    }

    @Test
    void unansweredReportIsRepeatedOnlyOnAnotherConnectionAndDoesNotDelayTheClose() {
        nodes.withheld.add("report");
        loseLocks(1);
        sim.result(client.holdersAsync("x"));
        sim.result(client.holdersAsync("x"));
        nodes.dials.get(0).close();
        sim.result(client.holdersAsync("x"));
        sim.result(client.stop());
        assertThat(nodes.received("report")).extracting(each -> each.nodeId()).containsExactly("a", "b");
        assertThat(nodes.connectedNodes()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"401, 2", "429, 2", "502, 2", "400, 1"})
    void reportThatMeetsAFaultIsRepeatedOnceAfterTheNextResponse(int status, int reports) {
        nodes.nextReply.put("report", new Json().with("status", status));
        loseLocks(1);
        assertThat(nodes.received("report")).hasSize(1);
        for (int i = 0; i < 2; i++) {
            nodes.nextReply.put("report", new Json().with("status", status));
            sim.result(client.holdersAsync("x"));
        }
        assertThat(nodes.received("report")).hasSize(reports);
    }

    @Test
    void lossDuringAnOutageIsReportedOverHttpAfterTheNextResponse() {
        var owner = sim.client("a");
        sim.hold(owner, "x");
        sim.faults.put("a", sim.responding(null, 503, 0, ""));
        sim.advance(Simulation.TTL);
        sim.faults.clear();
        sim.reports.clear();
        owner.holdersAsync("x");
        sim.advance(Simulation.TTL);
        assertThat(sim.reports).hasSize(1);
    }

    @Test
    void rejectedCredentialsOutrankAMissingLeaderAtTheSameNode() {
        nodes.route = host -> "node-" + host;
        nodes.leader = "";
        nodes.forwardingTo(sim.network);
        String detail = "the client's credentials were rejected (node-a: forbidden)";
        assertLoss(nodes.client("a"), () -> sim.reject(Op.RENEW, 403, "forbidden"), "credentials", detail);
    }

    @Test
    void eachAddressOfANameHasItsOwnFailure() throws UnknownHostException {
        var outage = new Outage(sim);
        for (String ip : List.of("127.0.0.1", "::1")) {
            outage.record(new Node(URI.create("http://a:81"), InetAddress.getAllByName(ip)[0]), new IOException());
        }
        assertThat(outage.faultsAfter(-1)).containsOnlyKeys("127.0.0.1:81", "[0:0:0:0:0:0:0:1]:81");
    }
}
