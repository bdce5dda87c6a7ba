package io.millrace.client.internal.consumer;

import io.millrace.client.consumer.OffsetResetStrategy;

/** The position at which a consumer starts reading a partition. */
sealed interface StartPosition {
    /** A specific offset, which may be out of range. */
    record At(long offset) implements StartPosition {}

    /** The first readable record. */
    record Earliest() implements StartPosition {}

    /** The next record that is written. */
    record Latest() implements StartPosition {}

    /** The first record with a timestamp at or after the given time, or the end of the partition if there is none. */
    record AtTime(long timestampMillis) implements StartPosition {}

    /** No position. The application gets an error. */
    record None() implements StartPosition {}

    static StartPosition of(OffsetResetStrategy strategy) {
        return switch (strategy) {
            case EARLIEST -> new Earliest();
            case LATEST -> new Latest();
            case NONE -> new None();
        };
    }
}
