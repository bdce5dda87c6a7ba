package io.millrace.partition.replica.produce;

import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.TransactionUpdate;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.model.Payload;
import java.util.Optional;

/** Reads the producer id, epoch and sequence from batch headers. */
public final class ProducerBatches {
    private ProducerBatches() {}

    /**
     * Returns the producer batch of a request, or empty if the producer is not idempotent. The API layer guarantees
     * that an idempotent request has exactly one batch.
     */
    static Optional<ProducerBatch> of(Payload request) {
        RecordBatch first = first(request);
        return isSequenced(first) ? Optional.of(describe(first)) : Optional.empty();
    }

    /** Returns the first batch of a request. The API layer guarantees that all batches have the same producer. */
    public static RecordBatch first(Payload request) {
        return RecordBatch.at(bytesOf(request), 0);
    }

    /** Returns whether one of the batches is a transaction marker. */
    static boolean containsMarker(Payload batches) {
        for (RecordBatch batch : RecordBatches.iterate(bytesOf(batches))) {
            if (batch.isControl()) {
                return true;
            }
        }
        return false;
    }

    public static boolean isSequenced(RecordBatch batch) {
        return batch.hasProducer() && batch.baseSequence() >= 0 && !batch.isControl();
    }

    /** Returns whether the batch has the records of a transaction or its marker. */
    public static boolean isInTransaction(RecordBatch batch) {
        return batch.hasProducer() && (batch.isTransactional() || batch.isControl());
    }

    /** Returns the header of a batch that has a producer. A batch without a sequence is described as starting at 0. */
    public static ProducerBatch describe(RecordBatch batch) {
        return new ProducerBatch(
                batch.producerId(), batch.producerEpoch(), Math.max(0, batch.baseSequence()), batch.recordCount());
    }

    /** Returns the update of a batch {@link #isInTransaction in a transaction}, given its offsets. */
    public static TransactionUpdate updateOf(RecordBatch batch, long baseOffset, int recordCount) {
        return batch.isControl()
                ? new TransactionUpdate.End(TransactionMarker.of(batch), baseOffset)
                : new TransactionUpdate.Write(
                        batch.producerId(),
                        batch.producerEpoch(),
                        baseOffset,
                        baseOffset + recordCount - 1,
                        batch.maxTimestampMillis());
    }

    private static Bytes bytesOf(Payload payload) {
        return Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }
}
