package io.millrace.client.internal.producer;

import io.millrace.protocol.v1.Transaction;
import org.jspecify.annotations.Nullable;

/**
 * The producer id, epoch and next sequence number of one partition of an idempotent producer. The leader uses them to
 * detect retried batches. A partition keeps its producer id until the epochs are exhausted, because a new id starts an
 * unrelated sequence. In a transaction, the coordinator chooses the id and the epoch, and they never change.
 * Guarded by its {@link PartitionAccumulator}.
 */
final class SequenceTracker {
    static final long NO_PRODUCER = -1;

    private final boolean transactional;
    private long producerId = NO_PRODUCER;
    private long exhaustedProducerId = NO_PRODUCER;
    private short epoch;
    private int nextSequence;

    SequenceTracker() {
        this(null);
    }

    SequenceTracker(@Nullable Transaction transaction) {
        transactional = transaction != null;
        if (transaction != null) {
            producerId = transaction.getProducerId();
            epoch = (short) transaction.getProducerEpoch();
        }
    }

    boolean isTransactional() {
        return transactional;
    }

    /** Continues with the sequence of a batch that was definitely not written. */
    void rewindTo(ProducerBatch batch) {
        nextSequence = batch.baseSequence();
    }

    boolean needsProducerId() {
        return producerId == NO_PRODUCER;
    }

    /** Returns the producer id that this partition must no longer use, or {@link #NO_PRODUCER} if there is none. */
    long exhaustedProducerId() {
        return exhaustedProducerId;
    }

    /** Starts a new sequence with the given producer id. */
    void startSequence(long newProducerId) {
        producerId = newProducerId;
        epoch = 0;
        nextSequence = 0;
    }

    /** Assigns the producer id, the epoch and the next sequence numbers to a batch. */
    void assignSequence(ProducerBatch batch) {
        batch.setSequence(producerId, epoch, nextSequence);
        if (transactional) {
            batch.markTransactional();
        }
        nextSequence = nextSequence + batch.recordCount() & Integer.MAX_VALUE;
    }

    /**
     * Starts the next epoch. Once a batch of the new epoch is written, the leader rejects any batch of an earlier epoch
     * that is still in flight.
     */
    void bumpEpoch() {
        nextSequence = 0;
        if (epoch < Short.MAX_VALUE) {
            epoch++;
        } else {
            abandonProducerId();
        }
    }

    /**
     * Discards the producer id, for example because the leader has seen a later epoch of it. A new id is then needed.
     */
    void abandonProducerId() {
        exhaustedProducerId = producerId;
        producerId = NO_PRODUCER;
    }
}
