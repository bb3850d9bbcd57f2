package holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import holdfast.HoldfastClient;
import holdfast.RejectedException;
import holdfast.testing.FakeCluster;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HoldfastHealthIndicatorTest {
    @ParameterizedTest
    @CsvSource({"forbidden, UP, rejection", "unauthenticated, DOWN, error"})
    void statusIsDownForRejectedCredentialsButNotForAMissingPermission(String type, String status, String detail) {
        try (var client = new FakeCluster().client("test")) {
            InvocationHandler rejected =
                    (proxy, method, arguments) -> method.getName().equals("accessFailure")
                            ? Optional.of(new RejectedException(type, "rejected", "", List.of()))
                            : method.invoke(client, arguments);
            var indicator = new HoldfastHealthIndicator((HoldfastClient) Proxy.newProxyInstance(
                    getClass().getClassLoader(), new Class<?>[] {HoldfastClient.class}, rejected));
            var health = indicator.health();
            assertThat(health.getStatus().getCode()).isEqualTo(status);
            assertThat(String.valueOf(health.getDetails().get(detail))).contains(type);
        }
    }
}
