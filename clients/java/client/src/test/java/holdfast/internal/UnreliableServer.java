package holdfast.internal;

import static holdfast.internal.ScriptedStreams.problem;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** The server of a {@link Simulation}, with one kind of fault in its responses. */
final class UnreliableServer implements Transport {
    /** The delay of a late response. */
    static final long DELAY = 1_500;

    enum Responses {
        PROMPT,
        LATE,
        /** The first attempt of each request takes effect, but its outcome is reported as unknown. */
        RETRIED,
        /** For every second session, the first attempt of each request fails without effect, also within a batch. */
        PARTLY_FAILED
    }

    boolean isPartitioned;
    /** Requests take effect, but their responses wait for this future. */
    CompletableFuture<Boolean> gate = CompletableFuture.completedFuture(true);

    private final Simulation sim;
    private final Responses responses;
    private final List<String> sessions = new ArrayList<>();
    private final Set<String> attempted = new HashSet<>();
    private final Map<String, Set<Long>> confirmed = new HashMap<>();

    UnreliableServer(Simulation sim, Responses responses) {
        this.sim = sim;
        this.responses = responses;
    }

    /** Returns the send times of the session's open and renewals that were reported as successful. */
    Set<Long> confirmedAt(String session) {
        return confirmed.computeIfAbsent(session, id -> new HashSet<>());
    }

    @Override
    public CompletableFuture<Response> send(Node node, Request request) {
        var result = new CompletableFuture<Response>();
        if (!isPartitioned) {
            long delay = responses == Responses.LATE ? DELAY : 0;
            serve(node, request)
                    .thenAccept(response -> sim.schedule(delay, () -> gate.thenRun(() -> result.complete(response))));
        }
        return result;
    }

    private CompletableFuture<Response> serve(Node node, Request request) {
        if (request.op() == Op.RENEW_MANY) {
            var results = request.fields().objects("sessions").stream()
                    .map(item -> Request.renew(item.string("session"), new Json()))
                    .map(renewal -> serve(node, renewal).join().body())
                    .toList();
            return CompletableFuture.completedFuture(response(node, 200, new Json().with("results", results)));
        }
        String session = request.fields().string("session");
        if (responses == Responses.PARTLY_FAILED && sessions.indexOf(session) % 2 == 0 && isFirstAttempt(request)) {
            return CompletableFuture.completedFuture(response(node, 503, problem(503, "no-leader")));
        }
        return sim.server.send(node, request).thenApply(response -> {
            if (responses == Responses.RETRIED && isFirstAttempt(request)) {
                return response(node, 504, problem(504, "outcome-unknown"));
            }
            Json body = response.body();
            if (request.op() == Op.OPEN) {
                sessions.add(body.string("session"));
                confirmedAt(body.string("session")).add(response.sentAt());
            } else if (request.op() == Op.RENEW && !response.isRejection()) {
                confirmedAt(session).add(response.sentAt());
            }
            return response;
        });
    }

    private boolean isFirstAttempt(Request request) {
        String key = request.op() + request.fields().string("session");
        return !attempted.remove(key) && attempted.add(key);
    }

    private Response response(Node node, int status, Json body) {
        return new Response(node, sim.now(), status, 0, body, null);
    }
}
