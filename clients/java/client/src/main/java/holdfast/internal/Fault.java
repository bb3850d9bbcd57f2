package holdfast.internal;

import holdfast.internal.manager.Event.Failure;

/** A failure at one node, as a diagnosis states it. */
record Fault(Kind kind, String text) {
    static final Fault NO_LEADER = new Fault(Kind.NO_LEADER, "no-leader");
    static final Fault NO_RESPONSE = new Fault(Kind.UNREACHABLE, "no response");

    enum Kind {
        CREDENTIALS,
        NO_LEADER,
        UNREACHABLE,
        SLOW
    }

    static Fault of(Throwable error, String message) {
        if (HttpTransport.classify(error) == Failure.UNAUTHENTICATED) {
            return new Fault(Kind.CREDENTIALS, "unauthenticated");
        }
        return new Fault(error instanceof Credentials.UnusableException ? Kind.CREDENTIALS : Kind.UNREACHABLE, message);
    }

    static Fault of(Response response) {
        if (!response.isProblem()) {
            return new Fault(Kind.UNREACHABLE, "status " + response.status());
        }
        Kind kind = response.deniesAccess() ? Kind.CREDENTIALS : Kind.SLOW;
        return response.is("no-leader") ? NO_LEADER : new Fault(kind, response.problem());
    }
}
