package io.millrace.protocol;

import java.util.Map;

/** The rules for topics whose names end in {@code .fifo}, which SQS clients see as FIFO queues (docs/sqs.md). */
public final class FifoTopics {
    /** The header with SQS's {@code MessageDeduplicationId}. */
    public static final String DEDUPLICATION_HEADER = "sqs:deduplication-id";

    private static final String HEADER_SETTING = "deduplication.header";
    private static final String WINDOW_SETTING = "deduplication.window.ms";

    /** The settings with which a topic deduplicates messages for SQS's five minutes. */
    public static final Map<String, String> DEDUPLICATION =
            Map.of(HEADER_SETTING, DEDUPLICATION_HEADER, WINDOW_SETTING, "300000");

    private FifoTopics() {}

    public static boolean isFifo(String topic) {
        return topic.endsWith(".fifo");
    }

    /** Returns whether a topic with these effective settings is a FIFO queue to which SQS clients can send. */
    public static boolean deduplicates(String topic, Map<String, String> settings) {
        return isFifo(topic) && DEDUPLICATION_HEADER.equals(settings.get(HEADER_SETTING));
    }

    /**
     * Returns the defaults of a topic. There are none if its overrides turn deduplication off or name another header.
     */
    public static Map<String, String> defaultsOf(String topic, Map<String, String> overrides) {
        boolean applies = isFifo(topic)
                && overrides.getOrDefault(HEADER_SETTING, DEDUPLICATION_HEADER).equals(DEDUPLICATION_HEADER)
                && !"off".equals(overrides.get(WINDOW_SETTING));
        return applies ? DEDUPLICATION : Map.of();
    }
}
