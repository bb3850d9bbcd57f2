package holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.ResourceBundle;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class WarningsTest {
    @Test
    void warningIsRepeatedOnlyAfterMoreThan1000DistinctWarnings() {
        var logger = new RecordingLogger();
        var warnings = new Warnings(logger);
        IntStream.range(0, 1_000).forEach(i -> warnings.log("warning " + i));
        logger.messages.clear();
        List.of("warning 0", "other", "other", "warning 0").forEach(warnings::log);
        assertThat(logger.messages).containsExactly("other", "warning 0");
    }

    private static final class RecordingLogger implements System.Logger {
        final List<String> messages = new ArrayList<>();

        @Override
        public String getName() {
            return "test";
        }

        @Override
        public boolean isLoggable(Level level) {
            return true;
        }

        @Override
        public void log(Level level, ResourceBundle bundle, String message, Throwable cause) {
            messages.add(message);
        }

        @Override
        public void log(Level level, ResourceBundle bundle, String format, Object... arguments) {
            messages.add(format);
        }
    }
}
