package holdfast;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * How a lock is acquired. Instances are immutable, and the {@link Builder} describes each option.
 *
 * <pre>{@code
 * var options = LockOptions.builder().ttl(Duration.ofSeconds(30)).maxWait(Duration.ofMinutes(1)).build();
 * }</pre>
 */
public final class LockOptions {
    private static final LockOptions DEFAULTS = builder().build();

    private final Builder values;

    private LockOptions(Builder values) {
        this.values = values;
    }

    /** Returns the options of an exclusive lock with the client's TTL. */
    public static LockOptions defaults() {
        return DEFAULTS;
    }

    /** Returns a builder with the default options. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns a builder with these options. */
    public Builder toBuilder() {
        return values.copy();
    }

    /** Returns the TTL, unless the client's applies. */
    public Optional<Duration> ttl() {
        return Optional.ofNullable(values.ttl);
    }

    /** Returns the wait limit. */
    public Optional<Duration> maxWait() {
        return Optional.ofNullable(values.maxWait);
    }

    /** Returns whether the lock is held together with other readers. */
    public boolean isShared() {
        return values.shared;
    }

    /** Returns the size of the semaphore, which is 1 for a plain lock. */
    public int permits() {
        return values.permits;
    }

    /** Returns the number of permits to take. */
    public int take() {
        return values.take;
    }

    /** Returns the string that other clients can read. */
    public String value() {
        return values.value;
    }

    /** Returns the lock delay. */
    public Duration lockDelay() {
        return values.lockDelay;
    }

    /** Returns the minimum hold. */
    public Duration atLeast() {
        return values.atLeast;
    }

    /** Returns the maximum hold. */
    public Optional<Duration> maxHold() {
        return Optional.ofNullable(values.maxHold);
    }

    /** Returns the progress timeout. */
    public Optional<Duration> progress() {
        return Optional.ofNullable(values.progress);
    }

    /** Returns whether the lock is renewed even after a possible loss. */
    public boolean renewsUntilReleased() {
        return values.renewUntilReleased;
    }

    /** Returns whether a block may enter a lock that an enclosing block holds. */
    public boolean isReentrant() {
        return values.reentrant;
    }

    /** Returns the caller's locks, unless those of the calling thread apply. */
    public Optional<List<HoldfastLock>> holding() {
        return Optional.ofNullable(values.holding);
    }

    static Duration requireMillisecond(String option, Duration duration) {
        if (duration.compareTo(Duration.ofMillis(1)) < 0) {
            throw new IllegalArgumentException(option + " must be at least 1 ms, but is " + duration);
        }
        return duration;
    }

    /** Builds {@link LockOptions}. An invalid value is an {@link IllegalArgumentException}. */
    public static final class Builder {
        private @Nullable Duration ttl;
        private @Nullable Duration maxWait;
        private boolean shared;
        private int permits = 1;
        private int take = 1;
        private String value = "";
        private Duration lockDelay = Duration.ZERO;
        private Duration atLeast = Duration.ZERO;
        private @Nullable Duration maxHold;
        private @Nullable Duration progress;
        private boolean renewUntilReleased;
        private boolean reentrant;
        private @Nullable List<HoldfastLock> holding;

        private Builder() {}

        /** Sets how long the lock stays held after its holder crashes. The default is the client's TTL. */
        public Builder ttl(Duration ttl) {
            this.ttl = requireMillisecond("ttl", ttl);
            return this;
        }

        /** Limits the wait. Zero tries the lock once. By default, there is no limit, except with {@link #atLeast}. */
        public Builder maxWait(Duration maxWait) {
            this.maxWait = requireNonNegative("maxWait", maxWait);
            return this;
        }

        /** Holds the lock together with other readers. */
        public Builder shared() {
            this.shared = true;
            return this;
        }

        /** Makes the lock a semaphore of this size. All clients must use the same size. */
        public Builder permits(int permits) {
            this.permits = requirePositive("permits", permits);
            return this;
        }

        /** Sets how many of a semaphore's permits to take. The default is 1. */
        public Builder take(int take) {
            this.take = requirePositive("take", take);
            return this;
        }

        /** Attaches a string that other clients can read, such as the address of a leader. */
        public Builder value(String value) {
            this.value = Objects.requireNonNull(value, "value");
            return this;
        }

        /** Sets how long the lock stays unavailable after its lease has expired. */
        public Builder lockDelay(Duration lockDelay) {
            this.lockDelay = requireNonNegative("lockDelay", lockDelay);
            return this;
        }

        /**
         * Keeps the lock taken for this long after the grant, even if the holder releases it and exits sooner. It limits
         * how often work runs; to run a job once, use {@link HoldfastClient#once}. See also {@link HoldfastLock#reserve}.
         *
         * <p>The default wait is then zero, because a host that waited would repeat the job. Elections and semaphores
         * still wait. A hold above the cluster's maximum TTL is rejected before the lock is requested.
         *
         * <p>It must not exceed {@link #maxHold}.
         */
        public Builder atLeast(Duration atLeast) {
            this.atLeast = requireNonNegative("atLeast", atLeast);
            return this;
        }

        /** Limits how long the lock can be held, regardless of renewals. The lock is lost after 90% of the limit. */
        public Builder maxHold(Duration maxHold) {
            this.maxHold = requireMillisecond("maxHold", maxHold);
            return this;
        }

        /**
         * Renews the lock only while the work calls {@link HoldfastLock#beat} at least this often. If the work hangs,
         * the lock is lost within this interval plus the TTL.
         */
        public Builder progress(Duration progress) {
            this.progress = requireMillisecond("progress", progress);
            return this;
        }

        /**
         * Renews a lock from {@code acquire} like the lock of a block: even after an outage and after {@link
         * HoldfastClient#close}, until the lock is released, the whole maximum hold has passed, or the cluster has ended
         * the grant. The minimum hold applies in these cases too. The option has no effect on a block.
         *
         * <p>The holder is still notified of a possible loss, and {@link HoldfastLock#isHeld} stays false afterward. This
         * option cannot be combined with {@link #progress}.
         */
        public Builder renewUntilReleased() {
            this.renewUntilReleased = true;
            return this;
        }

        /**
         * Lets {@code withLock} and {@code runWithLock} enter a lock that this thread holds in an enclosing {@code
         * withLock}, {@code runWithLock}, {@code withLocks} or {@code lead} of the same client. That block must hold the
         * lock exclusively, or both must be shared. The work then runs at once, with the token, TTL and value of the
         * enclosing block. If that block has lost or released the lock, the call throws {@link LockLostException}. Without such a
         * block, the call is an ordinary acquire.
         *
         * <p>A release through any handle returns, but takes effect only when every other block has ended.
         *
         * <p>Other methods reject this option. It cannot be combined with {@link #permits}, {@link #atLeast}, {@link
         * #progress}, {@link #maxHold}, {@link #lockDelay} or {@link #renewUntilReleased}, which an inner block could not
         * apply.
         */
        public Builder reentrant() {
            this.reentrant = true;
            return this;
        }

        /**
         * Names the locks that the caller holds until this acquire returns, for deadlock detection. For a blocking
         * acquire, the default is the locks that the calling thread has acquired with blocking methods. A lock of
         * another client is ignored with a warning.
         *
         * <p>During a burst, the caller that holds more locks goes first.
         */
        public Builder holding(List<HoldfastLock> holding) {
            this.holding = List.copyOf(holding);
            return this;
        }

        /** Returns the options. */
        public LockOptions build() {
            if (take > permits) {
                throw new IllegalArgumentException("cannot take " + take + " of " + permits + " permits");
            }
            if (shared && permits > 1) {
                throw new IllegalArgumentException("a shared lock cannot be a semaphore");
            }
            if (maxHold != null && maxHold.compareTo(atLeast) < 0) {
                throw new IllegalArgumentException(
                        "maxHold (" + maxHold + ") must not be shorter than atLeast (" + atLeast + ")");
            }
            if (renewUntilReleased && progress != null) {
                throw new IllegalArgumentException("renewUntilReleased cannot be combined with progress");
            }
            rejectIfReentrant("permits", permits > 1);
            rejectIfReentrant("atLeast", !atLeast.isZero());
            rejectIfReentrant("progress", progress != null);
            rejectIfReentrant("maxHold", maxHold != null);
            rejectIfReentrant("lockDelay", !lockDelay.isZero());
            rejectIfReentrant("renewUntilReleased", renewUntilReleased);
            return new LockOptions(copy());
        }

        private void rejectIfReentrant(String option, boolean isSet) {
            if (reentrant && isSet) {
                throw new IllegalArgumentException("reentrant cannot be combined with " + option);
            }
        }

        private Builder copy() {
            var copy = new Builder();
            copy.ttl = ttl;
            copy.maxWait = maxWait;
            copy.shared = shared;
            copy.permits = permits;
            copy.take = take;
            copy.value = value;
            copy.lockDelay = lockDelay;
            copy.atLeast = atLeast;
            copy.maxHold = maxHold;
            copy.progress = progress;
            copy.renewUntilReleased = renewUntilReleased;
            copy.reentrant = reentrant;
            copy.holding = holding;
            return copy;
        }

        private static Duration requireNonNegative(String option, Duration duration) {
            if (duration.isNegative()) {
                throw new IllegalArgumentException(option + " must not be negative, but is " + duration);
            }
            return duration;
        }

        private static int requirePositive(String option, int number) {
            if (number < 1) {
                throw new IllegalArgumentException(option + " must be at least 1, but is " + number);
            }
            return number;
        }
    }
}
