package io.millrace.broker.listener.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.listener.net.ClientConnectionRegistry;
import io.millrace.broker.listener.net.ClientListener;
import io.millrace.broker.listener.net.ClientTls;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.http1.Http1Call;
import io.millrace.broker.listener.net.http1.Http1Protocol;
import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.broker.listener.net.http1.Http1Text;
import io.millrace.common.dispatch.TaskLoops;
import io.millrace.common.memory.MemoryPool;
import io.millrace.common.net.ClientText;
import io.millrace.common.net.EventLoops;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.HostPort;
import io.millrace.node.config.SettingsLoader;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.security.tls.TlsFixture;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import io.netty.channel.EventLoopGroup;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.SocketFactory;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the checks and limits of the HTTP port over real sockets, with a route that accepts everything. */
@Tag("slow")
class ManagementServerTest {
    private static final BrokerSettings SETTINGS = SettingsLoader.load(
            Optional.empty(),
            Map.of(),
            Map.of(
                    "millrace.http.advertised-host", "broker-1.example",
                    "millrace.http.allowed-hosts", "Proxy.example",
                    "millrace.cluster.seeds", "seed.example:9192"));
    private static final EventLoopGroup LOOPS = new TaskLoops("test-loop", 2);
    private static final Duration LONG = Duration.ofMinutes(1);
    private static final Duration SHORT = Duration.ofMillis(300);
    private static final int PORT = bind(100, LONG, LONG);

    @AfterAll
    static void stop() {
        EventLoops.shutDown(LOOPS);
    }

    private static int bind(int connectionsMax, Duration idleTimeout, Duration bodyTimeout) {
        return bind(connectionsMax, idleTimeout, bodyTimeout, Optional.empty());
    }

    private static int bind(int connectionsMax, Duration idleTimeout, Duration bodyTimeout, Optional<BrokerTls> tls) {
        return bind(
                newServer(budget(8 << 20), ManagementServerTest::accept, ManagementServerTest::accept),
                ClientConnectionRegistry.ofHttpPort(
                        idleTimeout, connectionsMax, 1 << 30, new ReceiveMemoryPool(3 << 19)),
                bodyTimeout,
                tls);
    }

    private static CompletionStage<Http1Response> accept(Http1Call call) {
        return CompletableFuture.completedFuture(
                Http1Response.ok("text/plain", call.request().rawPath()));
    }

    private static RequestBudget budget(long bytes) {
        return new RequestBudget(new MemoryPool("in_flight_bytes", bytes));
    }

    private static ClientConnectionRegistry connections(int connectionsMax, long receiveBytes) {
        return ClientConnectionRegistry.ofHttpPort(LONG, connectionsMax, 1 << 30, new ReceiveMemoryPool(receiveBytes));
    }

    private static ManagementServer newServer(
            RequestBudget requests, ManagementServer.Route api, ManagementServer.Route sqs) {
        return newServer(requests, api, sqs, ForkJoinPool.commonPool());
    }

    private static ManagementServer newServer(
            RequestBudget requests, ManagementServer.Route api, ManagementServer.Route sqs, Executor dispatcher) {
        return new ManagementServer(
                api,
                sqs,
                new HostFilter(SETTINGS),
                Authenticator.DISABLED,
                new BrowserSessions("test", () -> 0),
                requests,
                dispatcher);
    }

    private static int bind(
            ManagementServer server,
            ClientConnectionRegistry connections,
            Duration bodyTimeout,
            Optional<BrokerTls> tls) {
        int port = Ports.reserveOne();
        new ClientListener(
                        LOOPS,
                        connections,
                        tls.map(source -> ClientTls.create(source::newServerEngine, Http1Protocol.TLS_REQUIRED)))
                .bind(new HostPort("127.0.0.1", port), new Http1Protocol(server, bodyTimeout))
                .toCompletableFuture()
                .join();
        return port;
    }

    private static Socket send(int port, String text) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout(30_000);
        socket.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
        return socket;
    }

    private static int status(Socket socket) throws IOException {
        return Integer.parseInt(
                new String(socket.getInputStream().readNBytes(12), StandardCharsets.UTF_8).substring(9));
    }

    private static int status(int port, String request) throws IOException {
        try (Socket socket = send(port, request)) {
            return status(socket);
        }
    }

    private static String get(String path, String host) {
        return "GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n";
    }

    private static String post(int declaredBytes, int sentBytes) {
        return "POST /x HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + declaredBytes + "\r\n\r\n"
                + "x".repeat(sentBytes);
    }

    @ParameterizedTest
    @CsvSource({
        "127.0.0.1:9192,200",
        "10.1.2.3,200",
        "[::1]:9192,200",
        "LOCALHOST:1,200",
        "broker-1.example.,200",
        "proxy.example,200",
        "seed.example:9192,200",
        "evil.example,403",
        "localhost.evil.example,403",
        "127.0.0.1.evil.example,403",
        "evil.proxy.example,403"
    })
    void hostMustBeAnAddressOrAKnownName(String host, int expected) throws IOException {
        for (String path : List.of("/metrics", "/cluster/members", "/bootstrap/v1/status", "/ready/../metrics")) {
            assertThat(status(PORT, get(path, host))).as(path).isEqualTo(expected);
        }
        assertThat(status(PORT, get("/ready", host))).isEqualTo(200);
    }

    @ParameterizedTest
    @CsvSource({
        "http://localhost:9192,200",
        "https://proxy.example,200",
        "http://localhost:3000,403",
        "http://10.1.2.3:9192,403",
        "http://evil.example,403",
        "null,403",
        "::,403"
    })
    void originMustBeThisPortOrAnAllowedHost(String origin, int expected) throws IOException {
        assertThat(status(PORT, get("/metrics", "localhost:9192\r\nOrigin: " + origin)))
                .isEqualTo(expected);
    }

    private static String longPoll(String host) {
        return "POST /any HTTP/1.1\r\nHost: " + host
                + "\r\nX-Amz-Target: AmazonSQS.ReceiveMessage\r\nContent-Length: 2\r\n\r\n{}";
    }

    /** Returns a server whose SQS calls never end. It collects their signals of a disconnect. */
    private static ManagementServer withWaitingPolls(RequestBudget requests, List<BooleanSupplier> polls) {
        return newServer(requests, ManagementServerTest::accept, call -> {
            polls.add(() -> !call.connection().isOpen());
            return new CompletableFuture<>();
        });
    }

    @Test
    void sqsClientMayUseAnyHostButAWebPageMayNot() throws IOException {
        assertThat(status(PORT, longPoll("balancer.example"))).isEqualTo(200);
        assertThat(status(PORT, longPoll("evil.example\r\nOrigin: http://evil.example")))
                .isEqualTo(403);
        assertThat(status(PORT, longPoll("localhost\r\nExpect: 100-continue").replace("{}", "")))
                .isEqualTo(100);
    }

    /** A page that has rebound its name to the broker sends no Origin with a GET request. */
    @Test
    void sqsGetRequestNeedsAKnownHost() throws IOException {
        assertThat(status(PORT, get("/?Action=ListQueues", "localhost"))).isEqualTo(200);
        assertThat(status(PORT, get("/?Action=ListQueues", "evil.example"))).isEqualTo(403);
    }

    /** The client has timed out and sends the message again. */
    @Test
    void queuedSqsGetRequestDoesNotRunAfterItsClientHasGone() throws IOException {
        List<Runnable> queued = new CopyOnWriteArrayList<>();
        List<Http1Call> calls = new CopyOnWriteArrayList<>();
        ManagementServer.Route route = call -> {
            calls.add(call);
            return accept(call);
        };
        var server = newServer(budget(1 << 20), route, route, queued::add);
        int port = bind(server, connections(100, 1 << 20), LONG, Optional.empty());
        try (Socket client = send(port, get("/ready", "localhost") + get("/?Action=SendMessage", "localhost"))) {
            Await.until("the request is queued", () -> !queued.isEmpty());
            Http1Call probe = calls.getFirst();
            client.shutdownOutput();
            Await.until("the input has ended", () -> !probe.connection().isOpen());

            queued.getFirst().run();

            assertThat(calls).containsExactly(probe);
        }
    }

    @Test
    void longPollOfTheQueryProtocolCountsAsWaiting() throws IOException {
        RequestBudget requests = budget(64 << 20);
        List<BooleanSupplier> polls = new CopyOnWriteArrayList<>();
        int port = bind(withWaitingPolls(requests, polls), connections(100, 1 << 20), LONG, Optional.empty());
        String poll = "POST / HTTP/1.1\r\nHost: balancer.example\r\nContent-Type: application/x-www-form-urlencoded"
                + "\r\nContent-Length: 25\r\n\r\na=b&Action=ReceiveMessage";
        try (Socket _ = send(port, poll)) {
            Await.until("the poll waits", () -> !polls.isEmpty());

            assertThat(requests.smallUsage().used()).isZero();
            assertThat(requests.waitingUsage().used()).isPositive();
        }
    }

    @Test
    void longPollsLeaveConnectionsAndMemoryForOtherRequests() throws IOException {
        RequestBudget requests = budget(64 << 20);
        List<BooleanSupplier> polls = new CopyOnWriteArrayList<>();
        int port = bind(withWaitingPolls(requests, polls), connections(400, 1 << 20), LONG, Optional.empty());
        List<Socket> clients = new ArrayList<>();
        try {
            for (int batch = 1; batch <= 8; batch++) { // Each batch fits into the backlog of the port.
                while (clients.size() < 50 * batch) {
                    clients.add(send(port, longPoll("localhost")));
                }
                Await.until("the polls wait", () -> polls.size() == clients.size());
            }
            assertThat(polls).noneMatch(BooleanSupplier::getAsBoolean);
            assertThat(requests.smallUsage().used()).isZero();
            assertThat(requests.waitingUsage().used()).isPositive();

            for (String path : List.of("/ready", "/metrics", "/console/app.js")) {
                assertThat(status(port, get(path, "localhost"))).as(path).isEqualTo(200);
            }
            Await.until("the oldest poll is replaced", () -> polls.stream().anyMatch(BooleanSupplier::getAsBoolean));
        } finally {
            for (Socket client : clients) {
                client.close();
            }
        }
    }

    /** Netcat closes its output at the end of its input. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void clientThatHasClosedItsOutputGetsItsResponse(boolean secure, @TempDir Path directory) throws IOException {
        try (BrokerTls tls = new TlsFixture(directory).open()) {
            CompletableFuture<Http1Call> call = new CompletableFuture<>();
            CompletableFuture<Http1Response> response = new CompletableFuture<>();
            ManagementServer.Route api = started -> {
                call.complete(started);
                return response;
            };
            var server = newServer(budget(1 << 20), api, api);
            int port = bind(server, connections(100, 1 << 20), LONG, secure ? Optional.of(tls) : Optional.empty());
            SocketFactory sockets = secure ? tls.peerSocketFactory() : SocketFactory.getDefault();
            try (Socket client = sockets.createSocket(InetAddress.getLoopbackAddress(), port)) {
                client.setSoTimeout(30_000);
                client.getOutputStream().write(get("/metrics", "localhost").getBytes(StandardCharsets.UTF_8));
                Await.until("the request runs", call::isDone);
                client.shutdownOutput();
                Await.until(
                        "the input has ended", () -> !call.join().connection().isOpen());

                response.complete(Http1Response.ok("text/plain", "done"));

                assertThat(new String(client.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                        .startsWith("HTTP/1.1 200")
                        .endsWith("done");
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void longPollSeesThatItsClientHasDisconnected(boolean secure, @TempDir Path directory) throws IOException {
        try (BrokerTls tls = new TlsFixture(directory).open()) {
            List<BooleanSupplier> polls = new CopyOnWriteArrayList<>();
            var server = withWaitingPolls(budget(1 << 20), polls);
            int port = bind(server, connections(100, 1 << 20), LONG, secure ? Optional.of(tls) : Optional.empty());
            SocketFactory sockets = secure ? tls.peerSocketFactory() : SocketFactory.getDefault();
            try (Socket client = sockets.createSocket(InetAddress.getLoopbackAddress(), port)) {
                client.getOutputStream().write(longPoll("localhost").getBytes(StandardCharsets.UTF_8));
                Await.until("the poll waits", () -> !polls.isEmpty());
                assertThat(polls.get(0).getAsBoolean()).isFalse();
            }
            Await.until("the poll sees the disconnect", () -> polls.get(0).getAsBoolean());
        }
    }

    @Test
    void bodyIsLimitedInSizeAndTime() throws IOException {
        assertThat(status(PORT, post(1 << 20, 1 << 20))).isEqualTo(200);
        assertThat(status(PORT, post(2 << 20, (1 << 20) + 1))).isEqualTo(413);
        assertThat(status(bind(100, LONG, SHORT), post(10, 5))).isEqualTo(408);
    }

    @Test
    void fullQueueRejectsLargeRequestsButNotProbes() throws IOException {
        RequestBudget requests = budget(1 << 20);
        int port = bind(
                newServer(requests, ManagementServerTest::accept, ManagementServerTest::accept),
                connections(100, 1 << 20),
                LONG,
                Optional.empty());
        assertThat(status(port, post(10, 10))).isEqualTo(200);
        assertThat(requests.usage().used()).isZero();

        requests.open("others").takeOver((1 << 20) / 5 * 6); // the pool with its overdraft
        assertThat(status(port, post(10_000, 10_000))).isEqualTo(429);
        assertThat(status(port, post(10, 10))).as("a small request").isEqualTo(200);
        assertThat(status(port, get("/ready", "localhost"))).isEqualTo(200);
    }

    @Test
    void unreadResponseIsChargedUntilItsConnectionEnds() throws IOException {
        ClientConnectionRegistry connections = connections(100, 64 << 20);
        ReceiveMemoryPool pool = connections.receiveMemory();
        var response = CompletableFuture.completedFuture(Http1Response.of(200, "text/plain", new byte[32 << 20]));
        int port = bind(
                newServer(budget(1 << 20), call -> response, ManagementServerTest::accept),
                connections,
                LONG,
                Optional.empty());

        try (Socket client = send(port, get("/large", "localhost"))) {
            assertThat(client.getInputStream().read()).isEqualTo('H');
            assertThat(pool.bytes()).isBetween(32L << 20, 33L << 20);
        }
        Await.until("the response is released", () -> pool.bytes() == 0);
    }

    @Test
    void stalledBodyIsEvictedWhenMemoryIsFull() throws Exception {
        int port = bind(100, LONG, LONG);
        try (Socket first = send(port, post(1 << 20, 1_000_000));
                Socket second = send(port, post(1 << 20, 1_000_000))) {
            CompletableFuture<Integer> evicted = new CompletableFuture<>();
            for (Socket socket : List.of(first, second)) {
                new Thread(() -> {
                            try {
                                evicted.complete(status(socket));
                            } catch (SocketException e) {
                                evicted.complete(
                                        429); // The reset for the unread rest of the body overtook the response.
                            } catch (IOException e) {
                                evicted.completeExceptionally(e);
                            }
                        })
                        .start();
            }

            assertThat(evicted.get()).isEqualTo(429);
            assertThat(status(port, post(100_000, 100_000))).isEqualTo(200);
        }
    }

    @Test
    void connectionWithoutACompleteRequestIsClosed() throws IOException {
        int port = bind(100, SHORT, LONG);
        try (Socket idle = send(port, "");
                Socket slow = send(port, "GET /metrics HTTP/1.1\r\nHo")) {
            assertThat(whenClosed(idle)).succeedsWithin(LONG);
            assertThat(whenClosed(slow)).succeedsWithin(LONG);
        }
    }

    @Test
    void stalledTlsHandshakeIsClosedByTheDeadlineAndByTheConnectionLimit(@TempDir Path directory) throws IOException {
        String partialRecord = "\26\3\3\0\100\1";
        try (BrokerTls tls = new TlsFixture(directory).open()) {
            try (Socket stalled = send(bind(100, SHORT, LONG, Optional.of(tls)), partialRecord)) {
                assertThat(whenClosed(stalled)).succeedsWithin(LONG);
            }
            int port = bind(1, LONG, LONG, Optional.of(tls));
            try (Socket first = send(port, partialRecord);
                    Socket second = send(port, partialRecord)) {
                // The server may see the two connections in either order.
                assertThat(CompletableFuture.anyOf(whenClosed(first), whenClosed(second)))
                        .succeedsWithin(LONG);
            }
        }
    }

    @Test
    void clientThatIgnoresTheEndOfItsTlsConnectionIsEvicted(@TempDir Path directory) throws IOException {
        try (BrokerTls tls = new TlsFixture(directory).open()) {
            ClientConnectionRegistry connections = connections(1, 1 << 20);
            int port = bind(
                    newServer(budget(1 << 20), ManagementServerTest::accept, ManagementServerTest::accept),
                    connections,
                    Duration.ofHours(1),
                    Optional.of(tls));
            try (Socket tcp = send(port, "")) {
                SSLSocket client = (SSLSocket) tls.peerSocketFactory().createSocket(tcp, "localhost", port, false);
                client.getOutputStream()
                        .write(get("/alive", "localhost\r\nConnection: close").getBytes(StandardCharsets.UTF_8));
                // Reads up to the server's close_notify, and does not respond to it.
                assertThat(client.getInputStream().readAllBytes()).asString().startsWith("HTTP/1.1 200");

                send(port, "").close();

                Await.until("both connections are closed", () -> connections.connectionCount("http") == 0);
                assertThat(connections.closeCount(CloseCause.DISPLACED)).isOne();
            }
        }
    }

    private static CompletableFuture<Void> whenClosed(Socket socket) {
        CompletableFuture<Void> closed = new CompletableFuture<>();
        new Thread(() -> {
                    try {
                        socket.getInputStream().transferTo(OutputStream.nullOutputStream());
                        closed.complete(null);
                    } catch (SocketException reset) {
                        closed.complete(null);
                    } catch (IOException e) {
                        closed.completeExceptionally(e);
                    }
                })
                .start();
        return closed;
    }

    @Test
    void newConnectionReplacesTheLeastRecentlyUsedOne() throws IOException {
        int port = bind(1, LONG, LONG);
        try (Socket old = send(port, get("/alive", "localhost"))) {
            assertThat(status(old)).isEqualTo(200);

            assertThat(status(port, get("/alive", "localhost"))).isEqualTo(200);

            assertThat(whenClosed(old)).succeedsWithin(LONG);
        }
    }

    @Test
    void consoleAndItsLibrariesAreServedButNoOtherResources() {
        ConsoleFiles files = new ConsoleFiles();
        Predicate<String> isServed = path -> Optional.of(Http1Text.request("GET " + path))
                .filter(ConsoleFiles::matches)
                .flatMap(files::find)
                .isPresent();

        assertThat(ConsoleFiles.ALIASES.keySet()).allMatch(isServed);
        assertThat(isServed).accepts("/console/app.js");
        assertThat(isServed).rejects("/console/missing.js", "/console/..%2FMain.class", "/console/", "/reference.conf");
    }

    private static List<String> malformedRequests() {
        String post = "POST /x HTTP/1.1\r\nHost: localhost\r\n";
        String chunked = post + "Transfer-Encoding: chunked\r\n\r\n";
        return List.of(
                post + "Content-Length: 18446744073709551617\r\n\r\nx",
                post + "Content-Length: 9223372036854775808\r\n\r\nx",
                post + "Content-Length: +1\r\n\r\nx",
                post + "Content-Length: -0\r\n\r\n",
                post + "Content-Length: 1, 1\r\n\r\nx",
                post + "Content-Length : 1\r\n\r\nx",
                post + "Content-Length: 1\r\nContent-Length: 1\r\n\r\nx",
                post + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nx",
                post + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
                post + "Transfer-Encoding: identity\r\n\r\n",
                post + "Transfer-Encoding: \"chunked\"\r\n\r\n",
                post + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
                post + "X: y\nContent-Length: 1\r\n\r\nx",
                post + "X: y\rContent-Length: 1\r\n\r\nx",
                post + "\n",
                chunked.replace("1.1", "1.0") + "0\r\n\r\n",
                chunked + "10000000000000001\r\nx\r\n0\r\n\r\n",
                chunked + "100000001\r\nx\r\n0\r\n\r\n",
                chunked + "1;a\nx\r\n0\r\n\r\n",
                chunked + "1\r\nx\n0\r\n\r\n",
                chunked + "1\r\nxyz\r\n0\r\n\r\n",
                get("/x", "localhost\r\nSec-WebSocket-Key1: a\r\nSec-WebSocket-Key2: b"));
    }

    /** Appends a last request, and returns the status of each response until the server closes the connection. */
    private static String statuses(SocketFactory sockets, int port, String requests) throws IOException {
        try (Socket socket = sockets.createSocket(InetAddress.getLoopbackAddress(), port)) {
            socket.setSoTimeout(30_000);
            String all = requests + get("/last", "localhost\r\nConnection: close");
            socket.getOutputStream().write(all.getBytes(StandardCharsets.UTF_8));
            return Pattern.compile("HTTP/1\\.1 (\\d{3})")
                    .matcher(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                    .results()
                    .map(match -> match.group(1))
                    .collect(Collectors.joining(" "));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void requestWithAnAmbiguousEndGets400AndEndsTheConnection(boolean secure, @TempDir Path directory)
            throws IOException {
        try (BrokerTls tls = new TlsFixture(directory).open()) {
            int port = secure ? bind(100, LONG, LONG, Optional.of(tls)) : PORT;
            SocketFactory sockets = secure ? tls.peerSocketFactory() : SocketFactory.getDefault();
            String valid = post(3, 3) + "POST /x HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: Chunked\r\n\r\n"
                    + "A;b=c\r\n0123456789\r\n0\r\nTrailing: header\r\n\r\n";
            assertThat(statuses(sockets, port, valid)).isEqualTo("200 200 200");

            List<String> wrong = new ArrayList<>();
            for (String request : malformedRequests()) {
                String seen = statuses(sockets, port, request) + ", " + statuses(sockets, port, valid + request);
                if (!seen.equals("400, 200 200 400")) {
                    wrong.add(seen + " for " + ClientText.escape(request, 200) + "\n");
                }
            }
            assertThat(wrong).isEmpty();
        }
    }

    @Test
    void unreadBodyIsNeverARequest() throws IOException {
        String inner = get("/alive", "localhost");
        String body = Integer.toHexString(inner.length()) + "\r\n" + inner + "\r\n0\r\n\r\n";
        String host = "evil.example\r\nTransfer-Encoding: chunked";

        assertThat(statuses(SocketFactory.getDefault(), PORT, get("/x", host) + body))
                .isEqualTo("403");
        assertThat(statuses(SocketFactory.getDefault(), PORT, get("/console/app.js", host) + body))
                .isEqualTo("403");
    }

    @Test
    void deeplyNestedHeadersDoNotOverflowTheStack() throws IOException {
        for (String name : List.of("User-Agent", "Server", "Accept", "Cookie", "Content-Type", "Referer", "Link")) {
            for (String unit : List.of("((", "/a", ",a", ";a", "\\(")) {
                String request = get("/".repeat(2_000), "localhost\r\n" + name + ": " + unit.repeat(2_000));
                assertThat(status(PORT, request)).as(name + unit).isIn(200, 400);
            }
        }
    }

    @Test
    void clientThatKeepsSendingARefusedBodyGetsTheResponse() throws IOException {
        assertThat(status(PORT, post(32 << 20, 32 << 20))).isEqualTo(413);
    }
}
