package io.millrace.client.admin;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Optional;

/**
 * The current state of one message. Statuses and states are the names of the constants in {@code trace.proto}, to which
 * later brokers may add. Summaries are for people, and their wording may change.
 *
 * @param status FOUND, NOT_WRITTEN, DELETED, COMPACTED, TRANSACTION_MARKER, KEY_NOT_FOUND or SEARCH_LIMIT_REACHED
 * @param summary the status in plain English
 * @param partition the partition that was searched
 * @param offset the offset, or -1 if no message with the key was found
 * @param message the message; present if the status is FOUND
 * @param replicas the replicas of the partition
 * @param consumerGroups the consumer groups of the partition that the caller may describe
 * @param shareGroups the share groups of the partition that the caller may describe
 * @param warnings what is missing from the trace, for example because a coordinator is unavailable
 */
public record MessageTrace(
        String status,
        String summary,
        TopicPartition partition,
        long offset,
        Optional<Message> message,
        List<Replica> replicas,
        List<ConsumerGroup> consumerGroups,
        List<ShareGroup> shareGroups,
        List<String> warnings) {
    /**
     * A message in the log.
     *
     * @param record the record; its key, its value and its headers are each limited to 16 KiB
     * @param truncated whether a part of the record was cut off
     * @param valueBytes the full size of the value
     * @param term the Raft term in which it was written
     * @param transaction NOT_TRANSACTIONAL, COMMITTED, ABORTED, or PENDING while its transaction or an earlier one is
     *     open
     */
    public record Message(ConsumerRecord record, boolean truncated, int valueBytes, long term, String transaction) {}

    /**
     * Whether a replica holds the message.
     *
     * @param brokerId the broker id
     * @param leader whether the replica is the leader
     * @param state STORED, BEHIND, or UNKNOWN if the replica is unavailable
     */
    public record Replica(int brokerId, boolean leader, String state) {}

    /**
     * The position of a consumer group.
     *
     * @param group the group's name
     * @param passed whether the committed offset is beyond the message
     * @param committedOffset the committed offset, or -1 if there is none
     * @param summary the position in plain English
     */
    public record ConsumerGroup(String group, boolean passed, long committedOffset, String summary) {}

    /**
     * The state of the message in a share group.
     *
     * @param group the group's name
     * @param state NOT_READ, FILTERED, AVAILABLE, BLOCKED, LEASED, RETRYING, DEAD_LETTERING, DEAD_LETTERED or DONE
     * @param summary the state in plain English
     * @param deliveryCount the number of deliveries so far; 0 once the group has finished the message
     * @param memberId the member that holds the lease, or an empty string
     * @param clientId the name of that member, or an empty string
     * @param deadlineMillis when the lease ends or the retry is due, in milliseconds since the Unix epoch; otherwise 0
     * @param blockedBy the message with the same key for which this one waits
     * @param deadLetter the latest dead letter of the message
     * @param failureReason why the message became a dead letter, or an empty string
     */
    public record ShareGroup(
            String group,
            String state,
            String summary,
            int deliveryCount,
            String memberId,
            String clientId,
            long deadlineMillis,
            Optional<Position> blockedBy,
            Optional<Position> deadLetter,
            String failureReason) {}

    /**
     * The position of another message.
     *
     * @param partition the topic and partition number
     * @param offset the offset
     */
    public record Position(TopicPartition partition, long offset) {}
}
