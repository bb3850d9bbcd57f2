package holdfast;

import com.google.gson.JsonPrimitive;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A lock is no longer held. */
public final class LockLostException extends HoldfastException {
    private static final long serialVersionUID = 1L;

    /** Why a lock is no longer held. */
    public enum Reason {
        /** The lease could not be renewed in time. */
        EXPIRED,
        /** The cluster ended the session, or rejected the credentials. */
        SESSION_ENDED,
        /** An operator or another client revoked the lock. */
        FREED,
        /** The maximum hold was reached. */
        MAX_HOLD,
        /** The work did not call {@link HoldfastLock#beat} in time. */
        NO_PROGRESS,
        /** The client was closed, has stopped leading, or is giving up a partition. */
        CLOSED,
        /** The holder released the lock. */
        RELEASED
    }

    private final String name;
    private final long token;
    private final Reason reason;
    private final @Nullable Diagnosis diagnosis;

    /** Creates the exception. */
    public LockLostException(String name, long token, Reason reason) {
        this(name, token, reason, null);
    }

    /** Creates the exception, with a message that states the diagnosis if there is one. */
    public LockLostException(String name, long token, Reason reason, @Nullable Diagnosis diagnosis) {
        super(
                diagnosis != null
                        ? "Lost " + new JsonPrimitive(name) + " (token " + token + "): " + diagnosis.detail() + "."
                        : "lock \"" + name + "\" (token " + token + ") is no longer held: "
                                + reason.name().toLowerCase(Locale.ROOT).replace('_', '-'));
        this.name = name;
        this.token = token;
        this.reason = reason;
        this.diagnosis = diagnosis;
    }

    /** Returns the name of the lock. */
    public String name() {
        return name;
    }

    /** Returns the fencing token of the grant that has ended. */
    public long token() {
        return token;
    }

    /** Returns why the lock is no longer held. */
    public Reason reason() {
        return reason;
    }

    /** Returns what the client observed before the loss. It is empty after a release, or if the client was closed. */
    public Optional<Diagnosis> diagnosis() {
        return Optional.ofNullable(diagnosis);
    }
}
