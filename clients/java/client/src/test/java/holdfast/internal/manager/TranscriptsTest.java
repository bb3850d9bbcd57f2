package holdfast.internal.manager;

import static holdfast.internal.manager.Constants.NEVER;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import holdfast.internal.manager.Event.Failure;
import holdfast.internal.manager.Event.Load;
import holdfast.internal.manager.Event.NodeState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class TranscriptsTest {
    private static final Gson GSON = new Gson();

    static List<Path> transcripts() throws IOException {
        try (var files = Files.list(Path.of("../../transcripts"))) {
            return files.sorted().toList();
        }
    }

    @ParameterizedTest
    @MethodSource("transcripts")
    void managerActsLikeTheReference(Path file) throws IOException {
        List<String> lines = Files.readAllLines(file);
        var manager = new ConnectionManager(GSON.fromJson(lines.get(0), ConnectionManager.Options.class));
        for (String line : lines.subList(1, lines.size())) {
            JsonArray step = JsonParser.parseString(line).getAsJsonArray();
            var actions =
                    manager.step(step.get(0).getAsLong(), decode(step.get(1).getAsJsonObject()));
            assertThat(actions.stream().map(TranscriptsTest::encode).toList())
                    .as(line)
                    .isEqualTo(strings(step.get(2)));
            assertThat(manager.tickMillis()).as(line).isEqualTo(step.get(3).getAsLong());
        }
    }

    private static List<String> strings(JsonElement array) {
        return List.of(GSON.fromJson(array, String[].class));
    }

    private static Event decode(JsonObject event) {
        long id = event.has("id") ? event.get("id").getAsLong() : 0;
        Map.of("ttlMillis", NEVER, "leaseMillis", NEVER, "deadlineMillis", NEVER, "undrained", List.of())
                .forEach((field, idle) -> event.asMap().putIfAbsent(field, GSON.toJsonTree(idle)));
        return switch (event.get("type").getAsString()) {
            case "addresses" -> new Event.Addresses(strings(event.get("addresses")));
            case "tick" -> GSON.fromJson(event, Load.class);
            case "opened" -> new Event.Opened(id, GSON.fromJson(event, NodeState.class));
            case "node" -> new Event.NodeChanged(id, GSON.fromJson(event, NodeState.class));
            case "closed" ->
                new Event.Closed(
                        id, Failure.valueOf(event.get("failure").getAsString().toUpperCase(Locale.ROOT)));
            case "pong" -> new Event.Pong(id);
            case "failing" -> new Event.Failing(id);
            case "outdated" -> new Event.Outdated(id);
            default -> throw new AssertionError("unknown event: " + event);
        };
    }

    private static String encode(Action action) {
        var words = new StringJoiner(" ");
        if (!(action instanceof Action.Command)) {
            words.add(action.getClass().getSimpleName());
        }
        GSON.toJsonTree(action).getAsJsonObject().asMap().values().forEach(value -> words.add(value.getAsString()));
        return words.toString().toLowerCase(Locale.ROOT);
    }
}
