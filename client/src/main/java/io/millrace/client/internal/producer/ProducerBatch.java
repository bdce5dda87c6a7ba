package io.millrace.client.internal.producer;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.RecordPosition;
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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Records of one partition that travel together, and who is to hear of them. Guarded by its {@link PartitionQueue}. */
final class ProducerBatch {
    private static final int RECORDS_EXPECTED = 16;
    /** The key in an error's metadata that identifies the record for which the broker rejected a batch. */
    private static final String RECORD_INDEX = "record_index";

    final long createdNanos;
    private final int sizeMax;
    private final BatchCompression compression;
    /** What the topic takes; asked when the batch is encoded. */
    private final Supplier<CompressionTypes> types;

    private RecordBatchBuilder builder;
    /** For each record. Not objects of their own: there may be hundreds of thousands on their way. */
    private final ArrayList<SendCallback> outcomes = new ArrayList<>(RECORDS_EXPECTED);

    private long[] timestampsMillis = new long[RECORDS_EXPECTED];
    private int bufferBytes;
    private boolean atomic;
    private boolean numbered;
    private long producerId;
    private short epoch;
    private int baseSequence;
    private @Nullable Bytes encoded;
    /** It was encoded by what is known no more. */
    private boolean outdated;

    /** @param sizeExpected in bytes, about */
    ProducerBatch(
            int sizeMax,
            int sizeExpected,
            BatchCompression compression,
            Supplier<CompressionTypes> types,
            long createdNanos) {
        this.sizeMax = sizeMax;
        this.compression = compression;
        this.types = types;
        this.builder = new RecordBatchBuilder(sizeMax, sizeExpected);
        this.createdNanos = createdNanos;
    }

    /**
     * Takes the record, if there is room for it.
     *
     * @param recordBufferBytes what it takes of the producer's buffer until this batch is done
     * @param outcome is told what becomes of it
     * @return false if there is not
     */
    boolean tryAppend(ProducerRecord record, long timestampMillis, int recordBufferBytes, SendCallback outcome) {
        makeRoom(); // first: whatever is in the batch must have somebody to tell
        if (!builder.tryAppend(timestampMillis, record.key(), record.value(), record.headers())) {
            return false;
        }
        add(timestampMillis, outcome);
        bufferBytes += recordBufferBytes;
        return true;
    }

    private void makeRoom() {
        outcomes.ensureCapacity(outcomes.size() + 1);
        if (outcomes.size() == timestampsMillis.length) {
            timestampsMillis = Arrays.copyOf(timestampsMillis, 2 * timestampsMillis.length);
        }
    }

    private void add(long timestampMillis, SendCallback outcome) {
        timestampsMillis[outcomes.size()] = timestampMillis;
        outcomes.add(outcome);
    }

    /** Forbids splitting the batch, so that all of its records are written or none is. */
    void markAtomic() {
        atomic = true;
    }

    boolean isAtomic() {
        return atomic;
    }

    int recordCount() {
        return outcomes.size();
    }

    /** Without compression. */
    int sizeBytes() {
        return builder.sizeInBytes();
    }

    int bufferBytes() {
        return bufferBytes;
    }

    /** Numbers it for an idempotent producer, before it is encoded, or anew if it was surely not written under other numbers. */
    void number(long producer, short producerEpoch, int sequence) {
        producerId = producer;
        epoch = producerEpoch;
        baseSequence = sequence;
        numbered = true;
        encodeAnew();
    }

    /** It was surely not written, and is to be encoded by what is known next time. */
    void encodeAnew() {
        outdated = encoded != null;
    }

    boolean isNumbered() {
        return numbered;
    }

    /** It was surely not written under these, and is to get others. */
    void forgetNumbers() {
        numbered = false;
    }

    /** The encoded batch, the same at every attempt; nothing can be appended after the first time. */
    Bytes encoded() {
        Bytes before = encoded;
        if (before != null && !outdated) {
            return before;
        }
        if (before != null) {
            builder = unpacked(before);
            encoded = null;
            outdated = false;
        }
        if (numbered) {
            builder.producer(producerId, epoch, baseSequence);
        }
        Bytes bytes = builder.build(CodecSelection.forSize(compression, builder.sizeInBytes()), types.get());
        encoded = bytes;
        return bytes;
    }

    private RecordBatchBuilder unpacked(Bytes batch) {
        RecordBatchBuilder records = new RecordBatchBuilder(sizeMax);
        for (StoredRecord record : RecordBatch.at(batch, 0).records()) {
            append(records, record);
        }
        return records;
    }

    /**
     * Two batches of half the records each, in order.
     *
     * @throws IllegalStateException if there is only one record
     */
    List<ProducerBatch> split() {
        if (recordCount() < 2) {
            throw new IllegalStateException("one record cannot be split");
        }
        Bytes whole = encoded();
        int halfBytes = whole.size() / 2;
        ProducerBatch first = new ProducerBatch(sizeMax, halfBytes, compression, types, createdNanos);
        ProducerBatch second = new ProducerBatch(sizeMax, halfBytes, compression, types, createdNanos);
        int index = 0;
        for (StoredRecord record : RecordBatch.at(whole, 0).records()) {
            ProducerBatch half = index < recordCount() / 2 ? first : second;
            append(half.builder, record);
            half.makeRoom();
            half.add(timestampsMillis[index], outcomes.get(index));
            index++;
        }
        // The buffer counts records, which both halves share out; to the byte only their sum matters.
        first.bufferBytes = bufferBytes / 2;
        second.bufferBytes = bufferBytes - first.bufferBytes;
        return List.of(first, second);
    }

    private static void append(RecordBatchBuilder to, StoredRecord record) {
        if (!to.tryAppend(record.timestampMillis(), record.key(), record.value(), record.headers())) {
            throw new IllegalStateException("a record does not fit where it did before");
        }
    }

    void acknowledge(String topic, ProduceResponse response) {
        long offset = response.getBaseOffset();
        FlushPolicy.When flush = flushOf(response);
        int duplicates = 0;
        for (int place = 0; place < outcomes.size(); place++) {
            boolean duplicate = duplicates < response.getDuplicatesCount()
                    && response.getDuplicates(duplicates).getRecord() == place;
            long at = duplicate ? response.getDuplicates(duplicates++).getOffset() : offset++;
            RecordPosition position =
                    new RecordPosition(topic, response.getPartition(), at, timestampsMillis[place], flush, duplicate);
            SendCallbacks.complete(outcomes.get(place), position, null);
        }
    }

    private static FlushPolicy.When flushOf(ProduceResponse response) {
        return switch (response.getFlushPolicy()) {
            case COMMIT -> FlushPolicy.When.COMMIT;
            case INTERVAL -> FlushPolicy.When.INTERVAL;
            case OS, UNRECOGNIZED -> FlushPolicy.When.OS; // of a later version: it promises whatever it promises
        };
    }

    void fail(MillraceException failure) {
        String invalidIndex = atomic ? failure.metadata().get(RECORD_INDEX) : null;
        MillraceException ofOthers = invalidIndex == null ? failure : aborted(invalidIndex, failure);
        for (int i = 0; i < outcomes.size(); i++) {
            boolean isInvalid = invalidIndex != null && invalidIndex.equals(Integer.toString(i));
            SendCallbacks.complete(outcomes.get(i), null, isInvalid ? failure : ofOthers);
        }
    }

    private static MillraceException aborted(String invalidIndex, MillraceException cause) {
        return new MillraceException(
                FailureReason.BATCH_ABORTED,
                "The atomic batch was rejected because record " + invalidIndex + " is invalid (" + cause.getMessage()
                        + "). Fix or remove that record and send the batch again",
                Map.of(RECORD_INDEX, invalidIndex),
                cause.isOutcomeUnknown(),
                null,
                cause);
    }
}
