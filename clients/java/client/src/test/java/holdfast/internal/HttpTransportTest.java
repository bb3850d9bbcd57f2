package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsExchange;
import com.sun.net.httpserver.HttpsServer;
import holdfast.internal.manager.Event.Failure;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HttpTransportTest {
    private static final String TOKEN = "eyJhbGciOiJFUzI1NiJ9.e30.c2ln";
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
    private static final char[] PASSWORD = "secret".toCharArray();

    @TempDir
    static Path directory;

    private final Map<String, String> environment = new HashMap<>();
    private final List<String> authorizations = new CopyOnWriteArrayList<>();
    private final List<String> identities = new CopyOnWriteArrayList<>();
    private final List<String> serverNames = new CopyOnWriteArrayList<>();
    private final List<Integer> clientPorts = new CopyOnWriteArrayList<>();
    private final List<HttpServer> servers = new ArrayList<>();
    private final Scheduler scheduler = new ThreadScheduler();
    private volatile String rejected = "";
    private volatile int status = 200;

    @BeforeAll
    static void createCertificates() throws IOException, InterruptedException {
        for (var name : Map.of("named", "dns:*.locks.test", "addressed", "ip:" + LOOPBACK.getHostAddress())
                .entrySet()) {
            String options =
                    "-J-XX:TieredStopAtLevel=1 -genkeypair -keyalg EC -storepass secret -alias key -dname CN=test"
                            + " -keystore " + name.getKey() + " -ext san=" + name.getValue();
            var command = new ArrayList<>(List.of(
                    Path.of(System.getProperty("java.home"), "bin", "keytool").toString()));
            command.addAll(List.of(options.split(" ")));
            assertThat(new ProcessBuilder(command)
                            .directory(directory.toFile())
                            .start()
                            .waitFor())
                    .isZero();
        }
    }

    @AfterEach
    void stopServers() {
        servers.forEach(server -> server.stop(0));
        scheduler.retire(); // A thread that starts late would otherwise look like a leak of the next test.
    }

    private static KeyStore store(String name) throws Exception {
        return KeyStore.getInstance(directory.resolve(name).toFile(), PASSWORD);
    }

    private static X509Certificate certificate(String name) throws Exception {
        return (X509Certificate) store(name).getCertificate("key");
    }

    private static String pemFile(String name) throws Exception {
        String base64 = Base64.getMimeEncoder().encodeToString(certificate(name).getEncoded());
        String pem = "-----BEGIN CERTIFICATE-----\n" + base64 + "\n-----END CERTIFICATE-----\n";
        return Files.writeString(directory.resolve(name + ".pem"), pem).toString();
    }

    private static String accessKey(int secret, String pin) {
        byte[] data = HexFormat.of().parseHex("%032x".formatted(secret) + pin + "00000000");
        System.arraycopy(Trust.sha256(Arrays.copyOf(data, 32)), 0, data, 32, 4);
        return "hfk_" + Base64.getUrlEncoder().encodeToString(data);
    }

    private static String pin(String name) throws Exception {
        return Trust.Pin.of(certificate(name)).hash();
    }

    private int serve(HttpServer server) {
        server.createContext("/", exchange -> {
            String authorization = String.valueOf(exchange.getRequestHeaders().getFirst("Authorization"));
            authorizations.add(authorization);
            identities.add(String.valueOf(exchange.getRequestHeaders().getFirst("Holdfast-Client")));
            clientPorts.add(exchange.getRemoteAddress().getPort());
            if (exchange instanceof HttpsExchange secure) {
                ((ExtendedSSLSession) secure.getSSLSession())
                        .getRequestedServerNames()
                        .forEach(name -> serverNames.add(((SNIHostName) name).getAsciiName()));
            }
            exchange.getResponseHeaders().add("Retry-After", "2");
            exchange.sendResponseHeaders(authorization.equals("Bearer " + rejected) ? 401 : status, 0);
            exchange.getResponseBody().write("{\"name\": \"é\"}".getBytes(UTF_8));
            exchange.close();
        });
        server.start();
        servers.add(server);
        return server.getAddress().getPort();
    }

    private Node plain() throws IOException {
        return new Node(
                URI.create("http://localhost:" + serve(HttpServer.create(new InetSocketAddress(LOOPBACK, 0), 0))),
                null);
    }

    /** Returns one address of a name, which is not resolved. */
    private Node secure(String certificate, String host) throws Exception {
        var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(store(certificate), PASSWORD);
        var tls = SSLContext.getInstance("TLS");
        tls.init(keys.getKeyManagers(), null, null);
        var server = HttpsServer.create(new InetSocketAddress(LOOPBACK, 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls));
        return new Node(
                URI.create("https://" + host + ":" + serve(server)), host.equals("localhost") ? null : LOOPBACK);
    }

    private Settings settings(String url, @Nullable Callable<String> key) {
        return new Settings(List.of(url), ofSeconds(15), null, key, null, null, null, null, null, environment::get);
    }

    private HttpTransport transport(Node node) {
        return new HttpTransport(settings(node.url().toString(), null), scheduler);
    }

    private Response send(Node node) {
        return transport(node).send(node, Request.READY).join();
    }

    @Test
    void responsesArriveWhileTheCommonPoolIsStarved() throws Exception {
        Node node = plain();
        var gate = new Semaphore(0);
        int threads = ForkJoinPool.getCommonPoolParallelism();
        var blocked = new CountDownLatch(threads);
        for (int i = 0; i < threads; i++) {
            ForkJoinPool.commonPool().execute(() -> {
                blocked.countDown();
                gate.acquireUninterruptibly();
            });
        }
        try {
            blocked.await();
            Response response = transport(node).send(node, Request.READY).get();
            assertThat(response.body().string("name")).isEqualTo("é");
            assertThat(response.retryAfter()).isEqualTo(2_000);
        } finally {
            gate.release(threads);
        }
    }

    @Test
    void requestAfterSilenceUsesANewConnection() throws IOException {
        Node node = plain();
        var transport = transport(node);
        transport.send(node, Request.READY).join();
        transport.discardConnections(node, scheduler.now());
        transport.send(node, Request.READY).join();
        assertThat(clientPorts).hasSize(2).doesNotHaveDuplicates();
    }

    @Test
    void closedPoolFinishesItsRequestAndThenClosesItsConnection() throws Exception {
        try (var server = new ServerSocket(0, 1, LOOPBACK)) {
            var node = new Node(URI.create("http://localhost:" + server.getLocalPort()), null);
            var pool = new Pools(node, scheduler).enter(Pools.NO_TLS, this);
            var response = pool.send(HttpRequest.newBuilder(node.url()).build(), BodyHandlers.discarding());
            try (var socket = server.accept()) {
                socket.setSoTimeout(20_000); // Shorter than the idle timeout of any JDK.
                var input = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
                assertThat(input.lines().takeWhile(line -> !line.isEmpty()).toList())
                        .first()
                        .asString()
                        .startsWith("GET");
                pool.close();
                socket.getOutputStream().write("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".getBytes(UTF_8));
                assertThat(response.join().statusCode()).isEqualTo(200);
                pool.leave(this);
                assertThat(input.read()).isEqualTo(-1);
                assertThat(pool.enter(this)).isFalse();
            }
        }
    }

    private static List<Thread> threadsSince(Set<Thread> before, String pattern) {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> !before.contains(thread) && thread.getName().matches(pattern))
                .toList();
    }

    @Test
    void poolWhoseThreadHasDiedIsReplaced() throws Exception {
        Node node = plain();
        var transport = transport(node);
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        transport.send(node, Request.READY).get();
        Thread selector = threadsSince(before, ".*-SelectorManager").get(0);
        selector.interrupt();
        selector.join();
        assertThat(transport.send(node, Request.READY).get().status()).isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {"http", "https"})
    void closeDuringARequestOrHandshakeLeavesNoSocketAndNoThread(String scheme) throws Exception {
        Set<Thread> before = Thread.getAllStackTraces().keySet();
        try (var server = new ServerSocket(0, 50, LOOPBACK)) {
            var client = DefaultClient.create(settings(scheme + "://localhost:" + server.getLocalPort(), null));
            client.acquireAsync("x");
            try (var socket = server.accept()) {
                List<Thread> threads = threadsSince(before, "holdfast-.*|.*-SelectorManager");
                client.close();
                socket.getInputStream().readAllBytes();
                for (Thread thread : threads) {
                    thread.join(9_000); // Shorter than the connect timeout.
                }
                assertThat(threads).isNotEmpty().noneMatch(Thread::isAlive);
            }
        }
    }

    @Test
    void accessKeyReachesOnlyThePinnedServerAndNamesItsPin() throws Exception {
        environment.put("HOLDFAST_KEY", accessKey(1, pin("named")));
        Node impostor = secure("addressed", "localhost");
        assertThatThrownBy(() -> send(impostor)).hasMessageContaining("not the cluster's");
        assertThat(authorizations).isEmpty();
        send(secure("named", "localhost"));
        assertThat(authorizations).containsExactly("Bearer " + environment.get("HOLDFAST_KEY"));
        assertThat(serverNames).containsExactly(pin("named"));
    }

    @Test
    void addressOfANameNeedsACertificateForThatName() throws Exception {
        environment.put("HOLDFAST_KEY", accessKey(1, "ab".repeat(16)));
        environment.put("HOLDFAST_CA_FILE", pemFile("addressed"));
        Node addressed = secure("addressed", "eu.locks.test");
        assertThatThrownBy(() -> send(addressed)).hasMessageContaining("not for eu.locks.test");
        environment.put("HOLDFAST_CA_FILE", pemFile("named"));
        Node byName = secure("named", "localhost");
        assertThatThrownBy(() -> send(byName)).hasCauseInstanceOf(SSLException.class);
        Node other = secure("named", "other.test");
        assertThatThrownBy(() -> send(other)).hasCauseInstanceOf(SSLException.class);
        assertThat(authorizations).isEmpty();
        send(secure("named", "eu.locks.test"));
        assertThat(serverNames).containsExactly("eu.locks.test");
    }

    @Test
    void rejectedKeyIsReadAgainAndTheRequestIsResentOnce() throws Exception {
        Node node = secure("named", "localhost");
        rejected = accessKey(1, pin("named"));
        Path file = Files.writeString(directory.resolve("key"), "\ufeff" + rejected + "\r\n");
        environment.put("HOLDFAST_KEY_FILE", file.toString());
        var transport = transport(node);
        assertThat(transport.send(node, Request.READY).join().status()).isEqualTo(401);
        Files.writeString(file, "hfk_half");
        assertThatThrownBy(transport.send(node, Request.READY)::join)
                .hasMessageContaining("cannot reload")
                .hasMessageNotContaining("hfk_half");
        Files.writeString(file, accessKey(2, pin("named")));
        assertThat(transport.send(node, Request.READY).join().status()).isEqualTo(200);
    }

    @Test
    void blockedKeyFunctionDoesNotBlockRequests() throws Exception {
        Node node = secure("named", "localhost");
        environment.put("HOLDFAST_CA_FILE", pemFile("named"));
        var calls = new Semaphore(1);
        Callable<String> key = () -> {
            calls.acquire();
            return TOKEN;
        };
        var transport = new HttpTransport(settings(node.url().toString(), key), scheduler);
        assertThat(transport.send(node, Request.READY).get().status()).isEqualTo(200);
        calls.release(10);
    }

    @Test
    void configuredKeyRejectsAPlaintextNode() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> settings("http://a", () -> TOKEN).urls())
                .withMessageContaining("only over TLS");
    }

    @Test
    void mistypedKeyIsRejectedWithoutBeingShown() {
        String key = accessKey(1, "ab".repeat(16)).replaceFirst("AA", "AB");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> new HttpTransport(settings("https://a", () -> key), scheduler))
                .withMessage("the configured key has an invalid checksum: copy the access key again");
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1:8081", "ftp://a", "http://", "http://a:99999", "http://a?b", "http://u:p@a"})
    void invalidUrlIsRejected(String url) {
        assertThatIllegalArgumentException()
                .isThrownBy(settings(url, null)::urls)
                .withMessageContaining("node URL");
    }

    @Test
    void longPollDoesNotTakeTheIdleConnectionOfOtherRequests() throws IOException {
        Node node = plain();
        var transport = transport(node);
        transport.send(node, Request.READY).join();
        transport
                .send(node, new Request(Op.ACQUIRE, new Json().with("waitMs", 1_000)))
                .join();
        assertThat(clientPorts).hasSize(2).doesNotHaveDuplicates();
    }

    private static Throwable dialFailure(HttpTransport transport, Node node) throws Exception {
        var closed = new CompletableFuture<Throwable>();
        Objects.requireNonNull(transport.dialer()).dial(node, message -> {}, closed::complete);
        return closed.get();
    }

    @ParameterizedTest
    @CsvSource({"200, REFUSED", "401, REFUSED", "404, REFUSED", "408, FAILED", "429, FAILED", "502, FAILED"})
    void onlyADefiniteResponseToTheHandshakeIsARefusal(int response, Failure failure) throws Exception {
        Node node = plain();
        status = response;
        assertThat(HttpTransport.classify(dialFailure(transport(node), node))).isEqualTo(failure);
        assertThat(authorizations).containsExactly("null");
    }

    @Test
    void handshakeVerifiesThePinAndReloadsARejectedKey() throws Exception {
        Node node = secure("named", "localhost");
        rejected = accessKey(1, pin("named"));
        environment.put("HOLDFAST_KEY", rejected);
        var transport = transport(node);
        assertThat(dialFailure(transport, secure("addressed", "localhost"))).hasMessageContaining("not the cluster's");
        environment.put("HOLDFAST_KEY", accessKey(2, pin("named")));
        assertThat(dialFailure(transport, node)).hasMessage("status 200");
        assertThat(authorizations).containsExactly("Bearer " + rejected, "Bearer " + accessKey(2, pin("named")));
    }

    /** Completes a WebSocket handshake, and returns its request line. */
    private static String acceptUpgrade(Socket socket) throws Exception {
        var input = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
        List<String> head = input.lines().takeWhile(line -> !line.isEmpty()).toList();
        String key = String.join(" ", head).replaceFirst(".*Sec-WebSocket-Key: (\\S+).*", "$1");
        byte[] accept = MessageDigest.getInstance("SHA-1")
                .digest((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").getBytes(UTF_8));
        var output = socket.getOutputStream();
        output.write("HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n".getBytes(UTF_8));
        output.write(
                ("Sec-WebSocket-Accept: " + Base64.getEncoder().encodeToString(accept) + "\r\n\r\n").getBytes(UTF_8));
        return head.get(0);
    }

    @Test
    void oversizedMessageClosesTheWebSocket() throws Exception {
        try (var server = new ServerSocket(0, 1, LOOPBACK)) {
            var node = new Node(URI.create("http://localhost:" + server.getLocalPort()), null);
            var closed = new CompletableFuture<Throwable>();
            Objects.requireNonNull(transport(node).dialer()).dial(node, message -> {}, closed::complete);
            try (var socket = server.accept()) {
                acceptUpgrade(socket);
                int length = HttpTransport.MAX_RESPONSE_BYTES + 1;
                var frames = ByteBuffer.allocate(10 + length + 2);
                frames.put((byte) 0x01).put((byte) 127).putLong(length).put(10 + length, (byte) 0x80);
                socket.getOutputStream().write(frames.array());
                assertThat(closed.get()).hasMessage("the response is too large");
            }
        }
    }

    @Test
    void webSocketKeepsThePathPrefixJoinsFragmentsAndClosesWithoutThePeer() throws Exception {
        try (var server = new ServerSocket(0, 1, LOOPBACK)) {
            var node = new Node(URI.create("http://localhost:" + server.getLocalPort() + "/locks"), null);
            var message = new CompletableFuture<List<Json>>();
            var webSocket = Objects.requireNonNull(transport(node).dialer())
                    .dial(node, message::complete, message::completeExceptionally);
            try (var socket = server.accept()) {
                assertThat(acceptUpgrade(socket)).isEqualTo("GET /locks/v1/stream HTTP/1.1");
                var output = socket.getOutputStream();
                output.write(new byte[] {0x01, 2, '[', '{', (byte) 0x80, 2, '}', ']'});
                assertThat(message.get()).hasToString("[{}]");
                webSocket.close();
                socket.setSoTimeout(20_000);
                assertThat(socket.getInputStream().readAllBytes()).hasSizeLessThanOrEqualTo(8); // The close frame.
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"'', true, 0", "1, true, 0", "False, false, 0", "0, false, 0", "never, true, 1"})
    void environmentCanDisableStreaming(String value, boolean isEnabled, int warnings) {
        environment.put("HOLDFAST_STREAMING", value);
        var sim = new Simulation();
        assertThat(new HttpTransport(settings("http://a", null), sim).dialer() != null)
                .isEqualTo(isEnabled);
        assertThat(sim.warnings).hasSize(warnings);
    }

    @ParameterizedTest
    @CsvSource({"'', , true, 0", "False, , false, 0", "never, , true, 1", "0, true, true, 0", "1, false, false, 0"})
    void optionOrElseEnvironmentCanDisableTheSpare(String value, Boolean option, boolean isEnabled, int warnings) {
        environment.put("HOLDFAST_SPARE", value);
        var sim = new Simulation();
        var settings = new Settings(
                List.of("http://a"), ofSeconds(1), null, null, null, null, null, option, null, environment::get);
        assertThat(new HttpTransport(settings, sim).keepsSpare()).isEqualTo(isEnabled);
        assertThat(sim.warnings).hasSize(warnings);
    }

    @ParameterizedTest
    @CsvSource({"'', , false, 0", "True, , true, 0", "yes, , false, 1", "0, true, true, 0", "1, false, false, 0"})
    void optionOrElseEnvironmentCanOrderTheNodes(String value, Boolean option, boolean isEnabled, int warnings) {
        environment.put("HOLDFAST_NODES_ORDERED", value);
        var sim = new Simulation();
        var settings = new Settings(
                List.of("http://a"), ofSeconds(1), null, null, null, null, null, null, option, environment::get);
        assertThat(new HttpTransport(settings, sim).isOrdered()).isEqualTo(isEnabled);
        assertThat(sim.warnings).hasSize(warnings);
    }

    @Test
    void nodesDefaultToTheEnvironment() {
        environment.put("HOLDFAST_HTTP", "http://a:1/, https://[::1]:2/locks");
        assertThat(new Settings(List.of(), ofSeconds(1), null, null, null, null, null, null, null, environment::get)
                        .urls())
                .containsExactly(URI.create("http://a:1"), URI.create("https://[::1]:2/locks"));
    }

    @Test
    void oversizedResponseFailsTheRequest() throws IOException {
        Node node = plain();
        servers.get(0).createContext(Op.END.path, exchange -> {
            exchange.sendResponseHeaders(200, 0);
            try (var body = exchange.getResponseBody()) {
                for (int mebibytes = 0; mebibytes <= HttpTransport.MAX_RESPONSE_BYTES >> 20; mebibytes++) {
                    body.write(new byte[1 << 20]);
                }
            }
        });
        assertThatThrownBy(transport(node).send(node, Request.end("s"))::join).hasMessageContaining("too large");
    }

    @Test
    void identityTokenIsRejectedOnlyAbove16384Bytes() throws IOException {
        String token = TOKEN + "a".repeat(16_384 - TOKEN.length());
        assertThat(Credentials.load(settings("https://a", () -> token), true).key())
                .isEqualTo(token);
        assertThatThrownBy(() -> Credentials.load(settings("https://a", () -> token + "a"), true))
                .hasMessage("the configured key is an identity token of over 16384 bytes");
    }

    @Test
    void longDefaultLabelIsTruncatedAndKeepsThePid() {
        environment.put("HOSTNAME", "h".repeat(200));
        assertThat(settings("http://a", null).labelOrDefault())
                .matches(".{100} pid " + ProcessHandle.current().pid());
    }

    @Test
    void keyAndCaFilesAreReadWithAByteOrderMarkAndCrlf() throws Exception {
        for (String mark : List.of("", "\ufeff")) {
            for (String newline : List.of("\n", "\r\n")) {
                String bundle = mark
                        + Files.readString(Path.of(pemFile("named")))
                        + mark
                        + Files.readString(Path.of(pemFile("addressed")));
                var files = Map.of("HOLDFAST_CA_FILE", bundle, "HOLDFAST_KEY_FILE", mark + TOKEN + "\n");
                for (var file : files.entrySet()) {
                    Path path = directory.resolve(file.getKey());
                    Files.writeString(path, file.getValue().replaceAll("\\R", newline));
                    environment.put(file.getKey(), path.toString());
                }
                var credentials = Credentials.load(settings("https://a", null), true);
                assertThat(credentials.key()).isEqualTo(TOKEN);
                assertThat(credentials.trusts())
                        .contains(new Trust.Authorities(List.of(certificate("named"), certificate("addressed"))));
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"HOLDFAST_KEY_FILE, UTF-16", "HOLDFAST_KEY_FILE, UTF-16LE", "HOLDFAST_CA_FILE, UTF-16"})
    void fileInAnotherEncodingIsRejectedWithTheRemedy(String variable, String encoding) throws IOException {
        Path file = Files.writeString(directory.resolve("encoded"), TOKEN, Charset.forName(encoding));
        environment.put(variable, file.toString());
        assertThatThrownBy(() -> Credentials.load(settings("https://a", null), true))
                .hasMessage(file + " is not UTF-8 text: save it as UTF-8");
    }

    @Test
    void variablesAreReadWithAByteOrderMarkAndCrlf() throws IOException {
        environment.put("HOLDFAST_KEY", "\ufeff" + TOKEN + "\r\n");
        environment.put("HOLDFAST_HTTP", "\ufeffhttps://a\r\n");
        var settings =
                new Settings(List.of(), ofSeconds(1), null, null, null, null, null, null, null, environment::get);
        assertThat(Credentials.load(settings, true).key()).isEqualTo(TOKEN);
        assertThat(settings.urls()).containsExactly(URI.create("https://a"));
    }

    @ParameterizedTest
    @CsvSource({"HOLDFAST_KEY, false", "HOLDFAST_KEY_FILE, false", "HOLDFAST_KEY, true", "HOLDFAST_KEY_FILE, true"})
    void keyOrTokenFromTheEnvironmentRejectsAnyPlaintextNode(String variable, boolean isToken) throws IOException {
        String key = isToken ? TOKEN : accessKey(1, "ab".repeat(16));
        Path file = Files.writeString(directory.resolve("pinning"), key);
        environment.put(variable, variable.endsWith("FILE") ? file.toString() : key);
        for (var urls : List.of(List.of("http://a"), List.of("https://a", "http://b"))) {
            var settings = new Settings(urls, ofSeconds(1), null, null, null, null, null, null, null, environment::get);
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> new HttpTransport(settings, scheduler))
                    .withMessageContaining("must start with https://");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void emptyKeyFileAllowsAPlaintextNodeUntilItGetsAKeyOrToken(boolean isToken) throws IOException {
        Path file = Files.writeString(directory.resolve("mounted"), "\n");
        environment.put("HOLDFAST_KEY", "");
        environment.put("HOLDFAST_KEY_FILE", file.toString());
        Node node = plain();
        var transport = transport(node);
        assertThat(transport.send(node, Request.READY).join().status()).isEqualTo(200);
        Files.writeString(file, isToken ? TOKEN : accessKey(1, "ab".repeat(16)));
        transport.credentials.reload();
        assertThatThrownBy(transport.send(node, Request.READY)::join).hasMessageContaining("must start with https://");
        assertThat(authorizations).containsExactly("null");
    }

    @ParameterizedTest
    @CsvSource({"5, true", "6, false", "7, false", ", false"})
    void nodeIsRejectedOnlyIfItStatesAnUnsupportedVersion(@Nullable String api, boolean isRejected) throws IOException {
        Node node = plain();
        servers.get(0).createContext(Op.END.path, exchange -> {
            if (api != null) {
                exchange.getResponseHeaders().add("Holdfast-Api", api);
            }
            exchange.sendResponseHeaders(204, -1);
            exchange.close();
        });
        Response response = transport(node).send(node, Request.end("s")).join();
        assertThat(response.isFinalRejection() && response.is("node-too-old")).isEqualTo(isRejected);
        assertThat(response.body().string("detail").contains("before 0.9.0")).isEqualTo(isRejected);
    }

    @Test
    void serverThatCannotBeVerifiedOrHasStoppedIsUnreachable() throws Exception {
        Node stopped = plain();
        Node unverified = secure("named", "localhost");
        servers.remove(0).stop(0);
        for (Node node : List.of(stopped, unverified)) {
            assertThat(HttpTransport.classify(dialFailure(transport(node), node)))
                    .isEqualTo(Failure.UNREACHABLE);
            assertThatThrownBy(() -> send(node)).matches(error -> HttpTransport.classify(error) == Failure.UNREACHABLE);
        }
    }

    @Test
    void requestsAndHandshakesCarryTheSameIdentityWithTheVersionOfThePom() throws Exception {
        Node node = plain();
        var transport = transport(node);
        transport.send(node, Request.READY).join();
        assertThat(dialFailure(transport, node)).hasMessage("status 200");
        String version = Files.readString(Path.of("pom.xml")).replaceFirst("(?s).*?<version>(.*?)<.*", "$1");
        assertThat(identities).hasSize(2).containsOnly(identities.get(0));
        assertThat(identities.get(0))
                .matches("id=[0-9a-f]{16}&library=holdfast-java&version=" + version + "&label=.+%40.+");
    }
}
