package io.millrace.broker.listener.sqs;

import java.util.Map;

/**
 * A topic as a queue. Its share group has the same name. {@code TopicSetting} defines and validates the settings.
 *
 * @param settings the topic's overrides
 */
record SqsQueue(String name, long topicId, int partitions, Map<String, String> settings) {
    /** The account in URLs and ARNs. Requests may name any account and any region. */
    static final String ACCOUNT = "000000000000";

    static final String DELAY_SECONDS = "sqs.delay.seconds";
    static final String RECEIVE_WAIT_SECONDS = "sqs.receive.wait.seconds";
    static final String MESSAGE_BYTES = "sqs.max.message.bytes";
    static final String CONTENT_DEDUPLICATION = "sqs.content.deduplication";
    static final String TAGS = "sqs.tags";
    static final String CREATED_SECONDS = "sqs.created.seconds";
    static final String MODIFIED_SECONDS = "sqs.modified.seconds";

    /** SQS's limit for the body and the attributes of a message, and for all messages of a batch. */
    static final int MESSAGE_BYTES_MAX = 1 << 20;

    /** The {@code max.message.bytes} that the record of the largest message needs, with its key and our headers. */
    static final int RECORD_BYTES_MAX = MESSAGE_BYTES_MAX + (32 << 10);

    static final int VISIBILITY_SECONDS_MAX = 12 * 60 * 60;
    static final int WAIT_SECONDS_MAX = 20;

    /** The scheduler's limit. SQS allows only 15 minutes. */
    static final int DELAY_SECONDS_MAX = 365 * 24 * 60 * 60;

    /** The topic settings with which a FIFO queue deduplicates messages for five minutes. */
    static final Map<String, String> FIFO_SETTINGS =
            Map.of("deduplication.header", MessageCodec.DEDUPLICATION_ID, "deduplication.window.ms", "300000");

    static boolean isFifo(String name) {
        return name.endsWith(".fifo");
    }

    static String arn(String name) {
        return "arn:aws:sqs:us-east-1:" + ACCOUNT + ":" + name;
    }

    boolean isFifo() {
        return isFifo(name);
    }

    int delaySeconds() {
        return number(DELAY_SECONDS, 0);
    }

    int receiveWaitSeconds() {
        return number(RECEIVE_WAIT_SECONDS, 0);
    }

    int messageBytesMax() {
        return number(MESSAGE_BYTES, MESSAGE_BYTES_MAX);
    }

    boolean hasContentDeduplication() {
        return Boolean.parseBoolean(settings.get(CONTENT_DEDUPLICATION));
    }

    /** Returns whether the topic deduplicates by {@code MessageDeduplicationId}. */
    boolean deduplicates() {
        return MessageCodec.DEDUPLICATION_ID.equals(settings.get("deduplication.header"));
    }

    private int number(String setting, int byDefault) {
        String value = settings.get(setting);
        return value == null ? byDefault : Integer.parseInt(value);
    }
}
