package io.millrace.client.queue;

import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Map;

/**
 * The state of a share group.
 *
 * @param name the group's name
 * @param settings all settings, including defaults, ordered by name
 * @param paused whether the circuit breaker has paused deliveries
 * @param coordinator the id of the broker that coordinates the group
 * @param members the consumers
 * @param partitions the progress in each partition that the caller may describe
 */
public record ShareGroupDescription(
        String name,
        Map<String, String> settings,
        boolean paused,
        int coordinator,
        List<Member> members,
        List<Progress> partitions) {
    /**
     * A consumer in the group.
     *
     * @param memberId the owner of the consumer's leases
     * @param clientId the name that the consumer gave itself, possibly empty
     * @param topics the subscribed topics
     * @param leased the number of messages that it holds
     */
    public record Member(String memberId, String clientId, List<String> topics, int leased) {}

    /**
     * The progress of the group in one partition.
     *
     * @param partition the topic and partition
     * @param startOffset the offset before which all messages are finished
     * @param backlog the number of offsets that are not finished
     * @param leased the number of messages that consumers hold
     * @param delayed the number of messages that wait for a retry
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
}
