package io.millrace.partition.producer;

import java.util.List;

/** A leader's decision on a produce request. */
public sealed interface WriteVerdict {
    /**
     * Append the request without its duplicates. An idempotent batch of only duplicates is still appended, to record
     * its sequence numbers.
     *
     * @param baseOffset the offset of the first written record; -1 if none is written
     * @param duplicates the records that already exist, by index in the request; empty without content deduplication
     */
    record Append(long baseOffset, List<DuplicateRecord> duplicates) implements WriteVerdict {}

    /**
     * Append nothing, because all records already exist. They may not be committed yet.
     *
     * @param baseOffset the offset of the first record that an earlier attempt wrote; -1 if it wrote none, and for
     *     an internal producer
     * @param repeated whether the request is an idempotent producer's retry
     * @param duplicates the records that the request did not write
     */
    record AlreadyWritten(long baseOffset, boolean repeated, List<DuplicateRecord> duplicates) implements WriteVerdict {
        /**
         * Returns the offset whose commit completes this request, or {@link Long#MAX_VALUE} if it must wait for
         * everything in flight.
         */
        public long awaitedOffset() {
            return duplicates.isEmpty() && baseOffset >= 0 ? baseOffset : Long.MAX_VALUE;
        }
    }

    /** @param reason any verdict other than accepted or a duplicate with known offsets */
    record Rejected(SequenceVerdict reason) implements WriteVerdict {}
}
