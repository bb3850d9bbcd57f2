package holdfast.internal;

import holdfast.RejectedException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The rejections of credentials and permissions that no later response has disproved. Any thread may read them. */
final class AccessFailures {
    static final long MAX_AGE = 300_000;

    private static final int MAX_FAILURES = 64;

    /** Newest first. */
    private volatile List<Failure> failures = List.of();

    private record Failure(String action, Response response) {}

    /** Applies a node's definite response. */
    void record(Request request, Response response) {
        boolean isRead = request.op().method.equals("GET") || request.op() == Op.CHECK;
        boolean isFailure = response.is("unauthenticated") || (response.is("forbidden") && !isRead);
        if (request.op() == Op.READY || (!isFailure && failures.isEmpty())) {
            return;
        }
        String action = request.op() + " " + request.fields().string("name");
        var earlier = failures.stream().filter(old -> !old.action.equals(action) && old.response.is("forbidden"));
        failures = (isFailure ? Stream.concat(Stream.of(new Failure(action, response)), earlier) : earlier)
                .filter(failure -> response.sentAt() - failure.response.sentAt() < MAX_AGE)
                .limit(MAX_FAILURES)
                .toList();
    }

    Optional<RejectedException> latest(long now) {
        return failures.stream()
                .map(Failure::response)
                .filter(response -> now - response.sentAt() < MAX_AGE)
                .findFirst()
                .map(Response::rejection);
    }
}
