package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ProduceResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The records of one partition that are sent together, with their callbacks. Guarded by its
 * {@link PartitionAccumulator}.
 */
final class ProducerBatch {
    private static final int RECORDS_EXPECTED = 16;
    /** The key in an error's metadata that identifies the record for which the broker rejected a batch. */
    private static final String RECORD_INDEX = "record_index";

    final long createdNanos;
    private final int sizeMax;
    private final BatchCompression compression;
    /** Supplies the codecs that the topic allows. Evaluated when the batch is encoded. */
    private final Supplier<CompressionTypes> allowedCodecs;

    private RecordBatchBuilder builder;
    /**
     * One callback per record. Parallel arrays avoid an object per record, of which hundreds of thousands may be
     * pending.
     */
    private final ArrayList<SendCallback> callbacks = new ArrayList<>(RECORDS_EXPECTED);

    private long[] timestampsMillis = new long[RECORDS_EXPECTED];
    private int bufferBytes;
    private boolean atomic;
    private boolean transactional;
    private boolean sequenced;
    private long producerId;
    private short epoch;
    private int baseSequence;
    private @Nullable Bytes encoded;
    /** Whether the encoded bytes use outdated sequence numbers or an outdated codec. */
    private boolean outdated;

    /** Creates an empty batch. Both sizes are in bytes; {@code sizeExpected} only sets the initial capacity. */
    ProducerBatch(
            int sizeMax,
            int sizeExpected,
            BatchCompression compression,
            Supplier<CompressionTypes> allowedCodecs,
            long createdNanos) {
        this.sizeMax = sizeMax;
        this.compression = compression;
        this.allowedCodecs = allowedCodecs;
        this.builder = new RecordBatchBuilder(sizeMax, sizeExpected);
        this.createdNanos = createdNanos;
    }

    /**
     * Appends the record if it fits.
     *
     * @param recordBufferBytes the producer buffer space that the record occupies until this batch completes
     * @param callback receives the record's result
     * @return false if the batch is full
     */
    boolean tryAppend(ProducerRecord record, long timestampMillis, int recordBufferBytes, SendCallback callback) {
        ensureCapacity(); // allocate first, so that no record is ever in the batch without its callback
        if (!builder.tryAppend(timestampMillis, record.key(), record.value(), record.headers())) {
            return false;
        }
        add(timestampMillis, callback);
        bufferBytes += recordBufferBytes;
        return true;
    }

    private void ensureCapacity() {
        callbacks.ensureCapacity(callbacks.size() + 1);
        if (callbacks.size() == timestampsMillis.length) {
            timestampsMillis = Arrays.copyOf(timestampsMillis, 2 * timestampsMillis.length);
        }
    }

    private void add(long timestampMillis, SendCallback callback) {
        timestampsMillis[callbacks.size()] = timestampMillis;
        callbacks.add(callback);
    }

    /** Forbids splitting the batch, so that all of its records are written or none is. */
    void markAtomic() {
        atomic = true;
    }

    void markTransactional() {
        transactional = true;
    }

    int baseSequence() {
        return baseSequence;
    }

    boolean isAtomic() {
        return atomic;
    }

    int recordCount() {
        return callbacks.size();
    }

    /** Returns the uncompressed size. */
    int sizeBytes() {
        return builder.sizeInBytes();
    }

    int bufferBytes() {
        return bufferBytes;
    }

    /**
     * Sets the producer id, epoch and base sequence of an idempotent producer. May be called again only if the batch
     * was definitely not written with its previous sequence.
     */
    void setSequence(long producer, short producerEpoch, int sequence) {
        producerId = producer;
        epoch = producerEpoch;
        baseSequence = sequence;
        sequenced = true;
        invalidateEncoding();
    }

    /** Causes re-encoding before the next attempt. The batch must definitely not have been written. */
    void invalidateEncoding() {
        outdated = encoded != null;
    }

    boolean hasSequence() {
        return sequenced;
    }

    /**
     * Clears the sequence, so that a new one is assigned. The batch must definitely not have been written with the old
     * one.
     */
    void clearSequence() {
        sequenced = false;
    }

    /**
     * Returns the encoded batch, which is identical for every attempt. No records can be appended after the first call.
     */
    Bytes encoded() {
        Bytes before = encoded;
        if (before != null && !outdated) {
            return before;
        }
        if (before != null) {
            builder = toBuilder(before);
            encoded = null;
            outdated = false;
        }
        if (transactional) {
            builder.transactional(producerId, epoch, baseSequence);
        } else if (sequenced) {
            builder.producer(producerId, epoch, baseSequence);
        }
        Bytes bytes = builder.build(CodecSelection.forSize(compression, builder.sizeInBytes()), allowedCodecs.get());
        encoded = bytes;
        return bytes;
    }

    private RecordBatchBuilder toBuilder(Bytes batch) {
        RecordBatchBuilder records = new RecordBatchBuilder(sizeMax);
        for (StoredRecord record : RecordBatch.at(batch, 0).records()) {
            append(records, record);
        }
        return records;
    }

    /**
     * Splits the batch into two halves, preserving the record order.
     *
     * @throws IllegalStateException if the batch has only one record
     */
    List<ProducerBatch> split() {
        if (recordCount() < 2) {
            throw new IllegalStateException("cannot split a batch with a single record");
        }
        Bytes whole = encoded();
        int halfBytes = whole.size() / 2;
        ProducerBatch first = new ProducerBatch(sizeMax, halfBytes, compression, allowedCodecs, createdNanos);
        ProducerBatch second = new ProducerBatch(sizeMax, halfBytes, compression, allowedCodecs, createdNanos);
        int index = 0;
        for (StoredRecord record : RecordBatch.at(whole, 0).records()) {
            ProducerBatch half = index < recordCount() / 2 ? first : second;
            append(half.builder, record);
            half.ensureCapacity();
            half.add(timestampsMillis[index], callbacks.get(index));
            index++;
        }
        // Only the sum of the two reservations has to be exact.
        first.bufferBytes = bufferBytes / 2;
        second.bufferBytes = bufferBytes - first.bufferBytes;
        return List.of(first, second);
    }

    private static void append(RecordBatchBuilder to, StoredRecord record) {
        if (!to.tryAppend(record.timestampMillis(), record.key(), record.value(), record.headers())) {
            throw new IllegalStateException("a record no longer fits into its batch after re-encoding");
        }
    }

    boolean hasAwaitedCallback() {
        return callbacks.stream().anyMatch(NestedCallback::mayBeAwaited);
    }

    void acknowledge(String topic, ProduceResponse response, Predicate<SendCallback> selected) {
        long offset = response.getBaseOffset();
        FlushPolicy.When flush = flushPolicyOf(response);
        int duplicates = 0;
        for (int index = 0; index < callbacks.size(); index++) {
            boolean duplicate = duplicates < response.getDuplicatesCount()
                    && response.getDuplicates(duplicates).getRecord() == index;
            long recordOffset = duplicate ? response.getDuplicates(duplicates++).getOffset() : offset++;
            RecordMetadata metadata = new RecordMetadata(
                    topic, response.getPartition(), recordOffset, timestampsMillis[index], flush, duplicate);
            if (selected.test(callbacks.get(index))) {
                CallbackInvocation.run(callbacks.get(index), metadata, null);
            }
        }
    }

    private static FlushPolicy.When flushPolicyOf(ProduceResponse response) {
        return switch (response.getFlushPolicy()) {
            case COMMIT -> FlushPolicy.When.COMMIT;
            case INTERVAL -> FlushPolicy.When.INTERVAL;
            case OS, UNRECOGNIZED -> FlushPolicy.When.OS; // a policy from a later version: assume the weakest guarantee
        };
    }

    void fail(MillraceException failure, Predicate<SendCallback> selected) {
        String invalidIndex = atomic ? failure.metadata().get(RECORD_INDEX) : null;
        MillraceException othersFailure = invalidIndex == null ? failure : aborted(invalidIndex, failure);
        for (int i = 0; i < callbacks.size(); i++) {
            boolean isInvalid = invalidIndex != null && invalidIndex.equals(Integer.toString(i));
            if (selected.test(callbacks.get(i))) {
                CallbackInvocation.run(callbacks.get(i), null, isInvalid ? failure : othersFailure);
            }
        }
    }

    private static MillraceException aborted(String invalidIndex, MillraceException cause) {
        return new MillraceException(
                ErrorCode.BATCH_ABORTED,
                "The atomic batch was rejected because record " + invalidIndex + " is invalid (" + cause.getMessage()
                        + "). Fix or remove that record and send the batch again",
                Map.of(RECORD_INDEX, invalidIndex),
                cause.isOutcomeUnknown(),
                null,
                cause);
    }
}
