package holdfast.internal;

import holdfast.Holder;
import holdfast.RejectedException;
import java.io.Serializable;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A response from a node or a proxy.
 *
 * @param sentAt a time before the request was sent; a renewed lease starts then
 * @param events the body, if it consists of server-sent events
 */
record Response(
        Node node,
        long sentAt,
        int status,
        long retryAfter,
        Json body,
        @Nullable EventSource events) {
    /** The limit of an overloaded node. */
    static final String LOAD = "load";

    private static final String PROBLEMS = "/problems/";

    private record ReportedHolder(String label, long token, String value) implements Holder, Serializable {}

    /** Replaces the response of a node that this client does not support. */
    static Response nodeTooOld(Node node, long sentAt) {
        String detail = "The node at " + node.url()
                + " runs a release before 0.9.0, the oldest that this client supports. Upgrade the node.";
        var problem = new Json().with("type", PROBLEMS + "node-too-old").with("detail", detail);
        return new Response(node, sentAt, 409, 0, problem, null);
    }

    static boolean isTransient(int status) {
        return status == 408 || status == 429 || status >= 500;
    }

    /** Returns one result of a batch renewal as a response. Of its errors, only an expired session is final. */
    Response item(Json result) {
        int error = result.string("type").equals(PROBLEMS + "session-expired") ? 404 : 503;
        return new Response(node, sentAt, result.has("type") ? error : status, retryAfter, result, null);
    }

    /** Returns whether a node, and not a proxy, has rejected the request, and a retry would not change that. */
    boolean isFinalRejection() {
        // Only an operator can free the space of run keys.
        return status / 100 == 4 && isProblem() && (status != 429 || limit().equals("run-keys"));
    }

    boolean isProblem() {
        return body.string("type").startsWith(PROBLEMS);
    }

    boolean is(String problem) {
        return isProblem() && body.string("type").equals(PROBLEMS + problem);
    }

    String problem() {
        return body.string("type").replace(PROBLEMS, "");
    }

    /** Returns the limit that an {@code overloaded} problem has reached, or an empty string. */
    String limit() {
        return is("overloaded") ? body.string("limit") : "";
    }

    boolean deniesAccess() {
        return status == 401 || status == 403;
    }

    boolean isRejection() {
        return status >= 400;
    }

    List<Holder> holders() {
        return body.objects("holders").stream()
                .<Holder>map(holder ->
                        new ReportedHolder(holder.string("label"), holder.number("token"), holder.string("value")))
                .toList();
    }

    RejectedException rejection() {
        // The client validates these fields, so only a node that lacks them rejects them.
        if (is("invalid-request") && List.of("runKey", "complete").contains(body.string("field"))) {
            String detail = "The node at " + node.url() + " runs a release without run keys. Upgrade it to 0.10.0.";
            return new RejectedException("node-too-old", detail, "", List.of());
        }
        return rejection(problem(), "");
    }

    /** The advice, if any, follows the node's detail. */
    RejectedException rejection(String type, String advice) {
        var detail = new StringBuilder(body.string("detail"));
        for (Json link : body.objects("circle")) {
            if (link.has("name") && link.has("label")) {
                detail.append(" Lock \"%s\" is taken by \"%s\".".formatted(link.string("name"), link.string("label")));
            }
        }
        return new RejectedException(type, detail + advice, body.string("field"), holders(), limit());
    }

    /** Frees the connection of a response that will not be used. */
    void discard() {
        if (events != null) {
            events.close();
        }
    }
}
