package io.millrace.broker.listener.kafka;

import io.millrace.shaded.kafka.common.protocol.ByteBufferAccessor;
import io.millrace.shaded.kafka.common.protocol.types.RawTaggedField;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The source from which Kafka's message classes parse a request. Records are slices of the frame.
 *
 * <p>One byte on the wire can become an object of dozens of bytes, so the reader limits the number of fields that it
 * reads. Every array element has at least one. It checks each length before it allocates, and skips unknown tagged
 * fields. A violation throws a runtime exception.
 */
final class RequestReader extends ByteBufferAccessor {
    /** Enough to fetch from 25,000 partitions. */
    static final int FIELDS_MAX = 200_000;

    /** An estimate of the heap that a parsed field occupies. */
    private static final int FIELD_HEAP_BYTES = 32;

    private int fields;

    RequestReader(ByteBuffer frame) {
        super(frame);
    }

    /** Returns an estimate of the heap that the parsed fields occupy, in addition to the frame. */
    long parsedBytes() {
        return (long) fields * FIELD_HEAP_BYTES;
    }

    private void count() {
        if (++fields > FIELDS_MAX) {
            throw new IllegalArgumentException("it has more than " + FIELDS_MAX + " fields");
        }
    }

    private int checked(int length) {
        if (length < 0 || length > remaining()) {
            throw new IllegalArgumentException("a field has " + length + " bytes, but " + remaining() + " remain");
        }
        return length;
    }

    @Override
    public byte readByte() {
        count();
        return super.readByte();
    }

    @Override
    public short readShort() {
        count();
        return super.readShort();
    }

    @Override
    public int readInt() {
        count();
        return super.readInt();
    }

    @Override
    public long readLong() {
        count();
        return super.readLong();
    }

    @Override
    public int readUnsignedVarint() {
        count();
        return super.readUnsignedVarint();
    }

    @Override
    public byte[] readArray(int length) {
        return super.readArray(checked(length));
    }

    @Override
    public ByteBuffer readByteBuffer(int length) {
        return super.readByteBuffer(checked(length));
    }

    @Override
    public List<RawTaggedField> readUnknownTaggedField(List<RawTaggedField> known, int tag, int length) {
        buffer().position(buffer().position() + checked(length));
        return known;
    }
}
