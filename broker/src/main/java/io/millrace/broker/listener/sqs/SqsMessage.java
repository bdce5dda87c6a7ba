package io.millrace.broker.listener.sqs;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A message without its delivery state. {@link MessageCodec} converts it to and from a record.
 *
 * @param id null in a new message whose id will come from its position
 * @param attributes the valid message attributes, by name
 * @param traceHeader the system attribute {@code AWSTraceHeader}
 * @param senderId the principal that sent it. A producer of another protocol can write any value.
 * @param sentMillis null in a new message for which the record's timestamp is the time of sending
 */
record SqsMessage(
        @Nullable String id,
        String body,
        Map<String, MessageAttribute> attributes,
        @Nullable String groupId,
        @Nullable String deduplicationId,
        @Nullable String traceHeader,
        @Nullable String senderId,
        @Nullable Long sentMillis) {}
