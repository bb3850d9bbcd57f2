package holdfast.internal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Sends the request sequences of {@code test/scenarios/fakes} to a {@link MemoryServer}. The arguments are the two files. */
final class Replay {
    private Replay() {}

    public static void main(String[] args) throws IOException {
        Json script = Json.parse(Files.readString(Path.of(args[0])));
        var results = script.objects("sequences").stream()
                .map(sequence -> replay(sequence.objects("requests"), script.number("stepMs")))
                .toList();
        Files.writeString(Path.of(args[1]), results.toString());
    }

    private static List<Json> replay(List<Json> requests, long step) {
        var sim = new Simulation();
        var responses = new Json[requests.size()];
        for (int i = 0; i < responses.length; i++) {
            int index = i;
            send(sim.server, requests.get(i))
                    .thenAccept(body -> responses[index] = body.with("step", sim.now() / step));
            sim.advance(step);
        }
        return Arrays.asList(responses);
    }

    private static CompletableFuture<Json> send(MemoryServer server, Json request) {
        Json body = request.object("body");
        if (request.string("path").equals("revoke")) {
            server.revoke(body.string("name"), body.number("withinMs"), "");
            return CompletableFuture.completedFuture(new Json().with("status", 204));
        }
        Op op = Stream.of(Op.values())
                .filter(each -> each.path.equals(request.string("path")))
                .findFirst()
                .orElseThrow();
        return server.send(Simulation.NODE, new Request(op, body))
                .thenApply(response -> response.body().with("status", response.status()));
    }
}
