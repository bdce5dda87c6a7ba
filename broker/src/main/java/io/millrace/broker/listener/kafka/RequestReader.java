package io.millrace.broker.listener.kafka;

import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ByteBufferAccessor;
import io.millrace.shaded.kafka.common.protocol.types.RawTaggedField;
import io.millrace.shaded.kafka.common.requests.AbstractRequest;
import io.millrace.shaded.kafka.common.requests.ListOffsetsRequest;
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

    /** An estimate of the heap that a parsed field occupies, with its part of the handler's objects and response. */
    private static final int FIELD_HEAP_BYTES = 64;

    /** The heap of a string without its characters, each of which can take two bytes. */
    private static final int STRING_HEAP_BYTES = 48;

    /** Handlers may compare two topic names for each partition. This limits the product of the two lengths. */
    static final long COMPARED_BYTES_MAX = FIELDS_MAX * 1_024L;

    /** Bounds the heap that a request takes while it is parsed, before it is charged. */
    private static final int STRING_BYTES_MAX = 4 << 20;

    private int fields;
    private int strings;
    private long stringBytes;
    private int longestString;

    /** Bounds the cost of comparing two strings of the request, which ends with the shorter one. */
    private int secondLongestString;

    RequestReader(ByteBuffer frame) {
        super(frame);
    }

    /** Parses the body of a request. */
    AbstractRequest readRequest(ApiKeys key, short version) {
        if (key != ApiKeys.LIST_OFFSETS) {
            return AbstractRequest.parseRequest(key, version, this).request;
        }
        // This request's constructor takes quadratic time for colliding partitions, so it gets none.
        AbstractRequest request =
                ListOffsetsRequest.Builder.forReplica(version, -1).build(version);
        request.data().read(this, version);
        return request;
    }

    /** Returns an estimate of the heap that the parsed fields occupy, in addition to the frame. */
    long parsedBytes() {
        return (long) fields * FIELD_HEAP_BYTES + (long) strings * STRING_HEAP_BYTES + 2 * stringBytes;
    }

    private void count() {
        if (++fields > FIELDS_MAX) {
            throw new IllegalArgumentException("it has more than " + FIELDS_MAX + " fields");
        } else if ((long) fields * secondLongestString > COMPARED_BYTES_MAX) {
            throw new IllegalArgumentException("it has more than " + (fields - 1)
                    + " fields, and several strings of at least " + secondLongestString + " bytes");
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
    public String readString(int length) {
        strings++;
        stringBytes += length;
        if (stringBytes > STRING_BYTES_MAX) {
            throw new IllegalArgumentException("its strings have more than " + STRING_BYTES_MAX + " bytes");
        }
        secondLongestString = Math.max(secondLongestString, Math.min(longestString, length));
        longestString = Math.max(longestString, length);
        return super.readString(length);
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
