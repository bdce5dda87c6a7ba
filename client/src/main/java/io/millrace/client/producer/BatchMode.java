package io.millrace.client.producer;

import io.millrace.client.common.ErrorCode;

/** What happens to the valid records of a batch that also has an invalid one. */
public enum BatchMode {
    /**
     * All records are written, in order and with no other record between them, or none is.
     *
     * <p>The records must belong to one partition; otherwise all fail with {@link ErrorCode#INVALID_REQUEST}. A
     * record with neither key nor partition goes where the others go, unless the producer has a
     * {@link Partitioner}.
     *
     * <p>The records are sent in one request, regardless of {@link ProducerSettings#batchBytesMax}. If together they
     * exceed {@link ProducerSettings#bufferBytesMax} or the broker's {@code max-request-size}, all fail with
     * {@link ErrorCode#MESSAGE_TOO_LARGE}.
     *
     * <p>If the broker rejects a record, the first such record fails with the broker's error and all others with
     * {@link ErrorCode#BATCH_ABORTED}. On a topic with deduplication, a duplicate is skipped and counts as written.
     */
    ATOMIC,

    /**
     * Each record succeeds or fails on its own. The records may belong to any topics and partitions, and those of one
     * partition are sent in as few requests as possible.
     */
    PARTIAL
}
