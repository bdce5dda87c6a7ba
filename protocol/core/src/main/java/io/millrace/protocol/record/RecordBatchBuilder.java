package io.millrace.protocol.record;

import static io.millrace.protocol.record.BatchLayout.putInt;
import static io.millrace.protocol.record.BatchLayout.putLong;
import static io.millrace.protocol.record.BatchLayout.putShort;

import io.millrace.protocol.Bytes;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.zip.Deflater;
import org.jspecify.annotations.Nullable;

/**
 * A builder for one batch of bounded size. Records are written directly into a single growing array.
 *
 * <pre>{@code
 * var builder = new RecordBatchBuilder(maxBytes);
 * if (!builder.tryAppend(now, key, value, headers)) {
 *     send(builder.build()); // The batch is full; this record starts the next one.
 * }
 * }</pre>
 *
 * <p>Offsets start at 0 until the leader assigns them ({@link RecordBatches#assignOffsets}). Not thread-safe.
 */
public final class RecordBatchBuilder {
    private static final int CAPACITY_INITIAL = 1024;

    private final int sizeMax;
    private byte[] array;
    /** The write position, which is also the current size of the batch. */
    private int end = BatchLayout.RECORDS;

    private int count;
    /** The number of offsets so far, including skipped ones. */
    private int offsetCount;

    private long baseTimestampMillis;
    private long maxTimestampMillis = RecordBatch.NO_TIMESTAMP;
    private long producerId = RecordBatch.NO_PRODUCER_ID;
    private short producerEpoch = RecordBatch.NO_PRODUCER_EPOCH;
    private int baseSequence = RecordBatch.NO_SEQUENCE;
    private int attributes;
    private int gzipLevel = Deflater.DEFAULT_COMPRESSION;
    private boolean built;

    /**
     * Creates an empty batch.
     *
     * @param sizeMax the maximum batch size in bytes, including the header ({@link RecordBatch#HEADER_SIZE})
     * @throws IllegalArgumentException if the maximum is smaller than the header
     */
    public RecordBatchBuilder(int sizeMax) {
        this(sizeMax, CAPACITY_INITIAL);
    }

    /**
     * Creates an empty batch and preallocates the expected size.
     *
     * @throws IllegalArgumentException see {@link #RecordBatchBuilder(int)}
     */
    public RecordBatchBuilder(int sizeMax, int expectedSize) {
        if (sizeMax < RecordBatch.HEADER_SIZE) {
            throw new IllegalArgumentException(
                    "maximum batch size must be at least " + RecordBatch.HEADER_SIZE + " bytes, but is " + sizeMax);
        }
        this.sizeMax = sizeMax;
        this.array = new byte[Math.min(sizeMax, Math.max(CAPACITY_INITIAL, expectedSize))];
    }

    /**
     * Returns the size of a batch that contains only this record. Message size limits are checked against this value.
     *
     * @return the size in bytes, which may exceed {@code 2^31}
     */
    public static long sizeOfBatchOf(@Nullable Bytes key, @Nullable Bytes value, List<Header> headers) {
        return RecordBatch.HEADER_SIZE + withLength(sizeOfBody(0, 0, key, value, headers));
    }

    /**
     * Appends a record if it fits.
     *
     * @param timestampMillis milliseconds since the epoch, or {@link RecordBatch#NO_TIMESTAMP}
     * @return false if the batch would exceed its maximum size, in which case it is unchanged. A record that does not
     *     fit into an empty batch can never be appended; see {@link #sizeOfBatchOf}
     * @throws IllegalArgumentException if the timestamp is less than -1
     * @throws IllegalStateException after {@link #build()}
     */
    public boolean tryAppend(long timestampMillis, @Nullable Bytes key, @Nullable Bytes value, List<Header> headers) {
        requireNotBuilt();
        if (timestampMillis < RecordBatch.NO_TIMESTAMP) {
            throw new IllegalArgumentException(
                    "timestamp must be 0 or greater, or -1 for none, but is " + timestampMillis);
        }
        // Both values are at least -1, so the delta overflows only from -1 to Long.MAX_VALUE. Adding it to the base
        // reverses that overflow.
        long timestampDelta = count == 0 ? 0 : timestampMillis - baseTimestampMillis;
        long body = sizeOfBody(timestampDelta, offsetCount, key, value, headers);
        long size = end + withLength(body);
        if (size > sizeMax) {
            return false;
        }
        startRecord(body, timestampMillis);
        write(key, value, headers);
        return true;
    }

    /**
     * Leaves a gap, so that the next record or the end of the batch has this relative offset. Brokers accept such a batch
     * only as an import.
     *
     * @throws IllegalArgumentException if the batch already has more offsets
     */
    public void skipTo(int offsetDelta) {
        requireNotBuilt();
        if (offsetDelta < offsetCount) {
            throw new IllegalArgumentException(
                    "offsets must increase, but " + offsetDelta + " is below " + offsetCount);
        }
        offsetCount = offsetDelta;
    }

    /**
     * Returns the size that the batch would have with this record, regardless of whether it fits.
     *
     * @return the size in bytes, which may exceed {@code 2^31}
     */
    public long sizeWith(long timestampMillis, @Nullable Bytes key, @Nullable Bytes value, List<Header> headers) {
        long timestampDelta = count == 0 ? 0 : timestampMillis - baseTimestampMillis;
        return end + withLength(sizeOfBody(timestampDelta, offsetCount, key, value, headers));
    }

    /**
     * Sets the idempotent producer's id, epoch and sequence number. May be called at any time before the batch is
     * built, because a producer assigns sequence numbers when it sends a batch.
     *
     * @param baseSequence the sequence number of the first record
     * @throws IllegalArgumentException if an argument is negative
     * @throws IllegalStateException after {@link #build()}
     */
    public RecordBatchBuilder producer(long producerId, short producerEpoch, int baseSequence) {
        requireNotBuilt();
        if (producerId < 0 || producerEpoch < 0 || baseSequence < 0) {
            throw new IllegalArgumentException("producer id, epoch and sequence must not be negative, but are "
                    + producerId + ", " + producerEpoch + " and " + baseSequence);
        }
        this.producerId = producerId;
        this.producerEpoch = producerEpoch;
        this.baseSequence = baseSequence;
        return this;
    }

    /**
     * Makes this a batch of a transaction. May be called at any time before the batch is built.
     *
     * @param baseSequence the sequence number of the first record, or {@link RecordBatch#NO_SEQUENCE} for a batch that
     *     a broker builds from plain records. A leader cannot detect a retry of such a batch.
     * @throws IllegalArgumentException if any other value is negative
     * @throws IllegalStateException after {@link #build()}
     */
    public RecordBatchBuilder transactional(long producerId, short producerEpoch, int baseSequence) {
        producer(producerId, producerEpoch, baseSequence == RecordBatch.NO_SEQUENCE ? 0 : baseSequence);
        this.baseSequence = baseSequence;
        attributes |= BatchLayout.TRANSACTIONAL_BIT;
        return this;
    }

    RecordBatchBuilder control(long producerId, short producerEpoch) {
        attributes |= BatchLayout.CONTROL_BIT;
        return transactional(producerId, producerEpoch, RecordBatch.NO_SEQUENCE);
    }

    public int recordCount() {
        return count;
    }

    /** Returns the current uncompressed size of the batch. */
    public int sizeInBytes() {
        return end;
    }

    /**
     * Builds the uncompressed batch. The result takes over the builder's array, so the builder cannot be used
     * afterwards.
     *
     * @throws IllegalStateException if the batch is empty or has already been built
     */
    public Bytes build() {
        return build(Compression.NONE);
    }

    /**
     * Builds the batch, compressing it if that makes it smaller. The builder cannot be used afterwards.
     *
     * @throws IllegalStateException if the batch is empty or has already been built
     */
    public Bytes build(Compression preferred) {
        return build(preferred, CompressionTypes.ANY);
    }

    /**
     * Builds the batch with the preferred codec, or with another codec if the preferred one is not allowed. If
     * compression is mandatory and does not reduce the size, the batch may exceed its maximum size. The builder cannot
     * be used afterwards.
     *
     * @throws IllegalStateException if the batch is empty or has already been built
     */
    public Bytes build(Compression preferred, CompressionTypes types) {
        requireNotBuilt();
        if (offsetCount == 0) {
            throw new IllegalStateException("a batch must have at least one record");
        }
        built = true;
        Compression closest = types.closestTo(preferred);
        Compression compression = compress(closest, !types.allows(Compression.NONE)) ? closest : Compression.NONE;
        putLong(array, BatchLayout.BASE_OFFSET, 0);
        putInt(array, BatchLayout.BATCH_LENGTH, end - BatchLayout.LENGTH_OVERHEAD);
        putInt(array, BatchLayout.PARTITION_LEADER_EPOCH, RecordBatch.NO_LEADER_EPOCH);
        array[BatchLayout.MAGIC] = BatchLayout.MAGIC_V2;
        putShort(array, BatchLayout.ATTRIBUTES, (short) (attributes | compression.id()));
        putInt(array, BatchLayout.LAST_OFFSET_DELTA, offsetCount - 1);
        putLong(array, BatchLayout.BASE_TIMESTAMP, baseTimestampMillis);
        putLong(array, BatchLayout.MAX_TIMESTAMP, maxTimestampMillis);
        putLong(array, BatchLayout.PRODUCER_ID, producerId);
        putShort(array, BatchLayout.PRODUCER_EPOCH, producerEpoch);
        putInt(array, BatchLayout.BASE_SEQUENCE, baseSequence);
        putInt(array, BatchLayout.RECORD_COUNT, count);
        putInt(array, BatchLayout.CRC, BatchLayout.crcOf(array, 0, end));
        return Bytes.wrap(array, 0, end);
    }

    /**
     * Replaces the records with their compressed form if that is smaller or compression is mandatory. Returns whether
     * it did.
     */
    private boolean compress(Compression preferred, boolean mandatory) {
        if (preferred == Compression.NONE) {
            return false;
        }
        int uncompressedSize = end - BatchLayout.RECORDS;
        Bytes compressed =
                Codec.compress(preferred, Bytes.wrap(array, BatchLayout.RECORDS, uncompressedSize), gzipLevel);
        if (compressed.size() >= uncompressedSize && !mandatory) {
            return false;
        }
        if (BatchLayout.RECORDS + compressed.size() > array.length) {
            array = Arrays.copyOf(array, BatchLayout.RECORDS + compressed.size());
        }
        compressed.copyTo(array, BatchLayout.RECORDS);
        end = BatchLayout.RECORDS + compressed.size();
        return true;
    }

    /**
     * Copies some records into a batch with consecutive offsets, the same codec and no producer. It costs about as much as
     * validating the batch did, because it creates no objects for headers and uses gzip's fastest level.
     *
     * @param keep tests the index of a record in the batch, and must accept at least one
     */
    public static Bytes copyOf(RecordBatch batch, IntPredicate keep) {
        RecordBatchBuilder builder = new RecordBatchBuilder(Integer.MAX_VALUE);
        builder.gzipLevel = Deflater.BEST_SPEED;
        RecordCursor records = batch.cursor(Integer.MAX_VALUE);
        for (int index = 0; records.next(); index++) {
            if (keep.test(index)) {
                builder.appendEncoded(records.timestampMillis(), records.content());
            }
        }
        return builder.build(batch.compression(), new CompressionTypes(Set.of(batch.compression())));
    }

    private void appendEncoded(long timestampMillis, Bytes content) {
        long timestampDelta = count == 0 ? 0 : timestampMillis - baseTimestampMillis;
        startRecord(1L + Varint.sizeOf(timestampDelta) + Varint.sizeOf(offsetCount) + content.size(), timestampMillis);
        content.copyTo(array, end);
        end += content.size();
    }

    /** Counts a record, and writes the fields before its key. */
    private void startRecord(long body, long timestampMillis) {
        ensureCapacity((int) (end + withLength(body)));
        if (count++ == 0) {
            baseTimestampMillis = timestampMillis;
        }
        maxTimestampMillis = Math.max(maxTimestampMillis, timestampMillis);
        end = Varint.write(array, end, body);
        array[end++] = 0; // Attributes.
        end = Varint.write(array, end, timestampMillis - baseTimestampMillis);
        end = Varint.write(array, end, offsetCount++);
    }

    private void write(@Nullable Bytes key, @Nullable Bytes value, List<Header> headers) {
        end = writeBytes(end, key);
        end = writeBytes(end, value);
        end = Varint.write(array, end, headers.size());
        for (Header header : headers) {
            end = Varint.write(array, end, Utf8.sizeOf(header.key()));
            end = Utf8.write(array, end, header.key());
            end = writeBytes(end, header.value());
        }
    }

    private int writeBytes(int at, @Nullable Bytes bytes) {
        if (bytes == null) {
            return Varint.write(array, at, -1);
        }
        int contentAt = Varint.write(array, at, bytes.size());
        bytes.copyTo(array, contentAt);
        return contentAt + bytes.size();
    }

    private static long sizeOfBody(
            long timestampDelta, int offsetDelta, @Nullable Bytes key, @Nullable Bytes value, List<Header> headers) {
        long size = 1 + Varint.sizeOf(timestampDelta) + Varint.sizeOf(offsetDelta) + sizeOf(key) + sizeOf(value);
        size += Varint.sizeOf(headers.size());
        for (Header header : headers) {
            size += withLength(Utf8.sizeOf(header.key())) + sizeOf(header.value());
        }
        return size;
    }

    private static long sizeOf(@Nullable Bytes bytes) {
        return bytes == null ? Varint.sizeOf(-1) : withLength(bytes.size());
    }

    private static long withLength(long size) {
        return Varint.sizeOf(size) + size;
    }

    private void ensureCapacity(int size) {
        if (size > array.length) {
            long doubled = Math.min(2L * array.length, sizeMax);
            array = Arrays.copyOf(array, (int) Math.max(doubled, size));
        }
    }

    private void requireNotBuilt() {
        if (built) {
            throw new IllegalStateException("the batch has already been built");
        }
    }
}
