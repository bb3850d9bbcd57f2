package holdfast.internal;

/**
 * Counts the blocks that have reentered a lock, and defers its release until they have ended. It is thread-safe, and
 * needs no memory.
 *
 * <p>Blocks nest on one thread, so the block that acquired the lock ends last. A release through an inner handle
 * therefore only selects the kind of release, and one through the outer handle waits only for the inner blocks.
 */
final class Reentries {
    private int inner;
    private boolean isOuterReleased;
    private long releaseAt = Session.AFTER_HOLD;

    /** Returns false if the lock was released. */
    synchronized boolean enter() {
        if (isReleased()) {
            return false;
        }
        inner++;
        return true;
    }

    synchronized void exit() {
        inner--;
    }

    /** Records an argument for {@link Session#release}, and returns whether the release is due. */
    synchronized boolean release(boolean isOuter, long time) {
        isOuterReleased |= isOuter;
        if (releaseAt == Session.AFTER_HOLD) {
            releaseAt = time;
        }
        return isReleased();
    }

    /** Returns the first time that a release has specified. */
    synchronized long releaseAt() {
        return releaseAt;
    }

    private boolean isReleased() {
        return isOuterReleased && inner == 0;
    }
}
