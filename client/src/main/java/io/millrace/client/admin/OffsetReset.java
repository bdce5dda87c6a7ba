package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.time.Instant;
import java.util.OptionalLong;

/**
 * The result of resetting a group's offset in one partition, or the expected result in a dry run. Immutable.
 *
 * @param partition the topic and partition
 * @param before the previously committed offset; empty if there was none
 * @param after the new committed offset
 */
public record OffsetReset(TopicPartition partition, OptionalLong before, long after) {
    /** The position to which offsets are reset. All implementations are immutable. */
    public sealed interface Target {
        /** The start or the end of the partition. */
        enum End implements Target {
            /** The first readable offset. */
            EARLIEST,
            /** The end of the partition. */
            LATEST
        }

        /**
         * A specific offset, clamped to the readable range.
         *
         * @param offset the target offset
         */
        record Offset(long offset) implements Target {}

        /**
         * The first record with a timestamp at or after the given time, or the end of the partition if there is none.
         *
         * @param time the target time
         */
        record Time(Instant time) implements Target {}
    }
}
