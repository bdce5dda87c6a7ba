package io.millrace.client.consumer;

/**
 * Where a consumer starts in a partition that has no position, or whose position is out of range. Corresponds to
 * Kafka's {@code auto.offset.reset}.
 */
public enum OffsetResetStrategy {
    /** Starts at the first readable record. */
    EARLIEST,
    /** Starts at the next record that is written. */
    LATEST,
    /** Does not reset. {@link Consumer#poll} fails with OFFSET_OUT_OF_RANGE until the application seeks. */
    NONE
}
