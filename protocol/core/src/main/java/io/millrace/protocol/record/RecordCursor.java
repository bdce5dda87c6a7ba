package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.CorruptRecordBatchException.Reason;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A cursor that iterates over the records of a batch in place, without creating an object per record. It is positioned
 * before the first record until {@link #next()} is called. The other methods refer to the current record and allocate
 * only their result.
 *
 * <pre>{@code
 * RecordCursor cursor = batch.cursor();
 * while (cursor.next()) {
 *     index(cursor.offset(), cursor.key());
 * }
 * }</pre>
 *
 * <p>Not thread-safe.
 */
public final class RecordCursor {
    static final int NOT_COMPRESSED = -1;

    private final byte[] array;
    /** The array index that error messages report as position 0. */
    private final int origin;

    private final int compressedAt;

    private final int sectionEnd;
    private final int batchBytes;
    private final int count;
    private final int lastOffsetDelta;
    private final long baseOffset;
    private final long baseTimestampMillis;
    private final long maxTimestampMillis;
    private final boolean logAppendTime;

    /** The array index of the next byte to read. */
    private int at;

    private int index = -1;
    private int offsetDelta = -1;
    private int recordStart;
    private long timestampMillis;
    private int contentAt;
    private int keyAt;
    private int keySize;
    private int valueAt;
    private int valueSize;
    private int headersAt;
    private int headerCount;

    /**
     * Creates a cursor over a batch whose header {@link RecordBatch} has validated.
     *
     * @param section the uncompressed records
     * @param origin the index in the section's array that error messages report as position 0
     * @param compressedAt the position to report for all errors, because records in a compressed batch have no position
     *     of their own; or {@link #NOT_COMPRESSED}
     */
    RecordCursor(RecordBatch batch, Bytes section, int origin, int compressedAt) {
        this.array = section.unsafeArray();
        this.origin = origin;
        this.compressedAt = compressedAt;
        this.at = section.unsafeOffset();
        this.sectionEnd = at + section.size();
        this.batchBytes = section.size();
        this.recordStart = at;
        this.count = batch.recordCount();
        this.lastOffsetDelta = batch.lastOffsetDelta();
        this.baseOffset = batch.baseOffset();
        this.baseTimestampMillis = batch.baseTimestampMillis();
        this.maxTimestampMillis = batch.maxTimestampMillis();
        this.logAppendTime = batch.timestampType() == TimestampType.LOG_APPEND_TIME;
    }

    /** Returns whether there is another record for {@link #next()} to read. That record may be invalid. */
    public boolean hasNext() {
        return index + 1 < count;
    }

    /**
     * Advances to the next record and fully validates it.
     *
     * @return false if there are no more records
     * @throws CorruptRecordBatchException BAD_LENGTH, BAD_VARINT, BAD_COUNT, BAD_OFFSET, BAD_ATTRIBUTES or
     *     BAD_TIMESTAMP; the cursor is unusable afterwards
     */
    public boolean next() {
        if (!hasNext()) {
            return false;
        }
        index++;
        recordStart = at;
        int length = readVarint(sectionEnd);
        if (length < BatchLayout.RECORD_SIZE_MIN - 1 || length > sectionEnd - at) {
            throw corrupt(
                    Reason.BAD_LENGTH,
                    "invalid record length " + length + " with " + (sectionEnd - at) + " bytes remaining");
        }
        int end = at + length;
        if (array[at] != 0) {
            throw corrupt(Reason.BAD_ATTRIBUTES, "unknown record attributes " + array[at]);
        }
        at++;
        readTimestamp(end);
        readOffsetDelta(end);
        contentAt = at;
        keySize = readLength(end, "key");
        keyAt = skip(keySize);
        valueSize = readLength(end, "value");
        valueAt = skip(valueSize);
        headerCount = readVarint(end);
        headersAt = at;
        skipHeaders(end);
        if (at != end) {
            throw corrupt(Reason.BAD_LENGTH, (end - at) + " bytes are left over in the record");
        }
        if (!hasNext() && at != sectionEnd) {
            throw corrupt(Reason.BAD_LENGTH, (sectionEnd - at) + " bytes are left over after the last record");
        }
        return true;
    }

    public long offset() {
        return baseOffset + offsetDelta;
    }

    /**
     * Returns the record's timestamp, the batch's log append time if it has one, or {@link RecordBatch#NO_TIMESTAMP}.
     */
    public long timestampMillis() {
        return logAppendTime ? maxTimestampMillis : timestampMillis;
    }

    /** Returns the key as a slice of the batch. */
    public @Nullable Bytes key() {
        return slice(keyAt, keySize);
    }

    /** Returns the value as a slice of the batch. */
    public @Nullable Bytes value() {
        return slice(valueAt, valueSize);
    }

    public int headerCount() {
        return headerCount;
    }

    /** Returns the approximate heap size of {@link #toRecord}, including the bytes that it refers to. */
    public long heapBytes() {
        return sizeInBytes() + (1L + headerCount) * RecordLimits.OBJECT_BYTES;
    }

    /** Returns the uncompressed size of all records of the batch. */
    public int batchBytes() {
        return batchBytes;
    }

    /** Throws BAD_HEADER_KEY unless decoding preserves all header keys. */
    void validateHeaderKeys() {
        at = headersAt; // The last header ends where the record ends.
        for (int i = 0; i < headerCount; i++) {
            int size = readVarint(sectionEnd);
            if (!Utf8.isValid(array, skip(size), size)) {
                throw corrupt(
                        Reason.BAD_HEADER_KEY,
                        "the key of header " + i + " is not UTF-8; put binary data in the value");
            }
            skip(readVarint(sectionEnd));
        }
    }

    /**
     * Decodes the headers on each call. Malformed UTF-8 in a stored key becomes {@code ?}, because
     * U+FFFD would triple the size of a copy.
     */
    public List<Header> headers() {
        if (headerCount == 0) {
            return List.of();
        }
        int resume = at;
        at = headersAt;
        Header[] headers = new Header[headerCount]; // next() has already validated the count and the headers.
        for (int i = 0; i < headers.length; i++) {
            int nameSize = readVarint(sectionEnd);
            String name = Bytes.wrap(array, at, nameSize).toUtf8();
            if (name.indexOf('\ufffd') >= 0 && !Utf8.isValid(array, at, nameSize)) {
                name = name.replace('\ufffd', '?');
            }
            at += nameSize;
            int size = readVarint(sectionEnd);
            headers[i] = new Header(name, slice(at, size));
            skip(size);
        }
        at = resume;
        return List.of(headers);
    }

    /** Returns the value of the last header with this key, or null. It does not decode the other headers. */
    public @Nullable Bytes lastHeader(Bytes key) {
        int from = key.unsafeOffset();
        int foundAt = 0;
        int foundSize = -1;
        at = headersAt; // The last header ends where the record ends.
        for (int i = 0; i < headerCount; i++) {
            int nameAt = skip(readVarint(sectionEnd));
            boolean matches = Arrays.equals(array, nameAt, at, key.unsafeArray(), from, from + key.size());
            int size = readVarint(sectionEnd);
            if (matches) {
                foundAt = at;
                foundSize = size;
            }
            skip(size);
        }
        return slice(foundAt, foundSize);
    }

    /** Returns the current record, backed by slices of the batch. */
    public StoredRecord toRecord() {
        return new StoredRecord(offset(), timestampMillis(), key(), value(), headers());
    }

    /** Returns the encoded size of the record, including its length field. */
    public int sizeInBytes() {
        return at - recordStart;
    }

    /** Returns the encoded key, value and headers. */
    Bytes content() {
        return Bytes.wrap(array, contentAt, at - contentAt);
    }

    /** Writes the encoded record, including its length field. */
    void writeTo(ByteArrayOutputStream out) {
        out.write(array, recordStart, sizeInBytes());
    }

    /** Offsets must increase and leave room for the remaining records. Only a compacted batch has room for gaps. */
    private void readOffsetDelta(int end) {
        int min = offsetDelta + 1;
        int max = lastOffsetDelta - (count - 1 - index);
        offsetDelta = readVarint(end);
        if (offsetDelta < min || offsetDelta > max) {
            throw corrupt(
                    Reason.BAD_OFFSET,
                    "offset delta " + offsetDelta + " instead of " + min + (min == max ? "" : " to " + max));
        }
    }

    private void readTimestamp(int end) {
        long delta = readVarlong(end);
        timestampMillis = baseTimestampMillis + delta;
        // A sum that overflows is also less than -1. From -1 to Long.MAX_VALUE, the delta itself has overflowed and the
        // sum is correct. With log append time, the delta is left over from the producer's clock: it must be decodable
        // but is ignored.
        if (!logAppendTime && timestampMillis < RecordBatch.NO_TIMESTAMP) {
            throw corrupt(
                    Reason.BAD_TIMESTAMP,
                    "timestamp delta " + delta + " is out of range for base timestamp " + baseTimestampMillis);
        }
    }

    private void skipHeaders(int end) {
        if (headerCount < 0 || headerCount > (end - at) / BatchLayout.HEADER_SIZE_MIN) {
            throw corrupt(
                    Reason.BAD_COUNT,
                    "invalid header count " + headerCount + " with " + (end - at) + " bytes remaining");
        }
        for (int i = 0; i < headerCount; i++) {
            int nameSize = readLength(end, "header key");
            if (nameSize < 0) {
                throw corrupt(Reason.BAD_LENGTH, "the key of header " + i + " is null");
            }
            skip(nameSize);
            skip(readLength(end, "header value"));
        }
    }

    /** Reads the length of a field that must not extend past {@code end}. A length of -1 means null. */
    private int readLength(int end, String fieldName) {
        int length = readVarint(end);
        if (length < -1 || length > end - at) {
            throw corrupt(
                    Reason.BAD_LENGTH,
                    "invalid " + fieldName + " length " + length + " with " + (end - at)
                            + " bytes remaining in the record");
        }
        return length;
    }

    /** Skips a field of the given size (-1 for null) and returns its start position. */
    private int skip(int size) {
        int from = at;
        at += Math.max(size, 0);
        return from;
    }

    private @Nullable Bytes slice(int from, int size) {
        return size < 0 ? null : Bytes.wrap(array, from, size);
    }

    private int readVarint(int end) {
        int raw = 0;
        for (int shift = 0; ; shift += 7) {
            byte b = readVarintByte(end);
            if (shift == 28 && (b & 0xf0) != 0) {
                throw corrupt(Reason.BAD_VARINT, "varint exceeds 32 bits");
            }
            raw |= (b & 0x7f) << shift;
            if (b >= 0) {
                return raw >>> 1 ^ -(raw & 1);
            }
        }
    }

    private long readVarlong(int end) {
        long raw = 0;
        for (int shift = 0; ; shift += 7) {
            byte b = readVarintByte(end);
            if (shift == 63 && (b & 0xfe) != 0) {
                throw corrupt(Reason.BAD_VARINT, "varlong exceeds 64 bits");
            }
            raw |= (b & 0x7fL) << shift;
            if (b >= 0) {
                return raw >>> 1 ^ -(raw & 1);
            }
        }
    }

    private byte readVarintByte(int end) {
        if (at >= end) {
            throw corrupt(Reason.BAD_LENGTH, "varint is truncated");
        }
        return array[at++];
    }

    /** Creates an exception that reports the position and index of the current record, which a user can look up. */
    private CorruptRecordBatchException corrupt(Reason reason, String detail) {
        int position = compressedAt == NOT_COMPRESSED ? recordStart - origin : compressedAt;
        return new CorruptRecordBatchException(reason, position, "record " + index + " of " + count + ": " + detail);
    }
}
