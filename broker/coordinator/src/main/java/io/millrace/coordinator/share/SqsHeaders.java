package io.millrace.coordinator.share;

import io.millrace.protocol.record.StoredRecord;

/** The headers of SQS messages that a share group reads (docs/sqs.md#send-messages). */
public final class SqsHeaders {
    /** The {@code MessageId}. Every message that an SQS client sends to a standard queue has this header. */
    public static final String MESSAGE_ID = "sqs:message-id";

    private SqsHeaders() {}

    /** Returns whether an SQS client has sent a record to a standard queue with a {@code MessageGroupId}. */
    static boolean hasMessageGroup(StoredRecord record) {
        return record.key() != null
                && record.headers().stream().anyMatch(header -> header.key().equals(MESSAGE_ID));
    }
}
