package io.millrace.broker.listener.sqs;

import com.google.common.primitives.Ints;
import com.google.common.primitives.Longs;
import io.millrace.controller.setting.TextType;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The attributes of an existing queue, derived from the settings of its topic and its share group.
 * {@link QueueAttributes} translates in the other direction.
 */
final class QueueDefinition {
    private static final String DEFAULT_KEY_REUSE_SECONDS = "300";

    private QueueDefinition() {}

    /**
     * Returns the attributes in a new map, without the counts of messages.
     *
     * @param group the settings of the queue's share group, or empty if it has none yet
     * @param disksEncrypted the broker's {@code sqs.disks-encrypted}. Without it, no queue claims to be encrypted.
     */
    static Map<String, String> of(SqsQueue queue, Map<String, String> group, boolean disksEncrypted) {
        Map<String, String> topic = queue.settings();
        Map<String, String> all = new HashMap<>();
        String created = topic.getOrDefault(SqsQueue.CREATED_SECONDS, "0");
        all.put(QueueAttributes.ARN, SqsQueue.arn(queue.name()));
        all.put(QueueAttributes.CREATED, created);
        all.put(QueueAttributes.MODIFIED, topic.getOrDefault(SqsQueue.MODIFIED_SECONDS, created));
        all.put(QueueAttributes.DELAY, String.valueOf(queue.delaySeconds()));
        all.put(QueueAttributes.MESSAGE_SIZE, String.valueOf(queue.messageBytesMax()));
        all.put(QueueAttributes.RECEIVE_WAIT, String.valueOf(queue.receiveWaitSeconds()));
        long leaseMillis = Long.parseLong(group.getOrDefault(QueueAttributes.LEASE_MILLIS, "30000"));
        all.put(QueueAttributes.VISIBILITY_TIMEOUT, String.valueOf(leaseMillis / 1000));
        retentionSeconds(topic).ifPresent(seconds -> all.put(QueueAttributes.RETENTION, String.valueOf(seconds)));
        redrivePolicy(topic, group).ifPresent(policy -> all.put(RedrivePolicy.NAME, policy.toJson()));
        allowPolicy(topic).ifPresent(policy -> all.put(RedriveAllowPolicy.NAME, policy.toJson()));
        if (queue.isFifo()) {
            all.put(QueueAttributes.FIFO_QUEUE, "true");
            all.put(QueueAttributes.CONTENT_DEDUPLICATION, String.valueOf(queue.hasContentDeduplication()));
            all.put(
                    QueueAttributes.DEDUPLICATION_SCOPE,
                    queue.deduplicatesByGroup() ? SqsQueue.GROUP_SCOPE : SqsQueue.QUEUE_SCOPE);
            all.put(QueueAttributes.THROUGHPUT_LIMIT, topic.getOrDefault(SqsQueue.THROUGHPUT_LIMIT, "perQueue"));
        }
        addEncryption(all, topic, disksEncrypted);
        return all;
    }

    /** Empty if the broker's default applies, which only {@code DESCRIBE_CONFIGS} may see. */
    private static Optional<Long> retentionSeconds(Map<String, String> topic) {
        if (!topic.containsKey(QueueAttributes.RETENTION_MILLIS)
                && !topic.containsKey(QueueAttributes.RETENTION_GROUPS)) {
            return Optional.empty();
        }
        Long millis = Longs.tryParse(topic.getOrDefault(QueueAttributes.RETENTION_MILLIS, ""));
        return Optional.of(millis == null || millis < 0 ? QueueAttributes.RETENTION_SECONDS_MAX : millis / 1000);
    }

    /** The group decides. The topic's ARN is outdated if another protocol has changed the group since. */
    private static Optional<RedrivePolicy> redrivePolicy(Map<String, String> topic, Map<String, String> group) {
        String target = group.getOrDefault(QueueAttributes.DEAD_LETTER_TOPIC, "");
        Integer retries = Ints.tryParse(group.getOrDefault(QueueAttributes.RETRIES, ""));
        if (target.isEmpty() || retries == null) {
            return Optional.empty();
        }
        String arn = topic.getOrDefault(SqsQueue.DEAD_LETTER_ARN, "");
        return Optional.of(new RedrivePolicy(arn.endsWith(":" + target) ? arn : SqsQueue.arn(target), retries + 1));
    }

    private static Optional<RedriveAllowPolicy> allowPolicy(Map<String, String> topic) {
        List<String> sources = List.copyOf(TextType.elements(topic.getOrDefault(SqsQueue.REDRIVE_SOURCES, "")));
        return Optional.ofNullable(topic.get(SqsQueue.REDRIVE_PERMISSION))
                .map(permission ->
                        new RedriveAllowPolicy(permission, permission.equals("byQueue") ? sources : List.of()));
    }

    /** As in SQS, a queue has managed encryption by default. */
    private static void addEncryption(Map<String, String> all, Map<String, String> topic, boolean disksEncrypted) {
        String key = disksEncrypted ? topic.get(SqsQueue.KMS_KEY) : null;
        if (key != null) {
            all.put(QueueAttributes.KMS_KEY, key);
        }
        if (key != null || topic.containsKey(SqsQueue.KMS_REUSE_SECONDS)) {
            all.put(
                    QueueAttributes.KMS_REUSE,
                    topic.getOrDefault(SqsQueue.KMS_REUSE_SECONDS, DEFAULT_KEY_REUSE_SECONDS));
        }
        boolean isManaged = disksEncrypted && key == null && !"false".equals(topic.get(SqsQueue.MANAGED_ENCRYPTION));
        all.put(QueueAttributes.MANAGED_ENCRYPTION, String.valueOf(isManaged));
    }
}
