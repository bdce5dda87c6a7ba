package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpRequest;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import com.typesafe.config.ConfigFactory;
import io.millrace.broker.api.memory.RequestMemoryPool;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletionException;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class FrameSizeLimiterTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));
    private static final int LIMIT = 1_000;
    private static final long SEED = 42;

    private final FrameSizeLimiter limit = new FrameSizeLimiter(LIMIT);
    private final RequestMemoryPool memory = new RequestMemoryPool(() -> 1 << 20, () -> 1 << 20);
    private final Random random = new Random(SEED);

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    @Test
    void framesPassUnchangedHoweverTheyAreSplit() {
        for (int i = 0; i < 200; i++) {
            ByteString frames = frame(0, bytes(random.nextInt(LIMIT + 1)))
                    .concat(frame(0, bytes(0)))
                    .concat(frame(0, bytes(random.nextInt(LIMIT + 1))));

            assertThat(read(request(split(frames), false))).isEqualTo(frames);
        }
    }

    @Test
    void compressedFramesAreInflatedHoweverTheyAreSplit() throws IOException {
        byte[] first = bytes(LIMIT);
        byte[] second = bytes(10);
        ByteString sent = frame(1, gzip(first)).concat(frame(0, second)).concat(frame(1, gzip(second)));
        ByteString plain = frame(0, first).concat(frame(0, second)).concat(frame(0, second));
        FrameSizeLimiter larger = new FrameSizeLimiter(LIMIT + 100); // gzip makes random bytes a little larger.

        for (int i = 0; i < 50; i++) {
            assertThat(read(larger.applyTo(raw(split(sent), true), memory.open("a"))))
                    .isEqualTo(plain);
        }
        assertThat(larger.applyTo(raw(List.of(sent), true), memory.open("a")).getHeader("grpc-encoding"))
                .isEmpty();
    }

    @Test
    void oversizedFrameIsRejectedByHeader() {
        ByteString header = frame(0, bytes(LIMIT + 1)).take(5);

        assertTooLarge(request(List.of(header), false), LIMIT + 1);
        assertTooLarge(
                request(List.of(frame(0, bytes(3)).concat(header), ByteString.fromString("x")), false), LIMIT + 1);
    }

    @Test
    void lengthsOverTwoGigabytesAreNotNegative() {
        ByteString header = ByteString.fromInts(0, 0xff, 0xff, 0xff, 0xff);

        assertTooLarge(request(List.of(header), false), 0xffffffffL);
    }

    @Test
    void frameThatInflatesBeyondLimitIsRejected() throws IOException {
        ByteString bomb = frame(1, gzip(new byte[100_000]));
        assertThat(bomb.size()).isLessThan(LIMIT);

        assertTooLarge(request(List.of(bomb), true), LIMIT);
        assertTooLarge(request(split(bomb), true), LIMIT);
    }

    @Test
    void invalidGzipIsRejected() {
        assertThatThrownBy(() -> read(request(List.of(frame(1, bytes(20))), true)))
                .satisfies(thrown -> assertThat(errorOf(thrown)).isInstanceOf(ApiError.InvalidRequest.class));
    }

    @Test
    void callHoldsMessageMemoryUntilResponse() throws IOException {
        for (boolean compressed : new boolean[] {false, true}) {
            RequestMemoryPool.Lease lease = memory.open("a");
            ByteString frame = compressed ? frame(1, gzip(new byte[600])) : frame(0, bytes(600));
            read(limit.applyTo(raw(split(frame), compressed), lease));

            assertThat(memory.bytes()).isBetween(600L, 700L);
            lease.onResponse();
            assertThat(memory.bytes()).isZero();
        }
    }

    @Test
    void respondingStreamHoldsOnlyIncompleteMessages() {
        RequestMemoryPool.Lease lease = memory.open("a");
        lease.onResponse();
        read(limit.applyTo(
                raw(split(frame(0, bytes(600)).concat(frame(0, bytes(300)).take(200))), false), lease));

        assertThat(memory.bytes()).isZero();
    }

    @Test
    void truncatedMessageReleasesItsMemory() {
        ByteString half = frame(0, bytes(600)).take(300);
        for (List<ByteString> chunks : List.of(split(half), List.of(half))) {
            RequestMemoryPool.Lease lease = memory.open("a");
            read(limit.applyTo(raw(chunks, false), lease));
            lease.onResponse();
            assertThat(memory.bytes()).isZero();
        }
    }

    /** No call gets a response, so the memory stays at its limit however many clients send. */
    @Test
    void memoryStaysBoundedWithTwoHundredConcurrentClients() {
        RequestMemoryPool small = new RequestMemoryPool(() -> 3 * 900, () -> 20 * 900);
        List<RequestMemoryPool.Lease> accepted = new ArrayList<>();
        int rejected = 0;
        for (int round = 0; round < 5; round++) {
            for (int client = 0; client < 200; client++) {
                RequestMemoryPool.Lease lease = small.open("client-" + client);
                try {
                    read(limit.applyTo(raw(split(frame(0, bytes(900))), false), lease));
                    accepted.add(lease);
                } catch (CompletionException e) {
                    assertThat(errorOf(e)).isInstanceOf(ApiError.Overloaded.class);
                    rejected++;
                }
                assertThat(small.bytes()).isLessThanOrEqualTo(20 * 900);
            }
        }
        assertThat(accepted).hasSize(20);
        assertThat(rejected).isEqualTo(5 * 200 - 20);

        accepted.forEach(RequestMemoryPool.Lease::onResponse);
        assertThat(small.bytes()).isZero();
    }

    private void assertTooLarge(HttpRequest request, long sizeAtLeast) {
        assertThatThrownBy(() -> read(request)).satisfies(thrown -> assertThat(errorOf(thrown))
                .isInstanceOfSatisfying(ApiError.MessageTooLarge.class, tooLarge -> {
                    assertThat(tooLarge.sizeBytes()).isGreaterThanOrEqualTo(sizeAtLeast);
                    assertThat(tooLarge.limitBytes()).isEqualTo(LIMIT);
                }));
    }

    private static ApiError errorOf(Throwable thrown) {
        return ((ApiException) ApiException.unwrap(thrown)).error();
    }

    private HttpRequest request(List<ByteString> chunks, boolean gzip) {
        return limit.applyTo(raw(chunks, gzip), memory.open("a"));
    }

    private static HttpRequest raw(List<ByteString> chunks, boolean gzip) {
        HttpRequest request = chunks.size() == 1
                ? HttpRequest.POST("/")
                        .withEntity(HttpEntities.create(ContentTypes.APPLICATION_OCTET_STREAM, chunks.get(0)))
                : HttpRequest.POST("/")
                        .withEntity(
                                HttpEntities.createChunked(ContentTypes.APPLICATION_OCTET_STREAM, Source.from(chunks)));
        return gzip
                ? request.addHeader(akka.http.javadsl.model.headers.RawHeader.create("grpc-encoding", "gzip"))
                : request;
    }

    private static ByteString read(HttpRequest request) throws CompletionException {
        return request.entity()
                .getDataBytes()
                .runFold(ByteString.emptyByteString(), ByteString::concat, KIT.system())
                .toCompletableFuture()
                .join();
    }

    /** Splits the bytes into at least two chunks of 1 to 300 bytes. */
    private List<ByteString> split(ByteString all) {
        List<ByteString> chunks = new ArrayList<>();
        ByteString rest = all;
        while (!rest.isEmpty()) {
            int size = Math.min(1 + random.nextInt(300), Math.max(1, rest.size() - (chunks.isEmpty() ? 1 : 0)));
            chunks.add(rest.take(size));
            rest = rest.drop(size);
        }
        return chunks;
    }

    private byte[] bytes(int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return bytes;
    }

    private static ByteString frame(int flag, byte[] message) {
        byte[] header =
                ByteBuffer.allocate(5).put((byte) flag).putInt(message.length).array();
        return ByteString.fromArray(header).concat(ByteString.fromArray(message));
    }

    private static byte[] gzip(byte[] plain) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(out)) {
            gzip.write(plain);
        }
        return out.toByteArray();
    }
}
