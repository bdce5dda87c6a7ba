package io.millrace.coordinator.transfer;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.record.StoredRecord;
import java.util.Optional;

/** The rules of a topic for the messages of the internal producer, at one point in time. */
public record TargetRules(int partitionCount, int messageBytesMax, boolean requiresKey) {
    /** @param defaultMessageBytesMax the broker's limit, for a topic that sets none */
    public static TargetRules of(TopicMetadata topic, int defaultMessageBytesMax, int requestBytesMax) {
        TopicSettings settings = TopicSettings.of(topic.effectiveSettings());
        int limit = settings.messageBytesMax(defaultMessageBytesMax, requestBytesMax);
        return new TargetRules(topic.partitionCount(), limit, settings.isCompacted());
    }

    /** Returns why the topic does not accept a message, or empty if it does. */
    public Optional<String> check(StoredRecord message) {
        long size = RecordBatchBuilder.sizeOfBatchOf(message.key(), message.value(), message.headers());
        if (size > messageBytesMax) {
            return Optional.of("the message has " + size + " bytes; the target's limit is " + messageBytesMax
                    + " (max.message.bytes or millrace.max-message-size)");
        } else if (message.headers().size() > RecordLimits.HEADERS_MAX) {
            return Optional.of("the message has " + message.headers().size() + " headers; the limit is "
                    + RecordLimits.HEADERS_MAX);
        } else if (requiresKey && message.key() == null) {
            return Optional.of("the message has no key, but the target's cleanup.policy includes compact");
        }
        return Optional.empty();
    }
}
