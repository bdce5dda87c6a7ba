package io.millrace.partition.producer;

import java.util.List;

/** A leader's decision on a produce request. */
public sealed interface WriteVerdict {
    /** The base offset of a request that has no records of its own in the log. */
    long NO_OFFSET = -1;

    /**
     * Append the request without its duplicates. An idempotent batch of only duplicates is still appended, to record
     * its sequence numbers.
     *
     * @param baseOffset the offset of the first written record, or {@link #NO_OFFSET}
     * @param duplicates the records that already exist, by index in the request; empty without content deduplication
     */
    record Append(long baseOffset, List<DuplicateRecord> duplicates) implements WriteVerdict {}

    /**
     * Append nothing, because all records already exist. They may not be committed yet.
     *
     * @param baseOffset the offset of the first record that an earlier attempt wrote, or {@link #NO_OFFSET}
     * @param repeated whether the request is an idempotent producer's retry
     * @param duplicates the records that the request did not write
     */
    record AlreadyWritten(long baseOffset, boolean repeated, List<DuplicateRecord> duplicates) implements WriteVerdict {
        /** A retry of the batch or marker at an offset. */
        static AlreadyWritten retryOf(long baseOffset) {
            return new AlreadyWritten(baseOffset, true, List.of());
        }

        /** A retry by an internal producer. Its records may differ from the original's, so it gets no offset. */
        static AlreadyWritten internalRetry() {
            return retryOf(NO_OFFSET);
        }

        /** A request without a sequence, all of whose records content deduplication has dropped. */
        static AlreadyWritten onlyDuplicates(List<DuplicateRecord> duplicates) {
            return new AlreadyWritten(NO_OFFSET, false, duplicates);
        }

        /**
         * Returns the offset whose commit completes this request, or {@link Long#MAX_VALUE} if it must wait for
         * everything in flight.
         */
        public long awaitedOffset() {
            return duplicates.isEmpty() && baseOffset >= 0 ? baseOffset : Long.MAX_VALUE;
        }
    }

    /**
     * Append nothing, because the imported batch does not start at the end of the log, or the topic deduplicates by
     * content. The response waits for the proposals in flight, so that the client can read what was written instead.
     */
    record ImportRefused() implements WriteVerdict {}

    /** @param reason any verdict other than accepted or a duplicate with known offsets */
    record Rejected(SequenceVerdict reason) implements WriteVerdict {}
}
