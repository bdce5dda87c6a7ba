package io.millrace.objectstore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.retries.api.AcquireInitialTokenRequest;
import software.amazon.awssdk.retries.api.RefreshRetryTokenRequest;
import software.amazon.awssdk.retries.api.RefreshRetryTokenResponse;
import software.amazon.awssdk.retries.api.RetryStrategy;
import software.amazon.awssdk.retries.api.RetryToken;

/** Tests the S3 store with invalid URLs, and against a server that misbehaves. */
@Timeout(180)
@Tag("slow")
class S3FaultTest {
    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final String url =
            "s3://bucket?endpoint=http://127.0.0.1:" + server.getAddress().getPort();

    S3FaultTest() throws IOException {
        System.setProperty("aws.accessKeyId", "hunter2");
        System.setProperty("aws.secretAccessKey", "hunter2");
        System.setProperty("aws.disableEc2Metadata", "true");
        server.start();
    }

    @AfterEach
    void stop() {
        server.stop(0);
        System.clearProperty("aws.accessKeyId");
        System.clearProperty("aws.secretAccessKey");
        System.clearProperty("aws.disableEc2Metadata");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/hunter2",
                "file://hunter2/a",
                "file:hunter2",
                "s3://a:hunter2/x@b",
                "s3://b?key=hunter2",
                "s3://b?sse=hunter2",
                "s3://b?kms-key=hunter2",
                "s3://b?endpoint=http://a:hunter2%40host",
                "s3://b/hunter2%",
                "s3:///hunter2"
            })
    void invalidUrlIsNotRepeated(String invalid) {
        assertThatThrownBy(() -> ObjectStores.open(invalid))
                .hasMessageStartingWith("invalid object store URL")
                .hasMessageNotContaining("hunter2")
                .hasNoCause();
    }

    @Test
    void putSendsChecksumAndEncryptionAndHidesTheErrorText() throws IOException {
        List<Headers> requests = new CopyOnWriteArrayList<>();
        server.createContext("/", exchange -> {
            requests.add(exchange.getRequestHeaders());
            exchange.sendResponseHeaders(500, 0);
            exchange.getResponseBody()
                    .write("<Error><Code>InternalError</Code><Message>hunter2</Message></Error>"
                            .getBytes(StandardCharsets.UTF_8));
            exchange.close();
        });

        try (ObjectStore store = ObjectStores.openMarked(url + "&sse=aws:kms&kms-key=alias/k")) {
            assertThatThrownBy(() -> store.put("a", new byte[] {'a', 'b'}, 1))
                    .hasMessageContaining("s3://bucket/a: HTTP 500 InternalError; the store is overloaded")
                    .hasMessageNotContaining("hunter2")
                    .hasNoCause();
        }
        assertThat(requests).hasSize(3).allSatisfy(headers -> {
            assertThat(headers.getFirst("Content-MD5")).isEqualTo("DMF1ucDxtqgxw5niaXcmYQ==");
            assertThat(headers.getFirst("x-amz-server-side-encryption")).isEqualTo("aws:kms");
            assertThat(headers.getFirst("x-amz-server-side-encryption-aws-kms-key-id"))
                    .isEqualTo("alias/k");
        });
    }

    @Test
    void commandWaitsUntilTheStoreWorksAgain() throws IOException {
        Queue<Integer> statuses = new ConcurrentLinkedQueue<>(List.of(500, 503, 429, 204));
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(statuses.remove(), -1);
            exchange.close();
        });

        try (ObjectStore store = ObjectStores.open(url)) {
            store.delete("a");
        }
        assertThat(statuses).isEmpty();
    }

    @Test
    void commandWaitsForTheNetworkOnlyAfterARequestHasSucceeded() throws IOException {
        List<BooleanSupplier> checks = new ArrayList<>();
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(204, -1);
            exchange.close();
        });

        try (ObjectStore store = new S3Store(S3Location.of(URI.create(url)), Duration.ofMinutes(1), hasSucceeded -> {
            checks.add(hasSucceeded);
            assertThat(delaysAfterNetworkErrors(S3Retries.patient(hasSucceeded)))
                    .isLessThan(Duration.ofSeconds(2));
            return S3Retries.patient(hasSucceeded);
        })) {
            store.delete("a");
        }

        assertThat(delaysAfterNetworkErrors(S3Retries.patient(checks.getFirst())))
                .isGreaterThan(Duration.ofSeconds(30));
    }

    /** Returns the sum of the delays before a strategy gives up. */
    private static Duration delaysAfterNetworkErrors(RetryStrategy strategy) {
        Duration sum = Duration.ZERO;
        RetryToken token = strategy.acquireInitialToken(AcquireInitialTokenRequest.create("test"))
                .token();
        for (int attempt = 1; attempt < strategy.maxAttempts(); attempt++) {
            RefreshRetryTokenResponse retry = strategy.refreshRetryToken(RefreshRetryTokenRequest.builder()
                    .token(token)
                    .failure(SdkClientException.create("failed", new SocketException("Connection reset")))
                    .build());
            token = retry.token();
            sum = sum.plus(retry.delay());
        }
        return sum;
    }

    /** A broker's check deletes the object that it has just written. */
    @Test
    void brokerWaitsForAStoreThatAllowsOneWritePerSecondToAKey() throws IOException {
        List<Long> acceptedNanos = new CopyOnWriteArrayList<>();
        server.createContext("/", exchange -> {
            boolean accepts = acceptedNanos.isEmpty() || System.nanoTime() - acceptedNanos.getLast() >= 1_000_000_000;
            if (accepts) {
                acceptedNanos.add(System.nanoTime());
            }
            exchange.sendResponseHeaders(accepts ? 200 : 429, -1);
            exchange.close();
        });

        try (ObjectStore store = ObjectStores.openMarked(url)) {
            store.put("a", new byte[0], 0);
            store.delete("a");
        }
        assertThat(acceptedNanos).hasSize(2);
    }

    @Test
    void truncatedBodyIsRetried() throws IOException {
        AtomicInteger attempts = new AtomicInteger();
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(206, 2);
            try (OutputStream body = exchange.getResponseBody()) {
                body.write(new byte[] {7, 8}, 0, attempts.incrementAndGet());
                body.flush();
            }
        });

        try (ObjectStore store = ObjectStores.open(url)) {
            assertThat(store.get("a", 0, 2)).containsExactly(7, 8);
        }
    }

    /** The socket timeout would not end a write or a slow body, and has another message. */
    @Test
    void stalledBodiesTimeOut() throws IOException {
        server.createContext("/bucket/write", exchange -> {});
        server.createContext("/bucket/read", exchange -> {
            exchange.sendResponseHeaders(206, 2);
            exchange.getResponseBody().write(1);
            exchange.getResponseBody().flush();
        });

        try (ObjectStore store =
                new S3Store(S3Location.of(URI.create(url)), Duration.ofMillis(700), _ -> S3Retries.brief())) {
            assertThatThrownBy(() -> store.get("read", 0, 2)).hasMessageContaining("timed out");
            assertThatThrownBy(() -> store.put("write", new byte[16 << 20], 16 << 20))
                    .hasMessageContaining("timed out");
        }
        assertThat(Thread.interrupted()).isFalse();
    }
}
