package io.millrace.protocol;

import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * The {@code MessageId} with which SQS clients see a record. It is a header, or else follows from the record's
 * position. A dead letter keeps the id of its message. Internal: applications must not use this class.
 */
public final class MessageIds {
    /** Every message that an SQS client sends to a standard queue has this header. */
    public static final String ID_HEADER = "sqs:message-id";

    /** The first topic of a message whose id comes from its position, so that it keeps the id as a dead letter. */
    public static final String TOPIC_ID_HEADER = "sqs:topic-id";

    /** The time at which a delayed message was sent. */
    public static final String SENT_MILLIS_HEADER = "sqs:sent-millis";

    private static final Pattern ID = Pattern.compile("\\p{Graph}{1,128}");
    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,18}");

    private MessageIds() {}

    /** Returns the id of a record in a partition. */
    public static String of(StoredRecord record, long topicId, int partition) {
        return lastHeader(record.headers(), ID_HEADER, ID)
                .or(() -> beforeFailure(record.headers()))
                .orElseGet(() -> at(topicId, partition, record.offset()));
    }

    /** Returns the id of a message whose record has none. */
    public static String at(long topicId, int partition, long offset) {
        return UUID.nameUUIDFromBytes((topicId + "/" + partition + "/" + offset).getBytes(StandardCharsets.UTF_8))
                .toString();
    }

    private static Optional<String> beforeFailure(List<Header> headers) {
        Optional<Long> topicId = lastHeader(headers, TOPIC_ID_HEADER, NUMBER).map(Long::valueOf);
        Optional<Long> partition = firstFailure(headers, "partition");
        Optional<Long> offset = firstFailure(headers, "offset");
        return topicId.isPresent() && partition.isPresent() && offset.isPresent()
                ? Optional.of(at(topicId.get(), partition.get().intValue(), offset.get()))
                : Optional.empty();
    }

    /** Returns a part of the position at which a dead letter has failed for the first time. */
    private static Optional<Long> firstFailure(List<Header> headers, String part) {
        return lastHeader(headers, "__dlq.first." + part, NUMBER)
                .or(() -> lastHeader(headers, "__dlq.errors." + part, NUMBER))
                .map(Long::valueOf);
    }

    private static Optional<String> lastHeader(List<Header> headers, String name, Pattern format) {
        return headers.reversed().stream()
                .filter(header -> header.key().equals(name))
                .findFirst()
                .map(Header::value)
                .map(Bytes::toUtf8)
                .filter(format.asMatchPredicate());
    }
}
