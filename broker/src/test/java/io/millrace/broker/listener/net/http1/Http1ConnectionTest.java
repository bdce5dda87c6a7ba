package io.millrace.broker.listener.net.http1;

import static io.millrace.broker.listener.net.http1.EmbeddedHttpPort.BODY_TIMEOUT;
import static io.millrace.broker.listener.net.http1.EmbeddedHttpPort.IDLE_TIMEOUT;
import static io.millrace.broker.listener.net.http1.EmbeddedHttpPort.output;
import static io.millrace.broker.listener.net.http1.EmbeddedHttpPort.send;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import io.millrace.broker.listener.net.EmbeddedClient;
import io.millrace.common.net.ReceiveMemoryPool;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class Http1ConnectionTest {
    private static final int MIB = 1 << 20;
    private static final Duration MOMENT = Duration.ofMillis(1);

    private final EmbeddedHttpPort port = new EmbeddedHttpPort(100, 2 * MIB);

    private static String head(String methodAndPath, String... headers) {
        return methodAndPath + " HTTP/1.1\r\nHost: h\r\n"
                + String.join("", Stream.of(headers).map(line -> line + "\r\n").toList()) + "\r\n";
    }

    private static String post(int length, String... headers) {
        return head("POST /p", headers).replaceFirst("\r\n", "\r\nContent-Length: " + length + "\r\n");
    }

    private void respondWith(Http1Response.Body body) {
        port.responses = _ -> CompletableFuture.completedFuture(Http1Response.ok("text/plain", body));
    }

    @Test
    void pipelinedRequestsAreServedInOrderWithoutRecursion() {
        List<String> paths = IntStream.range(0, 5_000).mapToObj(i -> "/" + i).toList();

        EmbeddedClient client = port.connect(String.join(
                "\r\n", paths.stream().map(path -> head("GET " + path)).toList()));

        assertThat(Splitter.on("HTTP/1.1 200").omitEmptyStrings().splitToList(output(client)))
                .map(response -> response.substring(response.lastIndexOf('/')))
                .isEqualTo(paths);
        assertThat(port.memory.bytes()).isZero();
    }

    @Test
    void clientThatDoesNotReadHoldsOneResponseAndIsNotRead() {
        respondWith(new Http1Response.Owned(ByteBuffer.allocate(300_000)));
        EmbeddedClient client = port.connect("");
        client.socketFull = true;

        send(client, head("GET /").repeat(1_000));

        assertThat(port.handled).hasSize(1);
        assertThat(client.config().isAutoRead()).isFalse();
        assertThat(port.memory.bytes()).isBetween(300_000L, 500_000L);
        client.elapse(IDLE_TIMEOUT);
        assertThat(client.isOpen()).isFalse();
        assertThat(port.memory.bytes()).isZero();
    }

    @Test
    void unreadResponsesAreEvictedButSharedOnesAreFree() {
        respondWith(new Http1Response.Shared(ByteBuffer.allocate(3 * MIB)));
        EmbeddedClient shared = stalledReader();
        respondWith(new Http1Response.Owned(ByteBuffer.allocate(MIB)));
        EmbeddedClient first = stalledReader();
        assertThat(List.of(shared, first)).allMatch(EmbeddedClient::isOpen);

        EmbeddedClient second = stalledReader();

        assertThat(first.isOpen()).isFalse();
        assertThat(second.isOpen()).isTrue();
    }

    private EmbeddedClient stalledReader() {
        EmbeddedClient client = port.connect("");
        client.socketFull = true;
        send(client, head("GET /"));
        return client;
    }

    @Test
    void requestWhoseBodyEvictsItsOwnHeadIsNotHandled() {
        String start = head("POST /p", "Transfer-Encoding: chunked", "Cookie: " + "c".repeat(60_000));
        String partial = "GET / HTTP/1.1\r\nX: " + "x".repeat(30_000);
        List<EmbeddedClient> trial = new ArrayList<>(List.of(port.connect(start)));
        while (output(trial.getFirst()).isEmpty()) {
            trial.add(port.connect(partial));
        }
        trial.forEach(EmbeddedClient::finishAndReleaseAll);
        EmbeddedClient oldest = port.connect(start);
        for (int i = 0; i < trial.size() - 2; i++) { // one fewer than it took to evict the oldest
            var _ = port.connect(partial);
        }
        assertThat(output(oldest)).isEmpty();

        send(oldest, "8000\r\n" + "b".repeat(0x8000) + "\r\n0\r\n\r\n");

        assertThat(output(oldest)).startsWith("HTTP/1.1 429");
        assertThat(port.handled).isEmpty();
    }

    @Test
    void reservedResponseIsReleasedWhenItIsSentLateOrUndeliverable() {
        AtomicInteger released = new AtomicInteger();
        var body = new Http1Response.Reserved(ByteBuffer.allocate(10), released::incrementAndGet, BODY_TIMEOUT);
        respondWith(body);
        EmbeddedClient reader = port.connect(head("GET /"));
        reader.elapse(BODY_TIMEOUT);
        assertThat(reader.isOpen()).isTrue();
        assertThat(released).hasValue(1);

        stalledReader().elapse(BODY_TIMEOUT);
        assertThat(released).hasValue(2);

        CompletableFuture<Http1Response> late = new CompletableFuture<>();
        port.responses = _ -> late;
        EmbeddedClient gone = port.connect(head("GET /"));
        var _ = gone.close();
        late.complete(Http1Response.ok("text/plain", body));
        gone.runPendingTasks();
        assertThat(released).hasValue(3);
    }

    @Test
    void slowHeadIsChargedAndEndsAtTheDeadlineOfAnIdleConnection() {
        EmbeddedClient client = port.connect(head("GET /") + "GET / HTTP/1.1\r\nCookie: " + "c".repeat(30_000));
        assertThat(port.memory.bytes()).isGreaterThan(30_000);

        client.elapse(IDLE_TIMEOUT.minus(MOMENT));
        send(client, "c");
        assertThat(client.isOpen()).isTrue();
        client.elapse(MOMENT);

        assertThat(client.isOpen()).isFalse();
        assertThat(port.memory.bytes()).isZero();
    }

    @Test
    void partialHeadsAreEvictedOldestFirstWhileOthersAreServed() {
        String partial = "GET / HTTP/1.1\r\nCookie: " + "c".repeat(60_000);
        List<EmbeddedClient> stalled =
                Stream.generate(() -> port.connect(partial)).limit(60).toList();

        assertThat(port.memory.bytes()).isBetween((long) MIB, 2L * MIB);
        assertThat(output(stalled.getFirst())).startsWith("HTTP/1.1 429").contains("Connection: close");
        assertThat(output(stalled.getLast())).isEmpty();
        assertThat(output(port.connect(head("GET /")))).startsWith("HTTP/1.1 200");
    }

    @ParameterizedTest
    @ValueSource(ints = {1_000, MIB})
    void oversizedHeadIsNotKeptAndItsErrorNamesItsSize(int readBytes) {
        String largest = head("GET /", "X: " + "x".repeat(Http1Decoder.HEAD_BYTES_MAX - 32));
        String oversized = head("GET /", "X: " + "x".repeat(300_000));
        assertThat(largest).hasSize(Http1Decoder.HEAD_BYTES_MAX);
        EmbeddedClient client = port.connect("");

        for (String read : Splitter.fixedLength(readBytes).split(largest + oversized)) {
            send(client, read);
            assertThat(port.memory.bytes()).isLessThanOrEqualTo(2L * Http1Decoder.HEAD_BYTES_MAX);
        }

        assertThat(output(client)).containsSubsequence("1.1 200", "1.1 431", oversized.length() + " bytes", "65536");
    }

    @Test
    void endlessHeadIsRefusedBeforeItIsComplete() {
        String start = "GET / HTTP/1.1\r\n";
        assertThat(output(port.connect(start + "X: " + "x".repeat(MIB)))).startsWith("HTTP/1.1 431");
        assertThat(output(port.connect(start + "a: b\r\n".repeat(Http1Decoder.HEADERS_MAX + 1))))
                .startsWith("HTTP/1.1 431");
        assertThat(output(port.connect(start + "a: b\r\n" + " folded\r\n".repeat(Http1Decoder.HEADERS_MAX))))
                .startsWith("HTTP/1.1 431");
        assertThat(output(port.connect(head("GET /" + "x".repeat(5_000))))).startsWith("HTTP/1.1 414");
        assertThat(output(port.connect(
                        head("POST /", "Transfer-Encoding: chunked") + "0\r\n" + "a: b\r\n".repeat(1_000))))
                .startsWith("HTTP/1.1 400");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "GET / HTTP/1.1\r\n\r\n",
                "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
                "GET / HTTP/1.1\r\nHost: a@b\r\n\r\n",
                "GET http://a/ HTTP/1.1\r\nHost: b\r\n\r\n",
                "GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n",
                "GET /é HTTP/1.1\r\nHost: a\r\n\r\n",
                "OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n"
            })
    void invalidTargetOrHostIsRefused(String request) {
        assertThat(output(port.connect(request))).startsWith("HTTP/1.1 400");
        assertThat(port.handled).isEmpty();
    }

    @Test
    void pathSegmentsAreDecodedOneByOne() {
        assertThat(Http1Text.request("GET /a%2Fb//c+%C3%A9%3F/?x=/y").segments())
                .containsExactly("a/b", "c+é?");
    }

    @Test
    void bodyIsRequestedOnlyAfterItsAdmission() {
        port.authentication = new CompletableFuture<>();
        EmbeddedClient client = port.connect(post(2, "Expect: 100-continue"));
        assertThat(output(client)).isEmpty();
        assertThat(port.memory.bytes()).as("the waiting head").isPositive();

        port.authentication.complete(null);
        assertThat(output(client)).isEqualTo("HTTP/1.1 100 Continue\r\n\r\n");
        send(client, "{}");

        assertThat(output(client)).startsWith("HTTP/1.1 200");
        assertThat(output(port.connect(post(MIB + 1, "Expect: 100-continue")))).startsWith("HTTP/1.1 413");
        assertThat(port.handled).containsExactly("/p {}");
    }

    @Test
    void refusalKeepsTheConnectionOnlyIfTheWholeBodyHasArrived() {
        port.authentication = CompletableFuture.failedFuture(new HttpException(401, "", "refused"));
        String inner = head("GET /inner");

        EmbeddedClient client = port.connect(post(inner.length()) + inner);
        assertThat(output(client)).containsOnlyOnce("HTTP/1.1 401").doesNotContain("Connection: close");
        send(client, post(inner.length()));
        assertThat(output(client)).contains("HTTP/1.1 401", "Connection: close");
    }

    @Test
    void bodyIsLimitedInSizeAndTime() {
        String chunk = "10000\r\n" + "x".repeat(0x10000) + "\r\n";
        assertThat(output(port.connect(head("POST /", "Transfer-Encoding: chunked") + chunk.repeat(17))))
                .startsWith("HTTP/1.1 413");

        EmbeddedClient slow = port.connect(post(MIB) + "x");
        assertThat(port.memory.bytes()).as("a declared length is free").isLessThan(2_000);
        slow.elapse(BODY_TIMEOUT.minus(MOMENT));
        send(slow, "x");
        slow.elapse(MOMENT);

        assertThat(output(slow)).startsWith("HTTP/1.1 408");
        assertThat(port.memory.bytes()).isZero();
    }

    @Test
    void bodyWaitsForAStartedOneAndTheWaitDoesNotCount() {
        String part = "x".repeat(20_000);
        EmbeddedClient first = port.connect(post(45 * part.length()) + part);
        EmbeddedClient second = port.connect(post(45 * part.length()) + part);
        assertThat(second.config().isAutoRead()).isFalse();

        for (int i = 1; i < 45; i++) { // 11 s in all
            second.elapse(ReceiveMemoryPool.TICK);
            send(first, part.repeat(i % 2 == 0 ? 2 : 0));
        }
        assertThat(output(first)).startsWith("HTTP/1.1 200");
        assertThat(output(second)).isEmpty();
        assertThat(second.config().isAutoRead()).isTrue();
        send(second, part.repeat(44));

        assertThat(output(second)).startsWith("HTTP/1.1 200");
        assertThat(port.memory.evictions()).isZero();
        assertThat(port.memory.bytes()).isZero();
    }

    @Test
    void headGetsTheHeadersOfGetWithoutTheBody() {
        assertThat(output(port.connect(head("HEAD /abc") + head("GET /d"))))
                .matches("(?s)HTTP/1.1 200 OK\r\nDate: [^\r]+ GMT.*Content-Length: 4\r\n\r\nHTTP/1.1 200.*/d");
    }

    private String streamed(String request, CompletionStage<byte[]> last) {
        respondWith(
                new Http1Response.Streamed(List.of(piece("ab"), piece(""), last).iterator()));
        EmbeddedClient client = port.connect(request);
        String output = output(client);
        return output.substring(output.indexOf("\r\n\r\n") + 4) + (client.isOpen() ? "" : " closed");
    }

    private static CompletionStage<byte[]> piece(String text) {
        return CompletableFuture.completedFuture(text.getBytes(UTF_8));
    }

    @Test
    void streamedBodyHasAnEndOnlyIfItIsComplete() {
        assertThat(streamed(head("GET /"), piece("c"))).isEqualTo("2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");
        assertThat(streamed(head("HEAD /"), piece("c"))).isEmpty();
        assertThat(streamed("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", piece("c")))
                .isEqualTo("abc closed");
        assertThat(streamed(head("GET /"), CompletableFuture.failedFuture(new IllegalStateException())))
                .isEqualTo("2\r\nab\r\n closed");
    }

    @Test
    void newConnectionReplacesTheLeastRecentlyUsedOneOfTheLargestPrincipal() {
        EmbeddedHttpPort small = new EmbeddedHttpPort(4, MIB);
        EmbeddedClient oldest = small.connect(head("GET /", "User: bob"));
        EmbeddedClient reused = small.connect(head("GET /", "User: alice"));
        small.responses = _ -> new CompletableFuture<>();
        EmbeddedClient waiting = small.connect(head("GET /", "User: alice"));
        send(reused, head("GET /", "User: alice"));
        EmbeddedClient probe = small.connect("");

        EmbeddedClient added = small.connect("");

        assertThat(waiting.isOpen()).isFalse();
        assertThat(List.of(oldest, reused, probe, added)).allMatch(EmbeddedClient::isOpen);
    }

    private static EmbeddedClient halfClosed(EmbeddedClient client) {
        client.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        return client;
    }

    @Test
    void halfClosedConnectionEndsAfterTheResponsesToItsCompleteRequests() {
        port.authentication = new CompletableFuture<>();
        EmbeddedClient client = halfClosed(port.connect(head("GET /a") + post(2) + "{}" + post(2) + "{"));

        port.authentication.complete(null);

        assertThat(output(client)).containsSubsequence("HTTP/1.1 200", "/a", "HTTP/1.1 200", "/p");
        assertThat(port.handled).containsExactly("/a ", "/p {}");
        assertThat(client.isOpen()).isFalse();
        assertThat(port.memory.bytes()).isZero();
    }

    @Test
    void halfClosedConnectionWithoutACompleteRequestEndsAtOnce() {
        assertThat(List.of(head("GET /"), "GET / HT", post(2) + "{"))
                .noneMatch(text -> halfClosed(port.connect(text)).isOpen());
    }

    @Test
    void drainEndsEachConnectionAfterItsResponse() {
        EmbeddedClient idle = port.connect(head("GET /"));
        CompletableFuture<Http1Response> response = new CompletableFuture<>();
        port.responses = _ -> response;
        EmbeddedClient busy = port.connect(head("GET /"));

        CompletionStage<Void> drained = port.protocol.drain();
        List.of(idle, busy).forEach(EmbeddedClient::runPendingTasks);
        assertThat(idle.isOpen()).isFalse();
        response.complete(Http1Response.ok("text/plain", ""));

        assertThat(output(busy)).contains("HTTP/1.1 200", "Connection: close");
        assertThat(drained).isCompleted();
    }
}
