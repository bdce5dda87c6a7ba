package io.millrace.partition.producer;

import static io.millrace.protocol.Idempotence.RETAINED_BATCHES;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one producer in a partition: the latest batches of its latest epoch. It is immutable, so an uncommitted
 * change is rolled back by restoring the previous value.
 *
 * @param batches 1 to {@link io.millrace.protocol.Idempotence#RETAINED_BATCHES} batches, in log order
 */
record ProducerStateEntry(short epoch, List<BatchMetadata> batches) {
    /**
     * A batch in the log.
     *
     * @param baseOffset the offset of its first written record, or the next offset if all records were duplicates
     * @param duplicateCount the number of its records that were dropped as duplicates
     */
    record BatchMetadata(int baseSequence, int recordCount, long baseOffset, int duplicateCount) {
        boolean isSameAs(ProducerBatch batch) {
            return baseSequence == batch.baseSequence() && recordCount == batch.recordCount();
        }
    }

    ProducerStateEntry {
        batches = List.copyOf(batches);
    }

    /**
     * Returns the state after this batch. The sequence is not checked, because the leader validated it before
     * appending.
     *
     * @param before null if the producer was unknown
     */
    static ProducerStateEntry after(
            @Nullable ProducerStateEntry before, ProducerBatch batch, long baseOffset, int duplicateCount) {
        List<BatchMetadata> batches = new ArrayList<>(RETAINED_BATCHES);
        if (before != null && before.epoch == batch.epoch()) {
            int kept = Math.min(before.batches.size(), RETAINED_BATCHES - 1);
            batches.addAll(before.batches.subList(before.batches.size() - kept, before.batches.size()));
        }
        batches.add(new BatchMetadata(batch.baseSequence(), batch.recordCount(), baseOffset, duplicateCount));
        return new ProducerStateEntry(batch.epoch(), batches);
    }

    BatchMetadata newest() {
        return batches.get(batches.size() - 1);
    }

    int expectedSequence() {
        BatchMetadata newest = newest();
        return ProducerBatch.plus(newest.baseSequence(), newest.recordCount());
    }

    static SequenceVerdict checkUnknownProducer(ProducerBatch batch) {
        return batch.baseSequence() == 0
                ? SequenceVerdict.Accepted.ACCEPTED
                : SequenceVerdict.UnknownProducer.UNKNOWN_PRODUCER;
    }

    SequenceVerdict checkSequence(ProducerBatch batch) {
        if (batch.epoch() < epoch) {
            return new SequenceVerdict.Fenced(epoch);
        }
        if (batch.epoch() > epoch) {
            return batch.baseSequence() == 0 ? SequenceVerdict.Accepted.ACCEPTED : new SequenceVerdict.OutOfOrder(0);
        }
        int expected = expectedSequence();
        if (batch.baseSequence() == expected) {
            return SequenceVerdict.Accepted.ACCEPTED;
        }
        for (BatchMetadata written : batches) {
            if (written.isSameAs(batch)) {
                return new SequenceVerdict.Duplicate(written.baseOffset(), written.duplicateCount());
            }
        }
        return isBefore(batch.baseSequence(), expected) && !isBefore(expected, batch.nextSequence())
                ? SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD
                : new SequenceVerdict.OutOfOrder(expected);
    }

    /** Compares sequence numbers with wraparound. One precedes another if it is less than half the range behind. */
    private static boolean isBefore(int sequence, int other) {
        int distance = other - sequence & Integer.MAX_VALUE;
        return distance != 0 && distance <= Integer.MAX_VALUE / 2;
    }
}
