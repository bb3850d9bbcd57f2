// A minimal Holdfast lock that needs only Java's standard library (17 or later). Copy it into your project.
//
// For production, use the package in clients/java. It adds bounded waits, semaphores, leader election and more.
import java.io.FileInputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/** `try (var lock = new Holdfast(cluster, "report", 15000))` waits for the lock and renews it. */
public final class Holdfast implements AutoCloseable {
    /** The base URLs of the nodes. `key` and `trusted` are null unless the cluster requires authentication. */
    record Cluster(String[] nodes, String key, SSLSocketFactory trusted) {}

    record Answer(int status, String text) {
        String field(String name) {
            var found = Pattern.compile("\"" + name + "\":\"?((?:[^\"\\\\,}]|\\\\.)*)").matcher(text);
            return found.find() ? found.group(1) : "";
        }
    }

    /** The index of the node to try first. All locks share it, so only one has to wait for a failed node. */
    private static volatile int preferred;

    final long token;
    private final Cluster cluster;
    private final long ttl;
    private volatile String session = "";
    private volatile long lostAt;

    Holdfast(Cluster cluster, String name, long ttlMillis) throws InterruptedException {
        this.cluster = cluster;
        this.ttl = ttlMillis;
        while (true) {
            long sent = now();
            var opened = ask("/v1/sessions", "{\"ttlMs\": " + ttl + ", \"label\": \"java\"}", 2_000, Long.MAX_VALUE);
            if (opened.status != 201) throw new IllegalStateException(opened.text);
            var id = opened.field("session");
            lostAt = sent + ttl * 9 / 10;
            session = id;
            var renewal = new Thread(() -> renew(id));
            renewal.setDaemon(true);
            renewal.start();
            var wanted = "{\"name\": \"" + name + "\", \"session\": \"" + id + "\", "
                + "\"waitMs\": 1000000000000, \"pollMs\": 10000}";
            Answer answer;
            do { // 202: still waiting, and the same request keeps its place
                answer = ask("/v1/locks/acquire", wanted, 15_000, Long.MAX_VALUE);
            } while (answer.status == 202);
            if (answer.status == 200 && !isLost()) {
                token = Long.parseLong(answer.field("token"));
                return;
            }
            session = "";
            // 404: the session expired during the wait
            if (answer.status != 200 && answer.status != 404) throw new IllegalStateException(answer.text);
        }
    }

    /** Call this before each step. It becomes true before the cluster can grant the lock to anyone else. */
    boolean isLost() {
        return now() >= lostAt;
    }

    /** Ends the session, which releases the lock. If no node responds, the lock expires after its TTL. */
    @Override
    public void close() throws InterruptedException {
        var id = session;
        session = "";
        ask("/v1/sessions/end", "{\"session\": \"" + id + "\"}", 1_000, now() + 5_000);
    }

    private void renew(String id) {
        try {
            while (true) {
                Thread.sleep(ttl / 3);
                if (!session.equals(id) || isLost()) return;
                long sent = now();
                var answer = ask("/v1/sessions/renew", "{\"session\": \"" + id + "\"}", ttl / 6, lostAt);
                // A lost lock stays lost.
                if (!session.equals(id) || isLost()) return;
                lostAt = answer.status == 200 ? sent + ttl * 9 / 10 : sent;
            }
        } catch (InterruptedException end) {
            Thread.currentThread().interrupt();
        }
    }

    /** Monotonic milliseconds. This clock stops while the machine is suspended; then only the token protects. */
    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    /** Tries the nodes in turn, with a timeout that grows each round. The status is 0 if none responds in time. */
    private Answer ask(String path, String body, long timeout, long until) throws InterruptedException {
        int first = preferred;
        for (int attempt = 0; now() < until; attempt++) {
            int node = (first + attempt) % cluster.nodes.length;
            int rounds = Math.min(1 + attempt / cluster.nodes.length, 3);
            try {
                var answer = send(cluster.nodes[node] + path, body, (int) timeout * rounds);
                if (answer.status != 429 && answer.status < 500) return answer;
            } catch (IOException error) {
                System.err.println(error);
            }
            preferred = node + 1;
            Thread.sleep(200);
        }
        return new Answer(0, "");
    }

    private Answer send(String url, String body, int timeout) throws IOException {
        var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
        connection.setConnectTimeout(timeout);
        connection.setReadTimeout(timeout);
        connection.setRequestProperty("content-type", "application/json");
        if (connection instanceof HttpsURLConnection encrypted) {
            if (cluster.key != null) connection.setRequestProperty("authorization", "Bearer " + cluster.key);
            if (cluster.trusted != null) {
                encrypted.setSSLSocketFactory(cluster.trusted);
                encrypted.setHostnameVerifier((host, tls) -> true);
            }
        }
        connection.setDoOutput(true);
        connection.getOutputStream().write(body.getBytes("UTF-8"));
        int status = connection.getResponseCode();
        try (var answer = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
            return new Answer(status, answer == null ? "" : new String(answer.readAllBytes(), "UTF-8"));
        }
    }

    /** Trusts the certificate in this file and no other. */
    static SSLSocketFactory trusting(String file) throws IOException, GeneralSecurityException {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (var text = new FileInputStream(file)) {
            for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(text)) {
                store.setCertificateEntry("holdfast" + store.size(), certificate);
            }
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        var context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context.getSocketFactory();
    }

    public static void main(String[] args) throws Exception {
        if (args.length != 3) {
            System.err.println("usage: java Holdfast.java LOCK TTL STEPS, such as: java Holdfast.java report 15 50");
            System.exit(1);
        }
        var environment = System.getenv();
        var local = "http://127.0.0.1:8081,http://127.0.0.1:8082,http://127.0.0.1:8083";
        var nodes = environment.getOrDefault("HOLDFAST_HTTP", local);
        var certificate = environment.get("HOLDFAST_CERTIFICATE");
        var trusted = certificate == null ? null : trusting(certificate);
        var cluster = new Cluster(nodes.split(","), environment.get("HOLDFAST_KEY"), trusted);
        try (var lock = new Holdfast(cluster, args[0], (long) (Double.parseDouble(args[1]) * 1000))) {
            System.out.println("has the lock, with token " + lock.token);
            for (int step = 0; step < Integer.parseInt(args[2]); step++) {
                if (lock.isLost()) {
                    System.err.println("has lost the lock, and stops");
                    System.exit(1);
                }
                Thread.sleep(100); // your work
            }
        }
        System.out.println("is done");
    }
}
