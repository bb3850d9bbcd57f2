package holdfast;

import java.util.List;
import java.util.Optional;

/** The cluster rejected a request, which had no effect. */
public final class RejectedException extends HoldfastException {
    private static final long serialVersionUID = 1L;

    /** Why a request was rejected. */
    public enum Reason {
        /** The lock is taken, and the acquire does not wait. */
        LOCK_HELD,
        /** The lock was not granted within the wait limit, or could not be because of a deadlock. */
        WAIT_TIMEOUT,
        /** The acquire has no wait limit, and the lock's holders wait for a lock that the caller holds. */
        DEADLOCK,
        /** The lock is in use with a different number of permits. */
        MODE_CONFLICT,
        /** The name or an option is outside the cluster's limits. */
        INVALID_REQUEST,
        /** A node runs a release that this client does not support, or that lacks an option. */
        NODE_TOO_OLD,
        /** A limit of the account or the node was still reached after retries. */
        OVERLOADED,
        /** The access key or identity token is missing, invalid or expired. */
        UNAUTHENTICATED,
        /** The account lacks a permission. */
        FORBIDDEN,
        /** Any other problem. {@link RejectedException#type} identifies it. */
        OTHER
    }

    private final String type;
    private final String field;
    private final String limit;

    @SuppressWarnings("serial") // The client's holders are serializable.
    private final Holder[] holders;

    /** Creates the exception. The field is an empty string unless the request was invalid. */
    public RejectedException(String type, String detail, String field, List<Holder> holders) {
        this(type, detail, field, holders, "");
    }

    /** Creates the exception. The limit is an empty string unless one was reached. */
    public RejectedException(String type, String detail, String field, List<Holder> holders, String limit) {
        super(type + ": " + detail);
        this.type = type;
        this.field = field;
        this.limit = limit;
        this.holders = holders.toArray(Holder[]::new);
    }

    /** Returns why the request was rejected. */
    public Reason reason() {
        for (Reason reason : Reason.values()) {
            if (reason.name().replace('_', '-').equalsIgnoreCase(type)) {
                return reason;
            }
        }
        return Reason.OTHER;
    }

    /** Returns the problem type of the HTTP API, such as {@code lock-held}. */
    public String type() {
        return type;
    }

    /** Returns the invalid field of the HTTP request, such as {@code maxHoldMs}. */
    public Optional<String> field() {
        return field.isEmpty() ? Optional.empty() : Optional.of(field);
    }

    /**
     * Returns the limit that was reached if the reason is {@link Reason#OVERLOADED}, such as {@code load} or {@code
     * account}. Later releases may add values.
     */
    public Optional<String> limit() {
        return limit.isEmpty() ? Optional.empty() : Optional.of(limit);
    }

    /** Returns the current holders if the reason is {@link Reason#LOCK_HELD}. */
    public List<Holder> holders() {
        return List.of(holders);
    }
}
