package io.millrace.partition.replica.produce;

import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.raft.model.Payload;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import java.util.Optional;

/** Reads the producer id, epoch and sequence from batch headers. */
public final class ProducerBatches {
    private ProducerBatches() {}

    /**
     * Returns the producer batch of a request, or empty if the producer is not idempotent. The API layer guarantees
     * that an idempotent request has exactly one batch.
     */
    static Optional<ProducerBatch> of(Payload request) {
        RecordBatch first = RecordBatch.at(bytesOf(request), 0);
        return first.hasProducer() ? Optional.of(describe(first)) : Optional.empty();
    }

    public static ProducerBatch describe(RecordBatch batch) {
        return new ProducerBatch(batch.producerId(), batch.producerEpoch(), batch.baseSequence(), batch.recordCount());
    }

    private static Bytes bytesOf(Payload payload) {
        return Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }
}
