package holdfast.internal.manager;

/** The constants of the manager, in milliseconds unless they are counts. The specification explains each. */
public final class Constants {
    /** Stands for an unlimited duration. */
    public static final long NEVER = 1_000_000_000_000L;

    static final long BUSY_TICK = 50;
    static final long TICK = 100;
    static final long QUIET_TICK = 500;
    static final long ACTIVITY = 500;
    static final long BUSY = 4_000;
    static final long ACTIVITY_MAX = 10_000;
    static final long BUSY_TIMEOUT = 100;
    static final long TIMEOUT = 500;
    static final long TIMEOUT_MAX = 4_000;
    static final long RENEWAL_MAX = 15_000;
    static final long BULK_RENEWALS = 16;
    static final long TIMEOUT_HALF_LIFE = 10_000;
    public static final long HTTP_WAIT = 5;
    static final long FAILING = 1_000;
    static final long CONFIRM_WAIT = 500;
    static final long PING = 1_000;
    static final long WAIT_PING_MAX = 4_500;
    static final int PING_SPACING = 16;
    static final long SILENT_MAX = 10_000;
    static final long SPARE_IDLE = 20_000;
    static final long IDLE = 60_000;
    public static final long DIAL_MAX = 20_000;
    static final long DIALS_MAX = 8;
    static final long SECOND_DIAL = 250;
    static final long THIRD_DIAL = 4_000;
    static final long LATER_DIAL = 10_000;
    static final long QUICK_DIALS_MAX = 5;
    static final long WAITER_DIALS = 9;
    static final long CONNECT = 100;
    static final long SESSION_CONNECT_MAX = 1_000;
    static final long CONNECT_MAX = 2_000;
    static final long REPLACE = 500;
    static final int EXTRA_DIALS = 5;
    static final long HTTP_REPLACE = 3_000;
    static final long REPEAT = 300_000;
    static final long FOLLOW = 5_000;
    static final long LEADER = 10_000;
    static final long BUSY_LEADER = 100;
    static final long SEARCH = 1_000;
    static final long SEARCH_SPREAD_MAX = 10_000;
    static final long BACKOFF_MAX = 60_000;
    static final long BACKOFF_RESET = 15_000;
    static final long STABLE = 1_000;
    static final long FALLBACK = 2_000;
    static final long HTTP_MAX = 120_000;

    private Constants() {}

    static long clamp(long value, long min, long max) {
        return Math.max(min, Math.min(value, max));
    }
}
