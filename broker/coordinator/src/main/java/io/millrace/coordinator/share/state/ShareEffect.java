package io.millrace.coordinator.share.state;

import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import java.util.List;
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

    /** How long a scan waits at the end of a partition. */
    long LONG_POLL_MILLIS = 5_000;

    /**
     * Reads a partition, and results in {@link ShareResult.Scanned}.
     *
     * @param redrivenTopicId if not 0, the partition holds dead letters, and the group's from this topic are wanted
     * @param unattended whether no authorized request has asked for the messages, so only {@code ttl.ms} needs them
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
            List<Long> offsets)
            implements ShareEffect {
        @Override
        public String tenant() {
            return runAs.owner().principalOr(group);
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

    record FailedMessage(MessageLocation location, int retryCount, String reason) {}

    /**
     * Copies messages of one partition to a dead-letter topic, and results in {@link ShareResult.DeadLettersWritten}.
     *
     * @param namedTopic the target for Kafka's format (KIP-1191), or empty for the source's own dead-letter topic
     * @param copiesRecords whether Kafka's format includes the keys and values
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
            boolean copiesRecords)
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

    /** What has happened to a message. */
    enum Outcome {
        DELIVERED,
        ACKNOWLEDGED,
        RETRIED,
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
