package io.millrace.broker.listener.grpc.transport;

import static io.millrace.broker.listener.grpc.transport.CallingThreadStreams.MATERIALIZER;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.ECHO;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.RECEIVE_BYTES_MAX;
import static io.millrace.broker.listener.grpc.transport.EmbeddedGrpcPort.STREAM;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.message;
import static io.netty.handler.codec.http2.Http2CodecUtil.SETTINGS_INITIAL_WINDOW_SIZE;
import static io.netty.handler.codec.http2.Http2CodecUtil.SETTINGS_MAX_FRAME_SIZE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.NotUsed;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpResponse;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.millrace.raft.log.FileSlice;
import io.millrace.raft.log.LogFixtures;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.storage.FileStorage;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.Http2Error;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests responses from segment files. Large frames use sendfile, and small ones are filled by reading. */
@Execution(ExecutionMode.SAME_THREAD)
class FileResponsesTest {
    private static final int KIB = 1 << 10;
    private static final int SMALL_FRAMES = 16 * KIB;
    private static final int LARGE_FRAMES = 128 * KIB;
    private static final int UNLIMITED = 1 << 24;
    private static final byte[] HEAD = {1, 2, 3};
    private static final byte[] ON_HEAP = message(new byte[] {4, 5});

    private final EmbeddedGrpcPort port = new EmbeddedGrpcPort(MATERIALIZER);
    private final RawHttp2Client client = new RawHttp2Client(port.accept());
    private Path directory;
    private SegmentedLog log;
    private FileSlice slice;

    @BeforeEach
    void openLog(@TempDir Path temporary) throws IOException {
        directory = temporary;
        log = LogFixtures.withLargeEntries(FileStorage.in(directory));
        slice = log.slice(0, 5, UNLIMITED).orElseThrow();
    }

    @AfterEach
    void disconnectingReleasesEverything() throws IOException {
        var _ = client.channel.pipeline().firstContext().close();
        client.channel.finishAndReleaseAll();
        assertClosed(slice);
        log.close();
        assertThat(port.receiveBytes()).isZero();
        assertThat(port.unexpectedErrors).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {SMALL_FRAMES, LARGE_FRAMES})
    void sameBytesArriveThroughAnyWindowOnInterleavedStreams(int frameBytes) throws IOException {
        client.changeSetting(SETTINGS_MAX_FRAME_SIZE, frameBytes);
        client.changeSetting(SETTINGS_INITIAL_WINDOW_SIZE, 0);
        int first = respond(List.of(Optional.of(slice), Optional.empty(), Optional.of(slice.duplicate())));
        int second = respond(List.of(Optional.empty(), Optional.of(slice.duplicate()), Optional.empty()));

        for (int window = 1; window < UNLIMITED; window += 1 + window / 4) {
            int before = client.response(first).data.size();
            client.grantWindow(first, window);
            client.grantWindow(second, window);
            assertThat(client.response(first).data.size() - before).isLessThanOrEqualTo(window);
        }

        assertThat(client.response(first).data.toByteArray()).isEqualTo(concat(fromFile(), ON_HEAP, fromFile()));
        assertThat(client.response(second).data.toByteArray()).isEqualTo(concat(ON_HEAP, fromFile(), ON_HEAP));
        assertThat(client.response(first).largestFrameBytes).isEqualTo(frameBytes);
        assertThat(port.sendfileBytes).isEqualTo(frameBytes == LARGE_FRAMES ? 3L * slice.sizeBytes() : 0);
        assertClosed(slice);
    }

    @Test
    void messageOfTheServiceIsSentIfTheSegmentHasBeenDeleted() throws IOException {
        log.roll();
        LogFixtures.truncatePrefix(log, 6);

        assertThat(client.response(respondFromFile(LARGE_FRAMES)).data.toByteArray())
                .isEqualTo(ON_HEAP);
    }

    @ParameterizedTest
    @ValueSource(ints = {SMALL_FRAMES, LARGE_FRAMES})
    void resetInTheMiddleOfAFileClosesItAndLeavesOtherCallsIntact(int frameBytes) throws IOException {
        port.socketsFull = true;
        int cancelled = respondFromFile(frameBytes);
        int other = respond(List.of(Optional.of(slice.duplicate())));
        client.grantWindow(other, UNLIMITED);

        client.cancel(cancelled);
        drainSocket();

        assertThat(client.response(cancelled).data.size()).isBetween(1, slice.sizeBytes() - 1);
        assertThat(client.response(other).data.toByteArray()).isEqualTo(fromFile());
        assertClosed(slice);
    }

    @Test
    void readErrorResetsOnlyItsCall() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                    channel.truncate(400 * KIB);
                }
            }
        }

        assertThat(client.response(respondFromFile(SMALL_FRAMES)).reset).isEqualTo(Http2Error.INTERNAL_ERROR);
        assertThat(client.response(client.call(ECHO, ON_HEAP)).data.toByteArray())
                .isEqualTo(ON_HEAP);
        assertClosed(slice);
    }

    @ParameterizedTest
    @ValueSource(ints = {SMALL_FRAMES, LARGE_FRAMES})
    void waitingOutputOfAStalledClientIsBoundedAndCharged(int frameBytes) {
        port.socketsFull = true;
        respondFromFile(frameBytes);

        assertThat(port.receiveBytes()).isBetween(192L * KIB, 320L * KIB);
    }

    /** The waiting output is below the limit for large writes, but above the limit that applies to scarce memory. */
    @Test
    void waitingOutputStaysChargedAndIsContinuedWhenMemoryBecomesScarce() throws IOException {
        port.socketsFull = true;
        int call = respond(List.of(Optional.of(slice)));
        client.grantWindow(call, 128 * KIB);
        try (var other = port.connections.receiveMemory().open(() -> "another client", () -> {})) {
            long otherBytes = RECEIVE_BYTES_MAX * 3L / 4;
            other.charge(otherBytes);
            client.grantWindow(call, UNLIMITED);
            long chargedBytes = port.receiveBytes() - otherBytes;
            drainSocket();

            assertThat(client.response(call).data.size()).isEqualTo(fromFile().length);
            assertThat(chargedBytes).isGreaterThan(128L * KIB);
        }
    }

    /** A socket that has space again continues its writes without involving the handlers. */
    private void drainSocket() {
        port.socketsFull = false;
        client.channel.pipeline().firstContext().flush();
    }

    private int respondFromFile(int frameBytes) {
        client.changeSetting(SETTINGS_MAX_FRAME_SIZE, frameBytes);
        client.changeSetting(SETTINGS_INITIAL_WINDOW_SIZE, UNLIMITED);
        client.grantWindow(0, UNLIMITED);
        return respond(List.of(Optional.of(slice)));
    }

    /** Opens a call with one response for each element, and returns its id. */
    private int respond(List<Optional<FileSlice>> tails) {
        int call = client.open(STREAM);
        FileResponses files = new FileResponses();
        Source<ByteString, NotUsed> messages = Source.from(tails)
                .map(tail -> {
                    files.add(tail.map(file -> new FileResponses.Replacement(ByteBuffer.wrap(HEAD), file)));
                    return ByteString.fromArray(ON_HEAP);
                })
                .concatLazy(Source.never());
        port.invocations
                .get(port.invocations.size() - 1)
                .response()
                .complete(HttpResponse.create()
                        .withEntity(HttpEntities.createChunked(GrpcHeaders.AKKA_CONTENT_TYPE, messages))
                        .addAttribute(FileResponses.KEY, files));
        client.channel.runPendingTasks();
        return call;
    }

    private byte[] fromFile() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        log.read(1, 5, UNLIMITED)
                .forEach(entry -> bytes.writeBytes(entry.payload().toByteArray()));
        return message(concat(HEAD, bytes.toByteArray()));
    }

    private static byte[] concat(byte[]... parts) {
        return ByteBufUtil.getBytes(Unpooled.wrappedBuffer(parts));
    }

    private static void assertClosed(FileSlice file) {
        assertThatThrownBy(() -> file.readInto(ByteBuffer.allocate(0))).isInstanceOf(ClosedChannelException.class);
    }
}
