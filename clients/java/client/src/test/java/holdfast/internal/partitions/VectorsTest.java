package holdfast.internal.partitions;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import holdfast.Holder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class VectorsTest {
    private static final Gson GSON = new GsonBuilder().serializeNulls().create();

    private record Case(int count, List<Long> workers, Set<Long> suspended, List<Integer> owners) {}

    private record Member(String label, long token, String value) implements Holder {
        @Override
        public String value() {
            return Objects.requireNonNullElse(value, "");
        }
    }

    private record Step(
            String call,
            String name,
            int count,
            long ttlMillis,
            String event,
            @Nullable Long token,
            List<Member> holders,
            int partition,
            String outcome,
            long now,
            @Nullable JsonElement result,
            @Nullable List<String> warnings) {}

    private static List<String> lines(String file) throws IOException {
        List<String> lines = Files.readAllLines(Path.of("../../partition-vectors", file));
        assertThat(lines).isNotEmpty();
        return lines;
    }

    @Test
    void assignmentsEqualThoseOfTheReference() throws IOException {
        for (String line : lines("assignments.jsonl")) {
            Case expected = GSON.fromJson(line, Case.class);
            assertThat(Assignment.assign(expected.count, expected.workers, expected.suspended))
                    .containsExactly(expected.owners.toArray(Integer[]::new));
        }
    }

    @Test
    void plannerActsLikeTheReference() throws IOException {
        var warnings = new ArrayList<String>();
        Planner planner = null;
        for (String line : lines("planner.jsonl")) {
            Step step = GSON.fromJson(line, Step.class);
            if (step.call.equals("new")) {
                planner = new Planner(step.name, step.count, step.ttlMillis, warnings::add);
                continue;
            }
            assertThat(GSON.toJsonTree(apply(Objects.requireNonNull(planner), step)))
                    .as(line)
                    .isEqualTo(Objects.requireNonNullElse(step.result, JsonNull.INSTANCE));
            assertThat(warnings).as(line).isEqualTo(Objects.requireNonNullElse(step.warnings, List.of()));
            warnings.clear();
        }
    }

    private static @Nullable Object apply(Planner planner, Step step) {
        long token = Objects.requireNonNullElse(step.token, 0L);
        switch (step.call) {
            case "observe" -> planner.observe(step.holders, step.now);
            case "setToken" -> planner.setToken(token);
            case "started" -> planner.started(step.partition, step.now);
            default -> {
                return switch (step.call) {
                    case "needsRead" -> planner.needsRead(step.event, token);
                    case "ended" ->
                        planner.ended(
                                step.partition,
                                Planner.Outcome.valueOf(step.outcome.toUpperCase(Locale.ROOT)),
                                step.now);
                    case "plan" -> planner.plan(step.now);
                    default -> throw new AssertionError("unknown call: " + step.call);
                };
            }
        }
        return null;
    }
}
