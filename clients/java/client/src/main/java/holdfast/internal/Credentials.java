package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Authenticates the client and the cluster to each other. Error messages never contain the key.
 *
 * @param key an access key, an identity token, or an empty string
 * @param trusts the ways to verify a node before the key is sent to it
 */
record Credentials(String key, boolean isToken, List<Trust> trusts) {
    static final Credentials NONE = new Credentials("", false, List.of());

    private static final int MAX_TOKEN_BYTES = 16_384;
    private static final Pattern JWT = Pattern.compile("([\\w-]+)\\.[\\w-]+\\.[\\w-]+");
    private static final Pattern ACCESS_KEY = Pattern.compile("hfk_[\\w-]{48}");

    private record Key(String text, String origin) {}

    /** Reads the current key, and for a client with {@code https://} nodes, the CA file. */
    static Credentials load(Settings settings, boolean usesTls) throws IOException {
        Key key = readKey(settings);
        boolean isToken = key != null && isIdentityToken(key.text);
        if (key != null && isToken && key.text.length() > MAX_TOKEN_BYTES) {
            throw new IOException(key.origin + " is an identity token of over " + MAX_TOKEN_BYTES + " bytes");
        }
        String caFile = usesTls ? settings.caFileOrDefault() : "";
        List<X509Certificate> cas =
                caFile.isEmpty() || caFile.equals(Settings.DEFAULT_CAS) ? List.of() : readCas(caFile);
        var trusts = new ArrayList<Trust>();
        if (isToken) {
            // A token has no pin, so the cluster's certificates supply it. They are self-signed, and are not CAs.
            cas.stream()
                    .filter(ca -> ca.getBasicConstraints() < 0
                            && ca.getIssuerX500Principal().equals(ca.getSubjectX500Principal()))
                    .forEach(certificate -> trusts.add(Trust.Pin.of(certificate)));
        } else if (key != null) {
            trusts.addAll(pinOf(key));
        }
        // An access key with a pin trusts CAs only if they were configured explicitly.
        if (trusts.isEmpty() || !caFile.isEmpty()) {
            trusts.add(new Trust.Authorities(cas));
        }
        return new Credentials(key == null ? "" : key.text, isToken, List.copyOf(trusts));
    }

    /** A node that cannot be verified may belong to another cluster, whose locks would exclude nobody. */
    boolean requiresTls() {
        return !key.isEmpty();
    }

    private static @Nullable Key readKey(Settings settings) throws IOException {
        Callable<String> function = settings.key();
        if (function != null) {
            try {
                return new Key(Settings.trim(Objects.requireNonNullElse(function.call(), "")), "the configured key");
            } catch (Exception e) {
                throw new IOException("the key function has failed: " + e, e);
            }
        }
        if (settings.keyFile() == null && !settings.variable("HOLDFAST_KEY").isEmpty()) {
            return new Key(settings.variable("HOLDFAST_KEY"), "HOLDFAST_KEY");
        }
        String file = Objects.toString(settings.keyFile(), settings.variable("HOLDFAST_KEY_FILE"));
        if (file.isEmpty()) {
            return null;
        }
        String text = readText("key", file);
        // A deployment may mount the file before the cluster has keys.
        return text.isEmpty() && settings.keyFile() == null ? null : new Key(text, file);
    }

    private static List<X509Certificate> readCas(String file) throws IOException {
        var content = new ByteArrayInputStream(readText("CA", file).getBytes(UTF_8));
        try {
            var certificates = CertificateFactory.getInstance("X.509").generateCertificates(content);
            if (certificates.isEmpty()) {
                throw new CertificateException("the file is empty");
            }
            return certificates.stream().map(X509Certificate.class::cast).toList();
        } catch (CertificateException e) {
            throw new IOException(file + " is not a file of PEM certificates", e);
        }
    }

    private static String readText(String kind, String file) throws IOException {
        String text;
        try (var input = new FileInputStream(file)) {
            text = new String(input.readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new IOException("cannot read the " + kind + " file: " + e.getMessage(), e);
        }
        // The decoder replaces invalid bytes. UTF-16 without a byte order mark decodes, but has zeros.
        if (text.contains("\ufffd") || text.contains("\0")) {
            throw new IOException(file + " is not UTF-8 text: save it as UTF-8");
        }
        return Settings.trim(text);
    }

    /** Returns whether the text has the form of a JWT, whose first segment is a JSON object. */
    private static boolean isIdentityToken(String text) {
        var match = JWT.matcher(text);
        return match.matches()
                && match.group(1).length() % 4 != 1
                && new String(Base64.getUrlDecoder().decode(match.group(1)), UTF_8)
                        .strip()
                        .startsWith("{");
    }

    /** Parses an access key: a secret (16 bytes), a pin (16, all zero if there is none) and a checksum (4). */
    private static List<Trust> pinOf(Key key) throws IOException {
        if (!ACCESS_KEY.matcher(key.text).matches()) {
            throw new IOException(
                    key.origin + " is not an access key (hfk_ and 48 characters) or an identity token (a JWT)");
        }
        byte[] data = Base64.getUrlDecoder().decode(key.text.substring(4));
        if (!Arrays.equals(Trust.sha256(Arrays.copyOf(data, 32)), 0, 4, data, 32, 36)) {
            throw new IOException(key.origin + " has an invalid checksum: copy the access key again");
        }
        String pin = HexFormat.of().formatHex(data, 16, 32);
        return pin.matches("0+") ? List.of() : List.of(new Trust.Pin(pin));
    }

    @Override
    public String toString() {
        return isToken ? "an identity token" : "an access key";
    }

    /** The credentials cannot be read, or a node has stopped accepting them on a stream. */
    static final class UnusableException extends IOException {
        private static final long serialVersionUID = 1;

        UnusableException(String message, @Nullable Throwable cause) {
            super(message, cause);
        }
    }
}
