package holdfast.internal.window;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class TranscriptsTest {
    private static final Gson GSON = new Gson();

    static List<Path> transcripts() throws IOException {
        try (var files = Files.list(Path.of("../../window-transcripts"))) {
            return files.sorted().toList();
        }
    }

    @ParameterizedTest
    @MethodSource("transcripts")
    void windowActsLikeTheReference(Path file) throws IOException {
        List<String> lines = Files.readAllLines(file);
        var window = new AcquireWindow<Integer>(
                GSON.fromJson(lines.get(0), JsonObject.class).get("sizeMax").getAsInt());
        for (String line : lines.subList(1, lines.size())) {
            JsonArray step = JsonParser.parseString(line).getAsJsonArray();
            List<?> actions = apply(window, step.get(0).getAsLong(), GSON.fromJson(step.get(1), Event.class));
            var actual =
                    List.of(step.get(0), step.get(1), actions, window.dueAt(), window.size(), window.allowanceMillis());
            assertThat(GSON.toJsonTree(actual)).isEqualTo(step);
        }
    }

    private record Event(
            String type,
            int id,
            long limitMillis,
            long queued,
            int locksHeld,
            boolean isOverloaded,
            boolean isStream,
            boolean isAvailable) {}

    private static List<?> apply(AcquireWindow<Integer> window, long now, Event event) {
        return switch (event.type) {
            case "enter" -> encode(window.enter(now, event.id, event.limitMillis, event.locksHeld));
            case "leave" -> encode(window.leave(event.id, event.isOverloaded));
            case "pong" -> encode(window.pong(now, event.queued));
            case "connected" -> encode(window.connected(event.isStream));
            case "tick" -> encode(window.tick(now, event.isAvailable));
            case "abort" ->
                window.abort().stream()
                        .map(id -> Map.of("type", "abort", "acquire", id))
                        .toList();
            case "sent" -> {
                window.sent(event.id);
                yield List.of();
            }
            case "rejected" -> {
                window.rejected(now);
                yield List.of();
            }
            default -> throw new AssertionError("unknown event: " + event);
        };
    }

    private static List<JsonObject> encode(List<Action<Integer>> actions) {
        return actions.stream()
                .map(action -> {
                    JsonObject fields = GSON.toJsonTree(action).getAsJsonObject();
                    fields.addProperty("type", action.getClass().getSimpleName().toLowerCase(Locale.ROOT));
                    return fields;
                })
                .toList();
    }
}
