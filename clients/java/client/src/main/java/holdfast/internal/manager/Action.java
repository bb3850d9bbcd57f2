package holdfast.internal.manager;

/** An output of the manager. The specification says how a driver performs each. */
public sealed interface Action {
    record Dial(long id, String address, Kind kind) implements Action {}

    /** An action on one connection or dial. */
    record Command(Type type, long id) implements Action {}

    record Resend(long ageMillis) implements Action {}

    record Renew() implements Action {}

    record Fallback(String address) implements Action {}

    enum Kind {
        STREAM,
        HTTP,
        PROBE
    }

    enum Type {
        SWITCH,
        MOVE,
        PING,
        DRAIN,
        CLOSE
    }
}
