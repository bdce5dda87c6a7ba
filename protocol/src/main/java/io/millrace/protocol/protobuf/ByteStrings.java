package io.millrace.protocol.protobuf;

import com.google.protobuf.ByteOutput;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Zero-copy conversions between protobuf's {@code ByteString} and {@code Bytes}. */
public final class ByteStrings {
    private static final int COPIED_BYTES_MAX = 512;

    private ByteStrings() {}

    /** Returns the contents of the string. The result must not be modified. */
    public static Bytes toBytes(ByteString string) {
        return takeOwnership(string);
    }

    /**
     * Returns the array range that backs the string. The caller may modify that range if it holds the only reference to
     * the array, as is the case for a message parsed from its own array. The string must not be used afterwards.
     */
    public static Bytes takeOwnership(ByteString string) {
        List<Bytes> pieces = pieces(string);
        return pieces.size() == 1 ? pieces.get(0) : Bytes.wrap(string.toByteArray());
    }

    /** Returns the pieces that the string was concatenated from. They must not be modified. */
    public static List<Bytes> pieces(ByteString string) {
        Capture capture = new Capture();
        try {
            UnsafeByteOperations.unsafeWriteTo(string, capture);
        } catch (IOException e) {
            throw new UncheckedIOException(e); // Unreachable: no I/O is performed.
        }
        return capture.pieces;
    }

    /** Wraps the bytes without copying. They must not be modified afterwards. */
    public static ByteString wrap(Bytes bytes) {
        return UnsafeByteOperations.unsafeWrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
    }

    /**
     * Parses a message whose {@code bytes} fields alias the given array, whereas protobuf's default parsers copy each
     * field. A reference to such a field keeps the whole array in memory.
     *
     * @param encoded the encoded message, which must not be modified afterwards
     * @throws InvalidProtocolBufferException if the input is not a valid message of this type
     */
    public static <T> T parseAliased(Parser<T> parser, byte[] encoded) throws InvalidProtocolBufferException {
        return parseAliased(parser, ByteBuffer.wrap(encoded));
    }

    /** Parses the remaining bytes of a heap buffer, aliasing its array in the same way. */
    public static <T> T parseAliased(Parser<T> parser, ByteBuffer encoded) throws InvalidProtocolBufferException {
        CodedInputStream in = UnsafeByteOperations.unsafeWrap(encoded).newCodedInput();
        in.enableAliasing(true);
        T message = parser.parseFrom(in);
        in.checkLastTagWas(0);
        return message;
    }

    /**
     * Encodes the message. Any {@code bytes} field longer than a few hundred bytes is shared instead of copied.
     *
     * @return the buffers that make up the encoded message, in order; they must not be modified
     */
    public static List<ByteBuffer> encode(MessageLite message) {
        List<ByteBuffer> pieces = new ArrayList<>();
        // Protobuf writes small parts through a reused buffer of this size, and passes longer arrays through unchanged.
        CodedOutputStream out = CodedOutputStream.newInstance(
                new OutputStream() {
                    @Override
                    public void write(int value) {
                        throw new UnsupportedOperationException();
                    }

                    @Override
                    public void write(byte[] array, int offset, int length) {
                        pieces.add(
                                length > COPIED_BYTES_MAX
                                        ? ByteBuffer.wrap(array, offset, length)
                                        : ByteBuffer.wrap(Arrays.copyOfRange(array, offset, offset + length)));
                    }
                },
                COPIED_BYTES_MAX);
        try {
            message.writeTo(out);
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e); // Unreachable: no I/O is performed.
        }
        return pieces;
    }

    /** Captures the pieces of a {@code ByteString}, which writes itself in whole pieces and never byte by byte. */
    private static final class Capture extends ByteOutput {
        private final List<Bytes> pieces = new ArrayList<>(1);

        @Override
        public void write(byte value) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void write(byte[] value, int offset, int length) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void writeLazy(byte[] value, int offset, int length) {
            pieces.add(Bytes.wrap(value, offset, length));
        }

        @Override
        public void write(ByteBuffer value) {
            pieces.add(Bytes.wrap(value));
        }

        @Override
        public void writeLazy(ByteBuffer value) {
            pieces.add(Bytes.wrap(value));
        }
    }
}
