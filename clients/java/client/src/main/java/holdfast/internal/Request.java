package holdfast.internal;

/** An operation and its fields. The fields must not change once it is sent, because a worker thread encodes them. */
record Request(Op op, Json fields) {
    static final Request READY = new Request(Op.READY, new Json());
    static final Request WHO_AM_I = new Request(Op.WHO_AM_I, new Json());

    static Request open(long ttl, String label) {
        return new Request(
                Op.OPEN, new Json().with("ttlMs", ttl).with("label", label).with("notices", true));
    }

    static Request renew(String session, Json fields) {
        return new Request(Op.RENEW, fields.with("session", session));
    }

    static Request end(String session) {
        return new Request(Op.END, new Json().with("session", session));
    }

    static Request holders(String name) {
        return new Request(Op.GET, new Json().with("name", name));
    }

    static Request events(String prefix, String lastId) {
        var fields = new Json().with("words", 2).with("prefix", prefix);
        return new Request(Op.EVENTS, lastId.isEmpty() ? fields : fields.with("lastEventId", lastId));
    }

    /** Rejects a string that UTF-8 cannot represent. Encoding would replace characters, and so name another lock. */
    static String requireUnicode(String what, String text) {
        if (text.codePoints().anyMatch(point -> Character.getType(point) == Character.SURROGATE)) {
            throw new IllegalArgumentException("the " + what + " contains an unpaired surrogate");
        }
        return text;
    }

    boolean isWait() {
        return fields.has("waitMs");
    }
}
