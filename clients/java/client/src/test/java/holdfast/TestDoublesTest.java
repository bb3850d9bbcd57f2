package holdfast;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Modifier;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A test double keeps compiling if its interface keeps the recorded signatures, and gains only default methods. */
class TestDoublesTest {
    @ParameterizedTest
    @CsvSource({
        "holdfast.Diagnosis, 7",
        "holdfast.Holder, 3",
        "holdfast.HoldfastClient, 17",
        "holdfast.HoldfastLock, 13",
        "holdfast.LockEvent, 7",
        "holdfast.Notice, 3",
        "holdfast.Statistics, 9",
        "holdfast.Watch, 3"
    })
    void releasedInterfaceGainsNoAbstractMethod(Class<?> type, int released) {
        assertThat(Stream.of(type.getMethods()).filter(method -> Modifier.isAbstract(method.getModifiers())))
                .hasSize(released);
    }
}
