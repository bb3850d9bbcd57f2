package holdfast;

import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.testing.FakeCluster;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class OnceTest {
    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test", ofHours(1));
    private final HoldfastClient rival = cluster.client("rival", ofHours(1));

    enum Stop {
        LOSS,
        NOTICE,
        RELEASE,
        CLOSE,
        INTERRUPT
    }

    private boolean rivalRuns(String key) throws InterruptedException {
        return rival.runOnce("x", key, lock -> {}).ran();
    }

    private Future<OnceResult<Long>> enqueue(String key) throws InterruptedException {
        int before = cluster.waiters("x");
        var call = new FutureTask<>(() -> rival.once("x", key, lock -> lock.token()));
        Thread.startVirtualThread(call);
        while (cluster.waiters("x") == before) {
            Thread.sleep(1);
        }
        return call;
    }

    @Test
    void secondCallSkipsTheWorkAndDescribesTheFirstRun() throws InterruptedException {
        Instant start = Instant.now().minusMillis(1);
        var first = (OnceResult.Ran<Long>) client.once("x", "k", lock -> lock.token());
        var second = (OnceResult.AlreadyDone<Long>) rival.once("x", "k", lock -> lock.token());
        assertThat(second.token()).isEqualTo(first.value());
        assertThat(second.label()).isEqualTo("test");
        assertThat(second.completedAt()).isAfter(start);
        assertThat(List.of(first.ran(), second.ran())).containsExactly(true, false);
        assertThat(rival.statistics().failed()).isZero();
        assertThat(rival.holders("x")).isEmpty();
        assertThat(rival.runOnce("y", "k", lock -> {}).ran()).isTrue();
    }

    @Test
    void completionSkipsTheWaitersWithItsKeyAndKeepsTheOthersInOrder() throws Exception {
        var waiters = new ArrayList<Future<OnceResult<Long>>>();
        client.runOnce("x", "k", lock -> {
            for (String key : List.of("a", "k", "b", "k")) {
                waiters.add(enqueue(key));
            }
        });
        var outcomes = new ArrayList<String>();
        for (var waiter : waiters) {
            outcomes.add(
                    switch (waiter.get()) {
                        case OnceResult.Ran(var token) -> "ran " + token;
                        case OnceResult.AlreadyDone(var token, var _, var _) -> "done by " + token;
                    });
        }
        assertThat(outcomes).containsExactly("ran 2", "done by 1", "ran 3", "done by 1");
    }

    @Test
    void failedWorkCompletesNothingAndTheNextWaiterRunsIt() throws Exception {
        var waiters = new ArrayList<Future<OnceResult<Long>>>();
        assertThatThrownBy(() -> client.runOnce("x", "k", lock -> {
                    waiters.add(enqueue("k"));
                    throw new IOException("disk");
                }))
                .isInstanceOf(IOException.class);
        assertThat(waiters.getFirst().get().ran()).isTrue();
    }

    @ParameterizedTest
    @EnumSource
    void stoppedWorkThatReturnsCompletesNothing(Stop stop) throws InterruptedException {
        assertThatThrownBy(() -> client.runOnce("x", "k", lock -> {
                    switch (stop) {
                        case LOSS -> cluster.expire("x");
                        case NOTICE -> cluster.revoke("x", ofHours(1), "");
                        case RELEASE -> lock.close();
                        case CLOSE -> client.close();
                        case INTERRUPT -> Thread.currentThread().interrupt();
                    }
                }))
                .isInstanceOfSatisfying(CompletionUnconfirmedException.class, e -> {
                    assertThat(List.of(e.name(), e.key(), e.token())).isEqualTo(List.of("x", "k", 1L));
                    assertThat(e.getCause())
                            .isInstanceOf(
                                    stop == Stop.INTERRUPT ? InterruptedException.class : LockLostException.class);
                });
        assertThat(Thread.interrupted()).isEqualTo(stop == Stop.INTERRUPT);
        assertThat(rivalRuns("k")).isTrue();
    }

    @Test
    void workThatFailsAfterALossThrowsTheLoss() {
        assertThatThrownBy(() -> client.runOnce("x", "k", lock -> {
                    cluster.expire("x");
                    lock.check();
                }))
                .isInstanceOf(LockLostException.class);
    }

    @Test
    void unfinishedResultCompletesNothing() throws InterruptedException {
        assertThatIllegalArgumentException().isThrownBy(() -> client.once("x", "k", lock -> new CompletableFuture<>()));
        assertThat(rivalRuns("k")).isTrue();
    }

    @Test
    void completionEndsAReservation() throws InterruptedException {
        client.runOnce("x", "k", lock -> lock.reserve(ofHours(2)));
        assertThat(rival.holders("x")).isEmpty();
        assertThat(rivalRuns("k")).isFalse();
    }

    @Test
    void lockRemembersItsLast256Keys() throws InterruptedException {
        for (int key = 0; key <= 256; key++) {
            assertThat(rivalRuns("" + key)).isTrue();
        }
        assertThat(rivalRuns("1")).isFalse();
        assertThat(rivalRuns("0")).isTrue();
    }

    @Test
    void invalidKeysAndContradictoryOptionsAreRejected() throws InterruptedException {
        assertThat(rivalRuns("\u00e9".repeat(64))).isTrue();
        for (String key : List.of("", "\u00e9".repeat(64) + "a", "\ud800")) {
            assertThatIllegalArgumentException().isThrownBy(() -> rivalRuns(key));
        }
        for (var options : List.of(
                LockOptions.builder().permits(2),
                LockOptions.builder().shared(),
                LockOptions.builder().reentrant(),
                LockOptions.builder().atLeast(ofHours(1)))) {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> client.runOnce("x", "k", options.build(), lock -> {}));
        }
    }
}
