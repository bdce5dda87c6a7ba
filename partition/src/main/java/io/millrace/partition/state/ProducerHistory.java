package io.millrace.partition.state;

import static io.millrace.protocol.Idempotence.REMEMBERED_BATCHES;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one producer in a partition: the latest batches of its latest epoch. It is immutable, so an uncommitted
 * change is rolled back by restoring the previous value.
 *
 * @param batches 1 to {@link io.millrace.protocol.Idempotence#REMEMBERED_BATCHES} batches, in log order
 */
record ProducerHistory(short epoch, List<Written> batches) {
    /**
     * A batch in the log.
     *
     * @param baseOffset the offset of its first written record, or the next offset if all records were duplicates
     * @param duplicateCount the number of its records that were dropped as duplicates
     */
    record Written(int baseSequence, int recordCount, long baseOffset, int leftOut) {
        boolean isSameAs(ProducerBatch batch) {
            return baseSequence == batch.baseSequence() && recordCount == batch.recordCount();
        }
    }

    ProducerHistory {
        batches = List.copyOf(batches);
    }

    /**
     * Returns the state after this batch. The sequence is not checked, because the leader validated it before
     * appending.
     *
     * @param before null if the producer was unknown
     */
    static ProducerHistory after(@Nullable ProducerHistory before, ProducerBatch batch, long baseOffset, int leftOut) {
        List<Written> batches = new ArrayList<>(REMEMBERED_BATCHES);
        if (before != null && before.epoch == batch.epoch()) {
            int kept = Math.min(before.batches.size(), REMEMBERED_BATCHES - 1);
            batches.addAll(before.batches.subList(before.batches.size() - kept, before.batches.size()));
        }
        batches.add(new Written(batch.baseSequence(), batch.recordCount(), baseOffset, leftOut));
        return new ProducerHistory(batch.epoch(), batches);
    }

    Written newest() {
        return batches.get(batches.size() - 1);
    }

    int expectedSequence() {
        Written newest = newest();
        return ProducerBatch.plus(newest.baseSequence(), newest.recordCount());
    }

    static SequenceVerdict verdictWithout(ProducerBatch batch) {
        return batch.baseSequence() == 0
                ? SequenceVerdict.Accepted.ACCEPTED
                : SequenceVerdict.UnknownProducer.UNKNOWN_PRODUCER;
    }

    SequenceVerdict verdictOn(ProducerBatch batch) {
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
        for (Written written : batches) {
            if (written.isSameAs(batch)) {
                return new SequenceVerdict.Duplicate(written.baseOffset(), written.leftOut());
            }
        }
        return isBefore(batch.baseSequence(), expected) && !isBefore(expected, batch.nextSequence())
                ? SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD
                : new SequenceVerdict.OutOfOrder(expected);
    }

    /** Compares sequence numbers with wraparound. One precedes another if it is less than half the range behind. */
    private static boolean isBefore(int sequence, int other) {
        int ahead = other - sequence & Integer.MAX_VALUE;
        return ahead != 0 && ahead <= Integer.MAX_VALUE / 2;
    }
}
