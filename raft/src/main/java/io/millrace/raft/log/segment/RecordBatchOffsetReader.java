package io.millrace.raft.log.segment;

import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;

/** An offset reader for Kafka v2 record batches. It reads only the fixed batch headers and never the records. */
enum RecordBatchOffsetReader implements OffsetReader {
    INSTANCE;

    private static final int BASE_OFFSET = 0;
    private static final int BATCH_LENGTH = 8;
    private static final int MAGIC = 16;
    private static final int ATTRIBUTES = 21;
    private static final int CONTROL_BIT = 1 << 5;
    private static final int LAST_OFFSET_DELTA = 23;
    private static final int MAX_TIMESTAMP = 35;
    private static final int HEADER_BYTES = 61;

    /** The bytes that the batch length does not include: the base offset and the length field itself. */
    private static final int LENGTH_OVERHEAD = 12;

    @Override
    public long nextOffset(Payload data, long before) {
        ByteBuffer bytes = ByteBuffer.wrap(data.array());
        int end = data.arrayOffset() + data.sizeBytes();
        long next = before;
        int at = data.arrayOffset();
        do {
            int batchEnd = endOfBatch(bytes, at, end);
            long baseOffset = bytes.getLong(at + BASE_OFFSET);
            int lastOffsetDelta = bytes.getInt(at + LAST_OFFSET_DELTA);
            if (baseOffset != next || lastOffsetDelta < 0) {
                throw new IllegalArgumentException("a record batch must begin with offset " + next
                        + ", but has base offset " + baseOffset + " and last offset delta " + lastOffsetDelta);
            }
            next = baseOffset + lastOffsetDelta + 1L;
            at = batchEnd;
        } while (at < end);
        return next;
    }

    @Override
    public long baseOffset(Payload data) {
        ByteBuffer bytes = ByteBuffer.wrap(data.array());
        endOfBatch(bytes, data.arrayOffset(), data.arrayOffset() + data.sizeBytes());
        return bytes.getLong(data.arrayOffset() + BASE_OFFSET);
    }

    @Override
    public long maxTimestamp(Payload data) {
        ByteBuffer bytes = ByteBuffer.wrap(data.array());
        int end = data.arrayOffset() + data.sizeBytes();
        long max = NO_TIMESTAMP;
        int at = data.arrayOffset();
        do {
            int batchEnd = endOfBatch(bytes, at, end);
            max = Math.max(max, bytes.getLong(at + MAX_TIMESTAMP));
            at = batchEnd;
        } while (at < end);
        return max;
    }

    @Override
    public boolean hasMarker(Payload data) {
        ByteBuffer bytes = ByteBuffer.wrap(data.array());
        int end = data.arrayOffset() + data.sizeBytes();
        for (int at = data.arrayOffset(); at < end; at = endOfBatch(bytes, at, end)) {
            if ((bytes.getShort(at + ATTRIBUTES) & CONTROL_BIT) != 0) {
                return true;
            }
        }
        return false;
    }

    private static int endOfBatch(ByteBuffer bytes, int at, int end) {
        if (end - at < HEADER_BYTES) {
            throw new IllegalArgumentException("truncated record batch header: only " + (end - at) + " bytes remain");
        }
        int length = bytes.getInt(at + BATCH_LENGTH);
        if (length < HEADER_BYTES - LENGTH_OVERHEAD || length > end - at - LENGTH_OVERHEAD) {
            throw new IllegalArgumentException(
                    "invalid record batch length " + length + " with " + (end - at) + " bytes remaining");
        }
        byte magic = bytes.get(at + MAGIC);
        if (magic != 2) {
            throw new IllegalArgumentException("unsupported record batch format " + magic + "; expected 2");
        }
        return at + LENGTH_OVERHEAD + length;
    }
}
