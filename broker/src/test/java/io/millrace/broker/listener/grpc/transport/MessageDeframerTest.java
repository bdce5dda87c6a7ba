package io.millrace.broker.listener.grpc.transport;

import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.gzip;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.gzipMessage;
import static io.millrace.broker.listener.grpc.transport.RawHttp2Client.message;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MessageDeframerTest {
    private static final int LIMIT = 1_000;

    @Test
    void messagesAreTheSameHoweverTheInputIsSplit() {
        byte[] payload = new byte[LIMIT / 2];
        new Random(1).nextBytes(payload);
        byte[] input = ByteBufUtil.getBytes(Unpooled.wrappedBuffer(
                message(payload), message(new byte[0]), gzipMessage(payload), gzipMessage(new byte[LIMIT])));

        for (int pieceBytes = 1; pieceBytes <= input.length; pieceBytes += 7) {
            assertThat(deframe(input, pieceBytes, true))
                    .containsExactly(
                            message(payload), message(new byte[0]), message(payload), message(new byte[LIMIT]));
        }
    }

    @ParameterizedTest
    @CsvSource({"0, 1000, 20", "100, 1000, 200", "900, 1000, 1000", "900, 50, 50"})
    void bufferIsAtMostTwiceThePreviousMessageAndWhatThePoolAllows(
            int previousBytes, int allowedBytes, int expectedBytes) {
        MessageDeframer deframer = new MessageDeframer(LIMIT, false, (length, received) -> allowedBytes);
        deframer.read(Unpooled.wrappedBuffer(message(new byte[LIMIT])));
        deframer.read(Unpooled.wrappedBuffer(message(new byte[previousBytes])));

        deframer.read(Unpooled.wrappedBuffer(message(0, LIMIT, new byte[0])));
        assertThat(deframer.memoryBytes()).isZero();
        deframer.read(Unpooled.wrappedBuffer(new byte[10]));
        assertThat(deframer.memoryBytes()).isEqualTo(expectedBytes);
    }

    @Test
    void oversizedMessageIsRejectedByItsLengthWhichIsUnsigned() {
        assertThat(errorOf(message(0, LIMIT + 1, new byte[0]), true))
                .isEqualTo(new RecordError.MessageTooLarge("the gRPC message", LIMIT + 1, LIMIT));
        assertThat(errorOf(message(0, -1, new byte[0]), true))
                .isEqualTo(new RecordError.MessageTooLarge("the gRPC message", 0xffff_ffffL, LIMIT));
    }

    @Test
    void messageThatInflatesBeyondTheLimitIsRejected() {
        assertThat(errorOf(gzipMessage(new byte[100 * LIMIT]), true)).isInstanceOf(RecordError.MessageTooLarge.class);
    }

    @Test
    void invalidCompressionIsRejected() {
        assertThat(errorOf(message(1, 3, new byte[3]), true)).isInstanceOf(RequestError.InvalidRequest.class);
        assertThat(errorOf(message(2, 0, new byte[0]), true)).isInstanceOf(RequestError.InvalidRequest.class);
        assertThat(errorOf(gzipMessage(new byte[3]), false)).isInstanceOf(RequestError.InvalidRequest.class);
    }

    @Test
    void manyEmptyGzipMembersDoNotKillTheThread() {
        ByteArrayOutputStream members = new ByteArrayOutputStream();
        byte[] empty = gzip(new byte[0]);
        for (int i = 0; i < 100_000; i++) {
            members.writeBytes(empty);
        }
        try {
            assertThat(new RequestMessage(members.toByteArray(), true)
                            .toPlainFrame(LIMIT)
                            .toArray())
                    .isEqualTo(message(new byte[0]));
        } catch (ApiException e) {
            assertThat(e.error()).isInstanceOf(RequestError.InvalidRequest.class); // depends on the JDK
        }
    }

    private static ApiError errorOf(byte[] input, boolean gzipDeclared) {
        return catchThrowableOfType(ApiException.class, () -> deframe(input, input.length, gzipDeclared))
                .error();
    }

    /** Returns the uncompressed messages, and checks that the buffer stays proportional to the input. */
    static List<byte[]> deframe(byte[] input, int pieceBytes, boolean gzipDeclared) {
        MessageDeframer deframer = new MessageDeframer(LIMIT, gzipDeclared, (length, received) -> length);
        List<byte[]> messages = new ArrayList<>();
        ByteBuf all = Unpooled.wrappedBuffer(input);
        while (all.isReadable()) {
            ByteBuf piece = all.readSlice(Math.min(pieceBytes, all.readableBytes()));
            while (piece.isReadable()) {
                RequestMessage message = deframer.read(piece);
                if (message != null) {
                    messages.add(message.toPlainFrame(LIMIT).toArray());
                }
            }
            assertThat(deframer.memoryBytes()).isLessThanOrEqualTo(Math.min(LIMIT, 2 * all.readerIndex()));
        }
        return messages;
    }
}
