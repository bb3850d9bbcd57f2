package holdfast.spring;

import holdfast.HoldfastLock;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.integration.support.leader.LockRegistryLeaderInitiator;

/** The locks that each thread holds in one registry. Every method applies to the calling thread. */
final class ThreadHolds {
    private static final System.Logger LOGGER = System.getLogger(HoldfastReentrantLock.class.getName());
    private static final Duration OWNER_CHECK_INTERVAL = Duration.ofMillis(500);
    private static final String INITIATOR = LockRegistryLeaderInitiator.class.getName();

    @SuppressWarnings("ThreadLocalUsage") // Each registry has its own locks, and removes a thread's last entry.
    private final ThreadLocal<@Nullable Map<String, Hold>> holds = new ThreadLocal<>();

    private final boolean releaseOnThreadExit;

    ThreadHolds(boolean releaseOnThreadExit) {
        this.releaseOnThreadExit = releaseOnThreadExit;
    }

    final class Hold {
        final HoldfastLock grant;
        int count = 1;
        /** Whether {@code tryLock} has reported the loss. */
        private boolean isReported;

        private final Thread owner = Thread.currentThread();
        private final Timer ownerCheck = new Timer();
        private volatile boolean isExposed;
        private volatile boolean isRemoved;
        /** Whether a leader initiator has learned of the loss. It never unlocks a lost lock. */
        private volatile boolean isReportedToInitiator;

        private Hold(HoldfastLock grant) {
            this.grant = grant;
        }

        /** The leader initiator never unlocks a lost lock, and expects to acquire it again. */
        boolean isReplaceable() {
            return isReported && count == 1;
        }

        void onLossReported() {
            isReported = true;
            isReportedToInitiator = isReplaceable() && isOwnerInInitiator();
        }

        /** Only the stack shows that an initiator has stopped, because its thread may return to a pool. */
        private boolean isOwnerInInitiator() {
            return Stream.of(owner.getStackTrace())
                    .anyMatch(frame -> frame.getClassName().startsWith(INITIATOR));
        }

        /** Returns the grant for the application, whose other threads may then rely on it. */
        HoldfastLock expose() {
            isExposed = true;
            return grant;
        }

        /** The end of the owner does not prove that the lock is unused: {@code main} may lock for the whole service. */
        private void checkOwner() {
            // This is read first, because the owner may unlock and end between the two reads.
            boolean isAlive = owner.isAlive();
            if (isRemoved) {
                return;
            }
            if (isReportedToInitiator && !isOwnerInInitiator()) {
                grant.releaseAsync();
                return;
            }
            if (isAlive) {
                ownerCheck.set(OWNER_CHECK_INTERVAL, this::checkOwner);
                return;
            }
            String problem = "Thread \"" + owner.getName() + "\" has ended without unlocking " + grant;
            if (!releaseOnThreadExit) {
                LOGGER.log(
                        Level.WARNING,
                        problem + ". The lock stays held until the process exits."
                                + " To release such locks, set holdfast.integration.release-on-thread-exit");
            } else if (isExposed) {
                LOGGER.log(
                        Level.WARNING, problem + ". The lock stays held, because another thread may use its grant()");
            } else {
                LOGGER.log(Level.WARNING, problem + ". Releasing the lock");
                grant.releaseAsync();
            }
        }
    }

    @Nullable
    Hold get(String name) {
        return own().get(name);
    }

    List<HoldfastLock> grants() {
        return own().values().stream().map(hold -> hold.grant).toList();
    }

    void add(HoldfastLock grant) {
        var hold = new Hold(grant);
        Map<String, Hold> own = own();
        own.put(grant.name(), hold);
        holds.set(own);
        hold.checkOwner();
    }

    void remove(Hold hold) {
        hold.isRemoved = true;
        hold.ownerCheck.cancel();
        Map<String, Hold> own = own();
        own.remove(hold.grant.name());
        if (own.isEmpty()) {
            holds.remove();
        }
    }

    private Map<String, Hold> own() {
        Map<String, Hold> own = holds.get();
        return own == null ? new HashMap<>() : own;
    }
}
