package holdfast.internal;

import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;

/** A way to verify the certificate of a node. */
sealed interface Trust {
    X509ExtendedTrustManager manager(Node node) throws GeneralSecurityException, IOException;

    SSLParameters parameters(Node node);

    static byte[] sha256(byte[] data) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(data);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JDK has SHA-256", e);
        }
    }

    /**
     * Accepts only the cluster's public key, and therefore needs no check of name, dates or chain.
     *
     * @param hash the first half of the key's SHA-256 hash, in hexadecimal
     */
    record Pin(String hash) implements Trust {
        static Pin of(X509Certificate certificate) {
            return new Pin(
                    HexFormat.of().formatHex(sha256(certificate.getPublicKey().getEncoded()), 0, 16));
        }

        @Override
        public X509ExtendedTrustManager manager(Node node) {
            return new Verifier((chain, authType, engine) -> {
                if (!of(chain[0]).equals(this)) {
                    throw new CertificateException("the server's certificate is not the cluster's");
                }
            });
        }

        @Override
        public SSLParameters parameters(Node node) {
            var parameters = new SSLParameters(null, new String[] {"TLSv1.3"});
            // A node has several certificates during a key rotation. The server name selects one.
            parameters.setServerNames(List.of(new SNIHostName(hash)));
            return parameters;
        }
    }

    /**
     * Accepts a certificate for the URL's host that a CA has signed.
     *
     * @param cas empty for the JVM's trust store
     */
    record Authorities(List<X509Certificate> cas) implements Trust {
        private static final Integer DNS_NAME = 2;

        @Override
        public X509ExtendedTrustManager manager(Node node) throws GeneralSecurityException, IOException {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (X509Certificate ca : cas) {
                store.setCertificateEntry("ca" + store.size(), ca);
            }
            var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            factory.init(cas.isEmpty() ? null : store);
            var standard = (X509ExtendedTrustManager) factory.getTrustManagers()[0];
            return new Verifier((chain, authType, engine) -> {
                standard.checkServerTrusted(chain, authType, engine);
                // The JDK also accepts a certificate for the address that it dialed, but DNS chose that address.
                if (node.address() != null && !isIssuedFor(chain[0], hostOf(node))) {
                    throw new CertificateException("the server's certificate is not for " + hostOf(node));
                }
            });
        }

        @Override
        public SSLParameters parameters(Node node) {
            var parameters = new SSLParameters(null, new String[] {"TLSv1.3", "TLSv1.2"});
            parameters.setEndpointIdentificationAlgorithm("HTTPS"); // A system property can turn off the JDK's default.
            if (node.address() != null) {
                parameters.setServerNames(List.of(new SNIHostName(hostOf(node))));
            }
            return parameters;
        }

        private static String hostOf(Node node) {
            return node.url().getHost().replaceFirst("\\.$", "");
        }

        private static boolean isIssuedFor(X509Certificate certificate, String host) throws CertificateException {
            String wildcard = host.replaceFirst("^[^.]+\\.", "*.");
            Collection<List<?>> names = Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
            return names.stream()
                    .filter(name -> DNS_NAME.equals(name.get(0)))
                    .map(name -> name.get(1).toString())
                    .anyMatch(name -> name.equalsIgnoreCase(host) || name.equalsIgnoreCase(wildcard));
        }
    }

    @FunctionalInterface
    interface Check {
        void run(X509Certificate[] chain, String authType, SSLEngine engine) throws CertificateException;
    }

    /** The JDK adds no checks to an extended trust manager. Its HTTP client calls only one of these methods. */
    final class Verifier extends X509ExtendedTrustManager {
        private final Check check;

        Verifier(Check check) {
            this.check = check;
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine)
                throws CertificateException {
            check.run(chain, type, engine);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) {
            throw new UnsupportedOperationException();
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
