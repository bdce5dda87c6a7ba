package io.millrace.requests.request;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.WireFormat;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.Header;
import io.millrace.protocol.v1.Record;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.IdentityHashMap;

/**
 * The parser that every listener uses for protobuf requests. A size limit alone is not enough: two bytes encode an
 * empty message, so a request of 2 MiB can expand to a million objects. This parser first counts the elements in the
 * encoded bytes, which allocates nothing for them and stops at the first limit. It skips strings and bytes without
 * reading them, so the cost for a request with encoded batches does not depend on its size.
 *
 * <p>Each limit applies to all occurrences of one field in the whole request. The operations have their own, mostly
 * lower, limits. Thread-safe.
 */
public final class RequestParser {
    /** The limit for messages, strings and map entries. */
    static final int ELEMENTS_MAX = 20_000;

    /** The limit for plain records, for their headers, and for lists of numbers. */
    static final int SMALL_ELEMENTS_MAX = 100_000;

    /** The limit for fields that this version does not know. */
    static final int UNKNOWN_FIELDS_MAX = 10_000;

    static final int DEPTH_MAX = 16;

    /** The approximate heap size of an empty message or string. */
    private static final long ELEMENT_BYTES = 64;

    private static final long NUMBER_BYTES = 16;

    private final CodedInputStream in;
    private final IdentityHashMap<FieldDescriptor, int[]> counts = new IdentityHashMap<>(4);
    private final boolean limitsElements;
    private int unknownFields;
    private long heapBytes;

    private RequestParser(CodedInputStream in, boolean limitsElements) {
        this.in = in;
        this.limitsElements = limitsElements;
    }

    /**
     * Parses a request. Its bytes fields alias the buffer, which must not be used for anything else afterwards.
     *
     * <p>A request can wait in the broker for a long time, so it must not retain padding that no limit accounts for.
     * Unknown fields are discarded, and a request that uses less than half of the buffer is copied out of it.
     *
     * @param prototype any instance of the request type
     * @throws ApiException INVALID_REQUEST if the bytes are malformed or exceed a limit
     */
    @SuppressWarnings("unchecked") // A message's parser returns the same message type.
    public static <T extends Message> T parse(T prototype, ByteBuffer encoded) {
        try {
            new RequestParser(CodedInputStream.newInstance(encoded.duplicate()), true)
                    .scan(prototype.getDescriptorForType(), 1);
            int encodedBytes = encoded.remaining();
            Parser<? extends Message> parser = DiscardUnknownFieldsParser.wrap(prototype.getParserForType());
            Message request = ByteStrings.parseAliased(parser, encoded);
            boolean isPadded = encodedBytes > 2L * request.getSerializedSize();
            return (T) (isPadded ? parser.parseFrom(request.toByteArray()) : request);
        } catch (IOException e) {
            throw ExceptionMapper.malformed(e).asException();
        }
    }

    /**
     * Returns the approximate heap size of a request after parsing, without parsing it.
     *
     * @param limitsElements whether the limits of {@link #parse} apply
     * @throws ApiException INVALID_REQUEST if the bytes are malformed or exceed a limit
     */
    public static long heapBytes(Descriptor type, byte[] encoded, boolean limitsElements) {
        try {
            RequestParser parser = new RequestParser(CodedInputStream.newInstance(encoded), limitsElements);
            parser.scan(type, 1);
            return encoded.length + parser.heapBytes;
        } catch (IOException e) {
            throw ExceptionMapper.malformed(e).asException();
        }
    }

    private void scan(Descriptor type, int depth) throws IOException {
        if (depth > DEPTH_MAX) {
            throw invalid("message", "is nested more than " + DEPTH_MAX + " levels deep");
        }
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            int wireType = WireFormat.getTagWireType(tag);
            if (wireType == WireFormat.WIRETYPE_START_GROUP || wireType == WireFormat.WIRETYPE_END_GROUP) {
                throw new InvalidProtocolBufferException("proto3 has no groups");
            }
            FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            if (field != null && field.isPackable() && wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
                scanPacked(field);
            } else if (field == null || field.getLiteType().getWireType() != wireType) {
                countUnknown();
                in.skipField(tag);
            } else if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
                count(field);
                int outerLimit = in.pushLimit(in.readRawVarint32());
                scan(field.getMessageType(), depth + 1);
                leave(outerLimit);
            } else {
                if (field.isRepeated()) {
                    count(field);
                }
                int start = in.getTotalBytesRead();
                in.skipField(tag);
                if (field.getJavaType() == FieldDescriptor.JavaType.STRING) {
                    heapBytes += ELEMENT_BYTES + in.getTotalBytesRead() - start; // A string is a copy.
                }
            }
        }
    }

    private void scanPacked(FieldDescriptor field) throws IOException {
        int elementTag = field.getNumber() << 3 | field.getLiteType().getWireType();
        int outerLimit = in.pushLimit(in.readRawVarint32());
        while (!in.isAtEnd()) {
            count(field);
            in.skipField(elementTag);
        }
        leave(outerLimit);
    }

    private void leave(int outerLimit) throws InvalidProtocolBufferException {
        if (in.getBytesUntilLimit() != 0) {
            throw new InvalidProtocolBufferException("a field is longer than the message");
        }
        in.popLimit(outerLimit);
    }

    private void count(FieldDescriptor field) {
        int count = ++counts.computeIfAbsent(field, first -> new int[1])[0];
        heapBytes += field.getJavaType() == FieldDescriptor.JavaType.MESSAGE ? ELEMENT_BYTES : NUMBER_BYTES;
        if (limitsElements && count > ELEMENTS_MAX && count > limitOf(field)) {
            throw invalid(field.getName(), "has more than " + limitOf(field) + " entries; send smaller requests");
        }
    }

    private static int limitOf(FieldDescriptor field) {
        boolean isRecordOrHeader = field.isRepeated()
                && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
                && (field.getMessageType().equals(Record.getDescriptor())
                        || field.getMessageType().equals(Header.getDescriptor()));
        return isRecordOrHeader || field.isPackable() ? SMALL_ELEMENTS_MAX : ELEMENTS_MAX;
    }

    private void countUnknown() {
        heapBytes += 2 * ELEMENT_BYTES;
        if (++unknownFields > UNKNOWN_FIELDS_MAX) {
            throw invalid("message", "has more than " + UNKNOWN_FIELDS_MAX + " unknown fields");
        }
    }

    private static ApiException invalid(String field, String problem) {
        return new RequestError.InvalidRequest(field, problem).asException();
    }
}
