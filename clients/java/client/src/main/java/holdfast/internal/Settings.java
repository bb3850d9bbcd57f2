package holdfast.internal;

import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The values of a client's builder, and the environment that supplies the defaults. */
public record Settings(
        List<String> nodes,
        Duration ttl,
        @Nullable String label,
        @Nullable Callable<String> key,
        @Nullable Path keyFile,
        @Nullable String caFile,
        @Nullable Boolean streaming,
        @Nullable Boolean spare,
        @Nullable Boolean nodesOrdered,
        Function<String, @Nullable String> environment) {
    /** The value of {@link #caFile} that selects the JVM's trust store. */
    public static final String DEFAULT_CAS = "default";

    static final String REQUIRES_TLS =
            "keys and identity tokens are sent only over TLS: node URLs must start with https://";

    /** Removes surrounding white space, and byte order marks, of which concatenated files have several. */
    static String trim(String text) {
        return text.replace("\ufeff", "").strip();
    }

    /** Returns an empty string if the variable is not set. */
    String variable(String name) {
        return trim(Objects.requireNonNullElse(environment.apply(name), ""));
    }

    /** Returns an empty string if no CA is configured. */
    String caFileOrDefault() {
        return caFile != null ? caFile : variable("HOLDFAST_CA_FILE");
    }

    boolean streamingOrDefault(Scheduler log) {
        return streaming != null ? streaming : isOn("HOLDFAST_STREAMING", true, log);
    }

    boolean spareOrDefault(Scheduler log) {
        return spare != null ? spare : isOn("HOLDFAST_SPARE", true, log);
    }

    boolean nodesOrderedOrDefault(Scheduler log) {
        return nodesOrdered != null ? nodesOrdered : isOn("HOLDFAST_NODES_ORDERED", false, log);
    }

    private boolean isOn(String name, boolean byDefault, Scheduler log) {
        String value = variable(name).toLowerCase(Locale.ROOT);
        if (List.of("true", "1", "false", "0").contains(value)) {
            return value.equals("true") || value.equals("1");
        }
        if (!value.isEmpty()) {
            log.warn("ignoring " + name + "=" + value + ": the value must be true or false");
        }
        return byDefault;
    }

    List<URI> urls() {
        List<String> texts = !nodes.isEmpty()
                ? nodes
                : Pattern.compile("[,\\s]+")
                        .splitAsStream(variable("HOLDFAST_HTTP"))
                        .filter(text -> !text.isEmpty())
                        .toList();
        if (texts.isEmpty()) {
            throw new IllegalArgumentException("no nodes: pass their URLs, or set HOLDFAST_HTTP");
        }
        return texts.stream().map(this::parse).toList();
    }

    private URI parse(String text) {
        if (text.contains("@")) {
            throw new IllegalArgumentException("a node URL must not contain a user name or password");
        }
        String problem = "\"" + text + "\" is not a node URL such as http://127.0.0.1:8081";
        URI url;
        try {
            url = new URI(text.replaceFirst("/+$", ""));
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException(problem, e);
        }
        boolean isPlain = "http".equals(url.getScheme());
        if (!(isPlain || "https".equals(url.getScheme())) || url.getQuery() != null || url.getFragment() != null) {
            throw new IllegalArgumentException(problem);
        }
        if (url.getHost() == null || url.getPort() > 65_535) {
            throw new IllegalArgumentException(problem + (text.contains("_") ? ": Java rejects _ in a host name" : ""));
        }
        if (isPlain && (key != null || keyFile != null)) {
            throw new IllegalArgumentException(REQUIRES_TLS);
        }
        return url;
    }

    String labelOrDefault() {
        if (label != null) {
            return label;
        }
        // A label has at most 128 bytes.
        String prefix = (System.getProperty("user.name") + "@" + hostName()).replaceAll("[^ -~]", "?");
        return prefix.substring(0, Math.min(prefix.length(), 100)) + " pid "
                + ProcessHandle.current().pid();
    }

    private String hostName() {
        try {
            // Containers set the variable, and the lookup can be slow.
            return variable("HOSTNAME").isEmpty() ? InetAddress.getLocalHost().getHostName() : variable("HOSTNAME");
        } catch (UnknownHostException e) {
            return "unknown";
        }
    }
}
