package io.millrace.coordinator.share;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.MessageIds;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import java.util.List;
import java.util.UUID;

/** The headers of SQS messages that a share group reads or changes (docs/sqs.md#send-messages). */
final class SqsHeaders {
    private SqsHeaders() {}

    /** Returns whether an SQS client has sent a record to a standard queue with a {@code MessageGroupId}. */
    static boolean hasMessageGroup(StoredRecord record) {
        return record.key() != null
                && record.headers().stream().anyMatch(header -> header.key().equals(MessageIds.ID_HEADER));
    }

    /** Changes the headers of a redriven message, which gets a new id and a new time of sending, as in SQS. */
    static void renew(List<Header> headers, long topicId) {
        headers.removeIf(header -> header.key().equals(MessageIds.SENT_MILLIS_HEADER));
        headers.replaceAll(header -> switch (header.key()) {
            case MessageIds.ID_HEADER ->
                new Header(header.key(), Bytes.utf8(UUID.randomUUID().toString()));
            case MessageIds.TOPIC_ID_HEADER -> new Header(header.key(), Bytes.utf8(Long.toString(topicId)));
            default -> header;
        });
    }
}
