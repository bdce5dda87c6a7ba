package io.millrace.client.internal.consumer;

import com.google.protobuf.ByteString;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.Futures;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionUnavailableException;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import java.util.Iterator;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The batches that one fetch returned for one partition. Records are decoded lazily, and only one batch is decompressed
 * at a time.
 */
final class FetchedBatches {
    /** The heap size of decoded records at which a fetch or poll returns. The fetched size does not bound it. */
    static final int DECODED_BYTES_MAX = 32 << 20;

    private final TopicPartition partition;
    private final long fromOffset;
    private final int sizeBytes;
    private final long endOffset;
    private final Iterator<RecordBatch> batches;
    private @Nullable RecordCursor records;
    private Compression codec = Compression.NONE;
    private long nextOffset;

    /**
     * Reads the batch headers without decoding any records.
     *
     * @param fromOffset the first offset to return; brokers return whole batches, so the first batch may start earlier
     * @throws MillraceException CORRUPT_BATCH if the bytes are not valid batches
     */
    FetchedBatches(TopicPartition partition, long fromOffset, ByteString encoded) {
        this.partition = partition;
        this.fromOffset = fromOffset;
        this.sizeBytes = encoded.size();
        this.nextOffset = fromOffset;
        Iterable<RecordBatch> all = RecordBatches.iterate(ByteStrings.toBytes(encoded));
        this.batches = all.iterator();
        long end = fromOffset;
        try {
            for (RecordBatch batch : all) {
                end = Math.max(end, batch.nextOffset());
            }
        } catch (CorruptRecordBatchException e) {
            throw corrupt(e);
        }
        this.endOffset = end;
    }

    /** Returns the size of the batches as stored, before decompression. */
    int sizeBytes() {
        return sizeBytes;
    }

    /** Returns the offset after the last record, according to the batch headers. */
    long endOffset() {
        return endOffset;
    }

    /** Returns the codec of the last record that was returned. */
    Compression codec() {
        return codec;
    }

    /** Returns the offset after the last record that was returned. */
    long nextOffset() {
        return nextOffset;
    }

    /**
     * Returns the next record, or null if there are no more.
     *
     * @throws MillraceException CORRUPT_BATCH if a batch fails validation, or COMPRESSION_UNAVAILABLE if its codec
     *     cannot be loaded
     */
    @Nullable RecordCursor next() {
        try {
            while (true) {
                RecordCursor cursor = records;
                while (cursor != null && cursor.next()) {
                    if (cursor.offset() >= fromOffset) {
                        nextOffset = cursor.offset() + 1;
                        return cursor;
                    }
                }
                records = null;
                if (!batches.hasNext()) {
                    nextOffset = endOffset;
                    return null;
                }
                RecordBatch batch = batches.next();
                batch.validateStored();
                codec = batch.compression();
                records = batch.isControl() || batch.nextOffset() <= fromOffset ? null : batch.cursor();
            }
        } catch (CorruptRecordBatchException e) {
            throw corrupt(e);
        } catch (CompressionUnavailableException e) {
            throw Futures.unwrap(e);
        }
    }

    private MillraceException corrupt(CorruptRecordBatchException e) {
        return new MillraceException(
                ErrorCode.CORRUPT_BATCH,
                "corrupt batch in " + partition + " at offset " + nextOffset + ": " + e.getMessage(),
                Map.of("topic", partition.topic(), "partition", Integer.toString(partition.partition())),
                false,
                null,
                e);
    }
}
