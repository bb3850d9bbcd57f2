package holdfast;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofHours;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import holdfast.LockLostException.Reason;
import holdfast.testing.FakeCluster;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Tests the option {@code reentrant}. An inner call does not wait, so an ordinary acquire of a held lock fails. */
class ReentrancyTest {
    private static final LockOptions OUTER =
            LockOptions.builder().ttl(ofHours(1)).build();
    private static final LockOptions INNER =
            OUTER.toBuilder().reentrant().maxWait(ZERO).build();

    private final FakeCluster cluster = new FakeCluster();
    private final HoldfastClient client = cluster.client("test");
    private final HoldfastClient rival = cluster.client("rival");

    private boolean isTaken() throws InterruptedException {
        return !rival.holders("x").isEmpty();
    }

    private long innerToken(LockOptions options) throws InterruptedException {
        return client.withLock("x", options, HoldfastLock::token);
    }

    private static void sleepForever() throws InterruptedException {
        new CountDownLatch(1).await();
    }

    private static void assertRejected(ThrowingCallable call, RejectedException.Reason reason) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        RejectedException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    }

    private static void assertLost(ThrowingCallable call, Reason reason) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        LockLostException.class, e -> assertThat(e.reason()).isEqualTo(reason));
    }

    @Test
    void innerBlockSharesTheGrantAndDoesNotReleaseIt() throws InterruptedException {
        client.runWithLock("x", INNER, outer -> {
            assertThat(innerToken(INNER)).isEqualTo(outer.token());
            client.runWithLock("x", INNER.toBuilder().shared().build(), reader -> {
                assertThat(innerToken(INNER)).isEqualTo(outer.token());
            });
            assertThatThrownBy(() -> client.runWithLock("x", INNER, inner -> {
                        throw new IOException("disk");
                    }))
                    .isInstanceOf(IOException.class);
            assertThatIllegalArgumentException().isThrownBy(() -> client.withLock("x", INNER, inner -> Stream.of(1)));
            assertThat(rival.check("x", outer.token())).isTrue();
        });
        assertThat(isTaken()).isFalse();
        assertThat(client.statistics().acquired()).isEqualTo(1);
    }

    @Test
    void blocksOfSeveralLocksAndOfALeaderCanBeReentered() throws InterruptedException {
        client.withLocks(
                List.of("x", "a"),
                OUTER,
                locks -> assertThat(innerToken(INNER)).isEqualTo(locks.get(0).token()));
        client.lead("x", OUTER, lock -> assertThat(innerToken(INNER)).isEqualTo(lock.token()));
    }

    @Test
    void lockIsReenteredThroughTheBlockOfAnotherLock() throws InterruptedException {
        client.runWithLock(
                "x",
                OUTER,
                outer -> client.runWithLock(
                        "y", OUTER, other -> assertThat(innerToken(INNER)).isEqualTo(outer.token())));
    }

    @Test
    void sharedLockIsReenteredOnlyAsShared() throws InterruptedException {
        var shared = INNER.toBuilder().shared().build();
        client.runWithLock("x", shared, outer -> {
            assertThat(innerToken(shared)).isEqualTo(outer.token());
            assertRejected(() -> innerToken(INNER), RejectedException.Reason.LOCK_HELD);
        });
    }

    @Test
    void permitIsNeverReentered() throws InterruptedException {
        client.runWithLock(
                "x",
                OUTER.toBuilder().permits(2).build(),
                permit -> assertRejected(() -> innerToken(INNER), RejectedException.Reason.MODE_CONFLICT));
    }

    @Test
    void callIsAnOrdinaryAcquireWithoutTheOptionOrForAnotherNameClientOrThread() throws InterruptedException {
        client.runWithLock("x", OUTER, outer -> {
            var once = OUTER.toBuilder().maxWait(ZERO).build();
            assertRejected(() -> innerToken(once), RejectedException.Reason.LOCK_HELD);
            assertRejected(() -> rival.runWithLock("x", INNER, lock -> {}), RejectedException.Reason.LOCK_HELD);
            CompletableFuture.runAsync(
                            () -> assertRejected(() -> innerToken(INNER), RejectedException.Reason.LOCK_HELD),
                            task -> new Thread(task).start())
                    .join();
            client.runWithLock("y", INNER, other -> assertThat(other.token()).isGreaterThan(outer.token()));
        });
    }

    @Test
    void lockThatWasAcquiredWithoutABlockIsNotReentered() throws InterruptedException {
        client.acquire("x", OUTER);
        assertRejected(() -> innerToken(INNER), RejectedException.Reason.LOCK_HELD);
    }

    @Test
    void releaseThroughTheInnerHandleTakesEffectWhenTheOuterBlockEnds() throws InterruptedException {
        client.runWithLock("x", OUTER.toBuilder().atLeast(ofHours(1)).build(), outer -> {
            client.runWithLock("x", INNER, inner -> {
                inner.releaseNow();
                assertThat(inner.releaseAsync()).isCompleted();
                assertLost(() -> innerToken(INNER), Reason.RELEASED);
            });
            assertThat(rival.check("x", innerToken(INNER))).isTrue();
        });
        assertThat(isTaken()).as("the minimum hold applies").isFalse();
    }

    @Test
    void releaseThroughTheOuterHandleTakesEffectWhenTheLastInnerBlockEnds() throws InterruptedException {
        client.runWithLock("x", OUTER, outer -> {
            client.runWithLock("x", INNER, middle -> {
                client.runWithLock("x", INNER, inner -> outer.close());
                middle.check();
                assertThat(isTaken()).isTrue();
            });
            assertThat(isTaken()).isFalse();
            assertLost(() -> innerToken(INNER), Reason.RELEASED);
        });
    }

    @Test
    void lossInterruptsEveryBlockAndFailsLaterCalls() {
        var hasOuterFinished = new CompletableFuture<Boolean>();
        ThrowingCallable loseInside = () -> client.runWithLock("x", INNER, inner -> {
            cluster.expire("x");
            assertThatThrownBy(ReentrancyTest::sleepForever).isInstanceOf(InterruptedException.class);
        });
        assertLost(
                () -> client.runWithLock("x", OUTER, outer -> {
                    assertLost(loseInside, Reason.SESSION_ENDED);
                    assertLost(() -> innerToken(INNER), Reason.SESSION_ENDED);
                    hasOuterFinished.complete(Thread.currentThread().isInterrupted());
                }),
                Reason.SESSION_ENDED);
        assertThat(hasOuterFinished).isCompletedWithValue(true);
        assertThat(Thread.interrupted()).isFalse();
    }

    @Test
    void interruptedThreadDoesNotEnter() throws InterruptedException {
        client.runWithLock("x", OUTER, outer -> {
            Thread.currentThread().interrupt();
            assertThatThrownBy(() -> innerToken(INNER)).isInstanceOf(InterruptedException.class);
        });
        assertThat(isTaken()).isFalse();
    }

    @Test
    void deadlockNamesTheOptionOnlyIfItWouldHelp() throws InterruptedException {
        client.runWithLock(
                "x",
                OUTER,
                outer -> assertThatThrownBy(() -> innerToken(OUTER))
                        .hasMessageStartingWith("deadlock")
                        .hasMessageContaining("reentrant"));
        client.runWithLock(
                "x",
                OUTER.toBuilder().shared().build(),
                reader -> assertThatThrownBy(() -> innerToken(OUTER))
                        .hasMessageStartingWith("deadlock")
                        .hasMessageNotContaining("reentrant"));
    }

    @Test
    void optionsThatAnInnerBlockCannotApplyAreRejected() {
        assertThat(List.of(
                        INNER.toBuilder().permits(2),
                        INNER.toBuilder().atLeast(ofHours(1)),
                        INNER.toBuilder().progress(ofHours(1)),
                        INNER.toBuilder().maxHold(ofHours(1)),
                        INNER.toBuilder().lockDelay(ofHours(1)),
                        INNER.toBuilder().renewUntilReleased()))
                .allSatisfy(options -> assertThatIllegalArgumentException()
                        .isThrownBy(options::build)
                        .withMessageContaining("reentrant"));
    }

    @Test
    void otherMethodsRejectTheOption() {
        assertThat(List.<ThrowingCallable>of(
                        () -> client.acquire("x", INNER),
                        () -> client.tryAcquire("x", INNER),
                        () -> client.acquireAsync("x", INNER),
                        () -> client.tryAcquireAsync("x", INNER),
                        () -> client.withLockAsync("x", INNER, CompletableFuture::completedFuture),
                        () -> client.withLocks(List.of("x"), INNER, List::size),
                        () -> client.lead("x", INNER, lock -> {})))
                .allSatisfy(call ->
                        assertThatIllegalArgumentException().isThrownBy(call).withMessageContaining("reentrant"));
    }
}
