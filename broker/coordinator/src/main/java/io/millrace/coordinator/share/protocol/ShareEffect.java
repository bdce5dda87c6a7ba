package io.millrace.coordinator.share.protocol;

import io.millrace.coordinator.format.ExpressionAuthors;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.DeadLetterTask;
import java.util.List;
import java.util.Optional;
import java.util.function.LongFunction;

/** Work that a share coordinator does on other partitions. */
public sealed interface ShareEffect extends Effect {
    /** The offset of a scan that only looks up the end of the partition. */
    long LATEST = -1;
    /** The offset of a scan that only looks up the start of the partition. */
    long EARLIEST = -2;

    /** The offset of a scan that only looks up the first record since a time, or else the end of the partition. */
    long BY_DURATION = -3;

    /** The position of a cursor that takes its start from the settings at the first fetch. It is not scanned. */
    long UNDECIDED = -4;

    /** The partition number in the key of a redrive cursor. It is stored, and appears in backups. */
    int REDRIVE_PARTITION = -1;

    /** How long a scan waits at the end of a partition. */
    long LONG_POLL_MILLIS = 5_000;

    /**
     * Reads a partition, and results in {@link ShareResult.Scanned}.
     *
     * @param redrivenTopicId 0 for a normal scan. For a redrive, the partition is in a dead-letter topic, and the scan
     *     selects the dead letters of this group that came from the topic with this id.
     * @param unattended whether the scan runs only to enforce {@code ttl.ms}. No request was authorized for it, so the
     *     scanner must check that {@code runAs} may still read the topic.
     * @param sinceMillis the time for {@link #BY_DURATION}, since the epoch
     * @param offsets if not empty, the only offsets to read, in ascending order and starting with {@code offset}
     */
    record Scan(
            String group,
            long id,
            PartitionKey partition,
            long offset,
            long redrivenTopicId,
            String filter,
            int recordsMax,
            long waitMillis,
            RunAs runAs,
            boolean unattended,
            boolean readCommitted,
            long sinceMillis,
            Classification classification,
            ExpressionAuthors authors,
            List<Long> offsets)
            implements ShareEffect {
        @Override
        public String tenant() {
            return runAs.owner().principalOr(group);
        }

        @Override
        public boolean isReadOnly() {
            return true;
        }

        @Override
        public boolean isLongPoll() {
            return waitMillis >= LONG_POLL_MILLIS;
        }

        @Override
        public int recordCount() {
            return redrivenTopicId == 0 ? 0 : 1;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            String topic = topicNames.apply(partition.topicId());
            return new Description("redrive", group, topic, topic + "-0@" + offset, "group " + group);
        }
    }

    /**
     * The deliveries of a dead letter.
     *
     * @param count without the postponed ones
     * @param lastConsumer a description for operators, or empty if the consumer is not known
     */
    record Deliveries(int count, String lastConsumer) {}

    /** @param deliveries empty below feature level 7, whose brokers would deliver their headers in a redrive */
    record FailedMessage(MessageLocation location, int retryCount, String reason, Optional<Deliveries> deliveries) {}

    /**
     * Copies messages of one partition to a dead-letter topic, and results in {@link ShareResult.DeadLettersWritten}.
     *
     * @param namedTopic the target for Kafka's format (KIP-1191), or empty for the source's own dead-letter topic
     * @param copiesRecords whether Kafka's format includes the keys and values
     * @param author the identity whose rights a write to {@code namedTopic} needs; {@code runAs} pays for it
     * @param isAuthorAssumed whether the user that named the topic is unknown, so that {@code author} is a substitute
     */
    record WriteDeadLetters(
            String group,
            long id,
            long topicId,
            WriteId write,
            List<FailedMessage> messages,
            RunAs runAs,
            long sizeBytes,
            String namedTopic,
            boolean copiesRecords,
            boolean copiesHeaders,
            RunAs author,
            boolean isAuthorAssumed)
            implements ShareEffect {
        /** Returns the name of the target, given that of the source. */
        public String target(String source) {
            return namedTopic.isEmpty() ? source + TopicName.DEAD_LETTER_SUFFIX : namedTopic;
        }

        @Override
        public String tenant() {
            return runAs.owner().principalOr(group);
        }

        @Override
        public String toString() {
            return "writing " + messages.size() + " dead letters of group " + group;
        }

        @Override
        public Object retryKey() {
            return write;
        }

        @Override
        public int recordCount() {
            return messages.size();
        }

        @Override
        public boolean writesMessages() {
            return true;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            String topic = topicNames.apply(topicId);
            MessageLocation at = messages.get(index).location();
            String source = topic + "-" + at.partition().partition() + "@" + at.offset();
            return new Description("dead-letter", group, topic, source, target(topic));
        }
    }

    /**
     * Reads a dead-letter queue for a task. It results in {@link ShareResult.LettersSelected} or
     * {@link ShareResult.SelectionRefused}.
     */
    record SelectLetters(
            String group,
            long id,
            PartitionKey partition,
            long offset,
            int recordsMax,
            DeadLetterTask task,
            RunAs runAs)
            implements ShareEffect {
        @Override
        public String tenant() {
            return runAs.owner().principalOr(group);
        }

        @Override
        public boolean isReadOnly() {
            return true;
        }

        @Override
        public String toString() {
            return "reading the dead-letter queue " + group + " from offset " + offset;
        }
    }

    /**
     * Writes letters of a dead-letter queue to a partition as new messages. It results in
     * {@link ShareResult.LettersMoved} or {@link ShareResult.DestinationDeleted}.
     */
    record MoveLetters(
            String group, long id, WriteId write, List<MessageLocation> letters, PartitionKey target, RunAs runAs)
            implements ShareEffect {
        @Override
        public String tenant() {
            return runAs.owner().principalOr(group);
        }

        @Override
        public String toString() {
            return "redriving " + letters.size() + " dead letters of " + group;
        }

        @Override
        public Object retryKey() {
            return write;
        }

        @Override
        public int recordCount() {
            return letters.size();
        }

        @Override
        public boolean writesMessages() {
            return true;
        }

        @Override
        public Description describe(int index, LongFunction<String> topicNames) {
            MessageLocation at = letters.get(index);
            String topic = topicNames.apply(at.partition().topicId());
            String source = topic + "-" + at.partition().partition() + "@" + at.offset();
            return new Description("redrive", group, topic, source, topicNames.apply(target.topicId()));
        }
    }

    /** What has happened to a message. */
    enum Outcome {
        DELIVERED,
        ACKNOWLEDGED,
        RETRIED,
        POSTPONED,
        DEAD_LETTERED,
        DISCARDED,
        REDRIVEN,
        LOST,
        FILTER_FAILED,
        PRIORITY_FAILED,
        FAIRNESS_KEY_FAILED
    }

    /** Updates the metrics once the outcome is durable. */
    record Count(Outcome outcome, long messages) implements ShareEffect {}
}
