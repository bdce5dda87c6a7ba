package io.millrace.broker.listener.sqs;

import static io.millrace.broker.listener.sqs.SqsParameters.invalid;

import com.google.common.hash.Hashing;
import io.millrace.protocol.FifoTopics;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A message that has passed SQS's rules for sending.
 *
 * @param delaySeconds how long it waits in the scheduler
 */
record OutgoingMessage(SqsMessage message, int delaySeconds) {
    private static final String TRACE_HEADER = "AWSTraceHeader";

    /** The request of SendMessage, which has no id, or an entry of SendMessageBatch, which has no URL. */
    record Request(
            @Nullable String queueUrl,
            @Nullable String id,
            @Nullable String messageBody,
            @Nullable Integer delaySeconds,
            Map<String, MessageAttribute> messageAttributes,
            Map<String, MessageAttribute> messageSystemAttributes,
            @Nullable String messageDeduplicationId,
            @Nullable String messageGroupId)
            implements SqsBatch.Entry {

        /** Returns the size as SQS counts it: the body, and the name, type and value of each attribute. */
        long sizeBytes() {
            String body = Objects.requireNonNullElse(messageBody, "");
            long size = MessageCodec.binaryValue(body, messageAttributes)
                    .map(value -> (long) value.length)
                    .orElseGet(() -> utf8Length(body));
            for (var attribute : messageAttributes.entrySet()) {
                size += utf8Length(attribute.getKey())
                        + utf8Length(attribute.getValue().type())
                        + attribute.getValue().bytes().length;
            }
            return size;
        }

        private static long utf8Length(String text) {
            return text.getBytes(StandardCharsets.UTF_8).length;
        }
    }

    /**
     * Validates a message, and completes it with the queue's settings.
     *
     * @param sender null if the cluster has no users
     * @param traceId the trace header of the call, or empty
     * @throws SqsException if it is invalid
     */
    static OutgoingMessage of(
            Request request, SqsQueue queue, @Nullable String sender, String traceId, long nowMillis) {
        String body = SqsParameters.required("MessageBody", request.messageBody());
        if (!MessageText.isValid(body)) {
            throw SqsError.INVALID_MESSAGE_CONTENTS.exception("The message body has a character that SQS does not"
                    + " allow, such as a control character. Encode binary data as Base64.");
        }
        checkAttributes(request.messageAttributes());
        long sizeBytes = request.sizeBytes();
        if (sizeBytes > queue.messageBytesMax()) {
            throw invalid("The message has " + sizeBytes + " bytes with its attributes, but the queue's"
                    + " MaximumMessageSize is " + queue.messageBytesMax() + ".");
        }
        String groupId = SqsParameters.token("MessageGroupId", request.messageGroupId());
        if (queue.isFifo()) {
            SqsParameters.required("MessageGroupId", groupId);
        }
        int delaySeconds = delaySeconds(request, queue);
        // With an id from the position, the response to a duplicate has the id of the original.
        boolean hasIdFromPosition = queue.isFifo() && delaySeconds == 0;
        return new OutgoingMessage(
                new SqsMessage(
                        hasIdFromPosition ? null : UUID.randomUUID().toString(),
                        body,
                        request.messageAttributes(),
                        groupId,
                        deduplicationId(request, body, queue),
                        traceHeader(request.messageSystemAttributes(), traceId),
                        sender,
                        delaySeconds == 0 ? null : nowMillis),
                delaySeconds);
    }

    /** SQS allows only ten attributes. A record can have more headers, and a worker must be able to send them back. */
    private static void checkAttributes(Map<String, MessageAttribute> attributes) {
        attributes.forEach((name, attribute) -> {
            if (!MessageAttribute.isValidName(name) || name.startsWith(MessageCodec.DEAD_LETTER_PREFIX)) {
                throw invalid("The name of a message attribute must have 1 to 256 letters, digits, hyphens,"
                        + " underscores or single inner periods, and must not start with AWS., Amazon. or __dlq.: '"
                        + name + "'");
            }
            attribute.problem().ifPresent(problem -> {
                throw invalid("The message attribute '" + name + "' " + problem + ".");
            });
        });
    }

    /**
     * Checks that an entry for a FIFO queue has both of its ids. As in SQS, a batch fails as a whole without them.
     *
     * @throws SqsException if one is missing
     */
    static void requireFifoIds(Request entry, SqsQueue queue) {
        if (entry.messageGroupId() == null) {
            throw invalid("The entry '" + entry.id() + "' has no MessageGroupId, which a FIFO queue requires.");
        }
        requireDeduplicationId(entry, queue);
    }

    private static void requireDeduplicationId(Request request, SqsQueue queue) {
        if (request.messageDeduplicationId() == null && !queue.hasContentDeduplication()) {
            throw invalid("The queue should either have ContentBasedDeduplication enabled or"
                    + " MessageDeduplicationId provided explicitly.");
        }
    }

    private static int delaySeconds(Request request, SqsQueue queue) {
        Integer own = request.delaySeconds();
        // Some frameworks send 0 with every message.
        if (own == null || (own == 0 && queue.isFifo())) {
            return queue.delaysInGroup() ? 0 : queue.delaySeconds();
        } else if (queue.isFifo()) {
            throw invalid(
                    "DelaySeconds is " + own + ", but a FIFO queue can only have one delay for all its messages.");
        }
        return SqsParameters.inRange("DelaySeconds", own, 0, SqsQueue.DELAY_SECONDS_MAX);
    }

    private static @Nullable String deduplicationId(Request request, String body, SqsQueue queue) {
        String id = SqsParameters.token("MessageDeduplicationId", request.messageDeduplicationId());
        if (!queue.isFifo()) {
            if (id != null) {
                throw invalid("MessageDeduplicationId is valid only for a FIFO queue, whose name ends in .fifo.");
            }
            return null;
        } else if (!queue.deduplicates()) {
            throw SqsError.UNSUPPORTED_OPERATION.exception("The topic '" + queue.name() + "' cannot deduplicate FIFO"
                    + " messages. Give it the settings " + new TreeMap<>(FifoTopics.DEDUPLICATION) + ".");
        }
        requireDeduplicationId(request, queue);
        String own = id != null
                ? id
                : Hashing.sha256().hashString(body, StandardCharsets.UTF_8).toString();
        return queue.deduplicatesByGroup() ? request.messageGroupId() + MessageCodec.SCOPE_SEPARATOR + own : own;
    }

    /** A proxy may have added the trace header of the call, so an invalid one is ignored. */
    private static @Nullable String traceHeader(Map<String, MessageAttribute> systemAttributes, String ofCall) {
        if (systemAttributes.isEmpty()) {
            return MessageText.isTraceHeader(ofCall) ? ofCall : null;
        }
        MessageAttribute trace = systemAttributes.get(TRACE_HEADER);
        if (trace == null
                || systemAttributes.size() > 1
                || !trace.type().equals(MessageAttribute.STRING)
                || trace.problem().isPresent()
                || !MessageText.isTraceHeader(Objects.requireNonNull(trace.stringValue()))) {
            throw invalid("The only message system attribute is " + TRACE_HEADER + ", a String of 1 to "
                    + MessageText.TRACE_HEADER_BYTES_MAX + " bytes.");
        }
        return trace.stringValue();
    }
}
