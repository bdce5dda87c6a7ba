package io.millrace.client.queue;

import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * The state of a share group.
 *
 * @param name the group's name
 * @param settings all settings, including defaults, ordered by name
 * @param paused whether an operator or the circuit breaker has paused deliveries
 * @param coordinator the id of the broker that coordinates the group
 * @param members the workers, including those that poll, such as SQS clients
 * @param partitions the progress in each partition in which the group has a position, and that the caller may describe.
 *     {@link QueueAdmin#groupTotals} also counts the others.
 * @param levels the priority levels that have a backlog, highest first; empty without the setting {@code priority}, or
 *     if the caller may not describe all topics of the group
 * @param largestKeys the ten fairness keys with the largest backlogs, largest first; empty without the setting
 *     {@code fairness.key}, or if the caller may not read all topics of the group
 * @param unscanned the offsets of the backlog that the group has not scanned yet, and that no level or key counts
 * @param memoryFull whether the group has reached its limit on memory, so that messages may wait behind others
 * @param expressionFailures the failures of the current expressions since the coordinator started; empty if the caller
 *     may not describe all topics of the group
 */
public record ShareGroupDescription(
        String name,
        Map<String, String> settings,
        boolean paused,
        int coordinator,
        List<Member> members,
        List<Progress> partitions,
        List<LevelBacklog> levels,
        List<KeyBacklog> largestKeys,
        long unscanned,
        boolean memoryFull,
        List<ExpressionFailures> expressionFailures) {
    /**
     * Creates a description without levels and keys.
     *
     * @param name the group's name
     * @param settings all settings, including defaults, ordered by name
     * @param paused whether an operator or the circuit breaker has paused deliveries
     * @param coordinator the id of the broker that coordinates the group
     * @param members the consumers
     * @param partitions the progress in each partition
     */
    public ShareGroupDescription(
            String name,
            Map<String, String> settings,
            boolean paused,
            int coordinator,
            List<Member> members,
            List<Progress> partitions) {
        this(name, settings, paused, coordinator, members, partitions, List.of(), List.of(), 0, false, List.of());
    }

    /**
     * Distinguishes an operator's pause from that of the circuit breaker.
     *
     * @return whether the setting {@code paused} is on
     */
    public boolean pausedByOperator() {
        return "true".equals(settings.get("paused"));
    }

    /**
     * A consumer in the group.
     *
     * @param memberId the owner of the consumer's leases
     * @param clientId the name that the consumer gave itself, possibly empty
     * @param topics the subscribed topics
     * @param leased the number of messages that it holds
     * @param clientHost the consumer's IP address; empty if it is unknown
     */
    public record Member(String memberId, String clientId, List<String> topics, int leased, String clientHost) {
        /**
         * Creates the description of a consumer whose address is unknown.
         *
         * @param memberId the owner of the consumer's leases
         * @param clientId the name that the consumer gave itself
         * @param topics the subscribed topics
         * @param leased the number of messages that it holds
         */
        public Member(String memberId, String clientId, List<String> topics, int leased) {
            this(memberId, clientId, topics, leased, "");
        }
    }

    /**
     * The progress of the group in one partition.
     *
     * @param partition the topic and partition
     * @param startOffset the offset before which all messages are finished
     * @param backlog the number of offsets that are not finished. It may be too low while the partition is unavailable,
     *     which {@link ShareGroupTotals#countsAreLowerBounds} reports.
     * @param leased the number of messages that consumers hold
     * @param delayed the number of messages that wait for a retry, or are in the delay of a FIFO queue
     * @param deadLettered the number of dead letters written so far
     * @param lost the number of offsets that were deleted from the topic before they were finished
     */
    public record Progress(
            TopicPartition partition,
            long startOffset,
            long backlog,
            long leased,
            long delayed,
            long deadLettered,
            long lost) {}

    /**
     * The unfinished messages of one priority level.
     *
     * @param level the level, from 0 to 9
     * @param backlog the number of messages
     * @param oldestAge the age of the oldest message, by its timestamp
     */
    public record LevelBacklog(int level, long backlog, Duration oldestAge) {}

    /**
     * The unfinished messages of one fairness key.
     *
     * @param key the key, which is empty for the default key; it comes from a record, so escape it before you show it
     * @param backlog the number of messages; a lower bound if the group has more keys than it can track
     * @param leased the number of messages that consumers hold
     * @param oldestAge the age of the oldest message, by its timestamp
     */
    public record KeyBacklog(String key, long backlog, long leased, Duration oldestAge) {}

    /**
     * The records on which an expression has failed. A failed filter makes the record a dead letter, or waits for the
     * right that the error names. A failed priority or fairness key has its default value. Records that only lack a
     * header or field are counted apart from the others, and a filter skips them.
     *
     * @param setting {@code filter}, {@code priority} or {@code fairness.key}
     * @param count the number of records
     * @param lastError why the expression has failed on the latest record
     * @param partition the topic and partition of the latest record
     * @param offset the offset of the latest record
     */
    public record ExpressionFailures(
            String setting, long count, String lastError, TopicPartition partition, long offset) {}
}
