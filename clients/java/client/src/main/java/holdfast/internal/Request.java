package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A request of the HTTP API.
 *
 * @param body null for a GET
 * @param isSuccess distinguishes a node's 2xx response from, for example, the login page of a proxy
 * @param blocks the length of a long poll: how long the node may wait before it responds
 */
record Request(String path, @Nullable Json body, Predicate<Response> isSuccess, long blocks) {
    static final String OPEN = "/v1/sessions";
    static final String RENEW = "/v1/sessions/renew";
    static final String RENEW_MANY = "/v1/sessions/renew-many";
    static final String END = "/v1/sessions/end";
    static final String ACQUIRE = "/v1/locks/acquire";
    static final String RELEASE = "/v1/locks/release";
    static final String CHECK = "/v1/locks/check";
    static final String LOCK = "/v1/lock";
    static final String EVENTS = "/v1/events";
    static final Request READY =
            new Request("/readyz", null, response -> response.body().has("ready"), 0);
    static final Request WHO_AM_I =
            new Request("/access/whoami", null, response -> response.body().has("may"), 0);

    private static final String LOCK_BY_NAME = LOCK + "?name=";

    /** Returns a request whose successful response has the given field. */
    static Request post(String path, Json body, String field) {
        return new Request(path, body, response -> response.body().has(field), 0);
    }

    /** Takes ownership of the fields, because a worker thread serializes them. */
    static Request renew(String session, Json fields) {
        return post(RENEW, fields.with("session", session), "expiresInMs");
    }

    static Request end(String session) {
        return new Request(END, new Json().with("session", session), response -> response.status() == 204, 0);
    }

    static Request holders(String name) {
        return new Request(
                LOCK_BY_NAME + encode(name), null, response -> response.body().has("holders"), 0);
    }

    static Request events(String prefix, String lastId) {
        String query = "?words=2&prefix=" + encode(prefix) + (lastId.isEmpty() ? "" : "&lastEventId=" + encode(lastId));
        return new Request(EVENTS + query, null, response -> response.events() != null, 0);
    }

    /** Rejects a string that UTF-8 cannot represent. Encoding would replace characters, and so name another lock. */
    static String requireUnicode(String what, String text) {
        if (text.codePoints().anyMatch(point -> Character.getType(point) == Character.SURROGATE)) {
            throw new IllegalArgumentException("the " + what + " contains an unpaired surrogate");
        }
        return text;
    }

    private static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    /** Returns the equivalent operation of the streaming API, or an empty string if there is none. */
    String op() {
        return switch (path) {
            case OPEN -> "open";
            case RENEW, RENEW_MANY -> "renew";
            case END -> "end";
            case ACQUIRE -> "acquire";
            case RELEASE -> "release";
            case CHECK -> "check";
            default -> path.startsWith(LOCK_BY_NAME) ? "get" : "";
        };
    }

    /** Returns the fields of {@link #op}. */
    Json fields() {
        return body != null
                ? body
                : new Json().with("name", URLDecoder.decode(path.substring(LOCK_BY_NAME.length()), UTF_8));
    }

    /** Returns whether a node has accepted or rejected the request. A page from a proxy counts as neither. */
    boolean isAnsweredBy(Response response) {
        int status = response.status();
        if (status / 100 == 2) {
            return isSuccess.test(response);
        }
        if (path.equals(RENEW_MANY) && status < 500 && status != 429) {
            return true; // The caller splits the batch, whether a node or a proxy has rejected it.
        }
        return status / 100 == 4 && status != 429 && response.isProblem();
    }
}
