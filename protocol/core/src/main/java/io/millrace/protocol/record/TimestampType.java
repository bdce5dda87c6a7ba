package io.millrace.protocol.record;

/** The source of a batch's timestamps. Stored in bit 3 of the batch attributes. */
public enum TimestampType {
    /** The producer set a timestamp for each record. */
    CREATE_TIME,
    /**
     * The broker set the timestamp. All records have the batch's {@code maxTimestamp}, and their deltas are ignored.
     */
    LOG_APPEND_TIME
}
