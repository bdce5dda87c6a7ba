package io.millrace.broker.listener.sqs;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.protocol.FifoTopics;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A topic as a queue. Its share group has the same name. {@code TopicSetting} defines and validates the settings.
 *
 * @param settings the topic's own and inherited settings
 */
record SqsQueue(String name, long topicId, int partitions, Map<String, String> settings, int featureLevel) {
    /** The account in URLs and ARNs. Requests may name any account and any region. */
    static final String ACCOUNT = "000000000000";

    static final String DELAY_SECONDS = "sqs.delay.seconds";
    static final String RECEIVE_WAIT_SECONDS = "sqs.receive.wait.seconds";
    static final String MESSAGE_BYTES = "sqs.max.message.bytes";
    static final String CONTENT_DEDUPLICATION = "sqs.content.deduplication";
    static final String TAGS = "sqs.tags";
    static final String CREATED_SECONDS = "sqs.created.seconds";
    static final String MODIFIED_SECONDS = "sqs.modified.seconds";
    static final String DEDUPLICATION_SCOPE = "sqs.deduplication.scope";
    static final String THROUGHPUT_LIMIT = "sqs.fifo.throughput.limit";
    static final String DEAD_LETTER_ARN = "sqs.dead.letter.arn";
    static final String REDRIVE_PERMISSION = "sqs.redrive.permission";
    static final String REDRIVE_SOURCES = "sqs.redrive.sources";
    static final String MANAGED_ENCRYPTION = "sqs.managed.encryption";
    static final String KMS_KEY = "sqs.kms.key";
    static final String KMS_REUSE_SECONDS = "sqs.kms.reuse.seconds";

    static final String QUEUE_SCOPE = "queue";
    static final String GROUP_SCOPE = "messageGroup";

    /** The pattern of an ARN without the queue's name, in any partition, region and account. */
    static final String ARN_PREFIX = "arn:[\\w-]{1,64}:sqs:[\\w-]{0,64}:[\\w-]{0,64}:";

    private static final Pattern ARN = Pattern.compile(ARN_PREFIX + "([\\w.-]{1,255})");

    /** SQS's limit for the body and the attributes of a message, and for all messages of a batch. */
    static final int MESSAGE_BYTES_MAX = 1 << 20;

    /** The {@code max.message.bytes} that the record of the largest message needs, with its key and our headers. */
    static final int RECORD_BYTES_MAX = MESSAGE_BYTES_MAX + (32 << 10);

    static final int VISIBILITY_SECONDS_MAX = 12 * 60 * 60;
    static final int WAIT_SECONDS_MAX = 20;

    /** The scheduler's limit. SQS allows only 15 minutes. */
    static final int DELAY_SECONDS_MAX = 365 * 24 * 60 * 60;

    static boolean isFifo(String name) {
        return FifoTopics.isFifo(name);
    }

    static String arn(String name) {
        return "arn:aws:sqs:us-east-1:" + ACCOUNT + ":" + name;
    }

    /** Returns the name of the queue that an ARN selects, or empty if the text is not the ARN of a queue. */
    static Optional<String> nameInArn(String arn) {
        Matcher matcher = ARN.matcher(arn);
        return matcher.matches() ? Optional.of(matcher.group(1)) : Optional.empty();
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
        return FifoTopics.deduplicates(name, settings);
    }

    /** Returns whether the queue has the {@code DeduplicationScope} {@code messageGroup}. */
    boolean deduplicatesByGroup() {
        return GROUP_SCOPE.equals(settings.get(DEDUPLICATION_SCOPE)) || !allowsQueueScope();
    }

    /**
     * Returns whether the queue can have the {@code DeduplicationScope} {@code queue}. Each partition has its own
     * window, so several partitions cannot compare the ids of the whole queue. Below feature level 7, there is no other
     * scope.
     */
    boolean allowsQueueScope() {
        return partitions == 1 || featureLevel < FeatureRange.RELEASE_5_LEVEL;
    }

    /** Returns whether the queue's delay is applied by its share group, instead of the scheduler. */
    boolean delaysInGroup() {
        return isFifo() && featureLevel >= FeatureRange.RELEASE_5_LEVEL;
    }

    private int number(String setting, int byDefault) {
        String value = settings.get(setting);
        return value == null ? byDefault : Integer.parseInt(value);
    }
}
