package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PoolTest {
    /** Runs in its own JVM, because other tests load the TLS classes. */
    static final class Program {
        public static void main(String[] args) throws Exception {
            new Pool(new Node(URI.create(args[0]), null), new Trust.Authorities(List.of()), new Simulation()).close();
        }
    }

    @ParameterizedTest
    @CsvSource({"http://127.0.0.1, false", "https://127.0.0.1, true"})
    void poolInitializesTlsOnlyForAnHttpsUrl(String url, boolean isInitialized) throws Exception {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        String classPath = System.getProperty("java.class.path");
        Process process = new ProcessBuilder(java, "-verbose:class", "-cp", classPath, Program.class.getName(), url)
                .redirectErrorStream(true)
                .start();
        String loaded = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).isZero();
        assertThat(loaded.contains("sun.security.ssl.CipherSuite ")).isEqualTo(isInitialized);
    }
}
