package io.millrace.controller.metadata;

import java.util.Map;

/** The rules for topics whose names end in {@code .fifo}, which SQS clients see as FIFO queues (docs/sqs.md). */
public final class FifoTopics {
    /** The header with SQS's {@code MessageDeduplicationId}. */
    public static final String DEDUPLICATION_HEADER = "sqs:deduplication-id";

    /** The settings with which a topic deduplicates messages for SQS's five minutes. */
    public static final Map<String, String> DEDUPLICATION = Map.of(
            TopicSetting.DEDUPLICATION_HEADER.name(),
            DEDUPLICATION_HEADER,
            TopicSetting.DEDUPLICATION_WINDOW_MS.name(),
            "300000");

    private FifoTopics() {}

    public static boolean isFifo(String topic) {
        return topic.endsWith(".fifo");
    }

    /** Returns whether a topic with these effective settings is a FIFO queue to which SQS clients can send. */
    public static boolean deduplicates(String topic, Map<String, String> settings) {
        return isFifo(topic) && DEDUPLICATION_HEADER.equals(settings.get(TopicSetting.DEDUPLICATION_HEADER.name()));
    }

    /** Returns the defaults of a topic. There are none if its overrides choose another kind of deduplication. */
    static Map<String, String> defaultsOf(String topic, Map<String, String> overrides) {
        boolean hasNoChoice =
                isFifo(topic) && overrides.keySet().stream().noneMatch(name -> name.startsWith("deduplication."));
        return hasNoChoice || deduplicates(topic, overrides) ? DEDUPLICATION : Map.of();
    }
}
