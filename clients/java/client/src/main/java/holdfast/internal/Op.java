package holdfast.internal;

/** The operations of a node, with their names in the streaming API and their routes in the HTTP API. */
enum Op {
    OPEN("open", "POST", "/v1/sessions", "session"),
    RENEW("renew", "POST", "/v1/sessions/renew", "expiresInMs"),
    END("end", "POST", "/v1/sessions/end", ""),
    ACQUIRE("acquire", "POST", "/v1/locks/acquire", "token"),
    RELEASE("release", "POST", "/v1/locks/release", "released"),
    CHECK("check", "POST", "/v1/locks/check", "valid"),
    GET("get", "GET", "/v1/lock", "holders"),
    REPORT("report", "POST", "/v1/losses", ""),
    RENEW_MANY("", "POST", "/v1/sessions/renew-many", "results"),
    EVENTS("", "GET", "/v1/events", ""),
    READY("", "GET", "/readyz", "ready"),
    WHO_AM_I("", "GET", "/access/whoami", "may");

    /** Empty if only HTTP has the operation. */
    final String streamName;

    final String method;
    final String path;
    private final String resultField;

    Op(String streamName, String method, String path, String resultField) {
        this.streamName = streamName;
        this.method = method;
        this.path = path;
        this.resultField = resultField;
    }

    /** Distinguishes a node's success from, for example, the login page of a proxy. */
    boolean isSuccess(Response response) {
        return switch (this) {
            case END, REPORT -> response.status() == 204;
            case EVENTS -> response.events() != null;
            default -> response.status() / 100 == 2 && response.body().has(resultField);
        };
    }
}
