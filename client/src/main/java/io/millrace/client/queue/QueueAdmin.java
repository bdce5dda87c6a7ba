package io.millrace.client.queue;

import io.millrace.client.admin.OffsetReset;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.TopicPartition;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * The client that manages share groups and their dead letters. Methods block, and report errors as
 * {@link MillraceException}. A change is not retried after an unknown outcome. Thread-safe.
 */
public interface QueueAdmin {
    /**
     * Lists the share groups that the caller may describe.
     *
     * @return the groups, ordered by name
     */
    List<ShareGroupListing> listGroups();

    /**
     * Describes a share group.
     *
     * @param group the group's name
     * @return its settings, members and progress
     * @throws MillraceException UNKNOWN_GROUP
     */
    ShareGroupDescription describeGroup(String group);

    /**
     * Measures how far a share group is behind.
     *
     * @param group the group's name
     * @return its backlog, its visible, in-flight and delayed messages, the age of the oldest, and its dead letters
     * @throws MillraceException UNKNOWN_GROUP
     */
    ShareGroupTotals groupTotals(String group);

    /**
     * Gives a share group topics as if a consumer subscribed to them now, and creates the group if it does not exist.
     * Their backlog is then reported before the first worker starts. Set {@code auto.offset.reset} first.
     *
     * @param group the group's name
     * @param topics the names of at most 100 topics
     * @throws MillraceException UNKNOWN_TOPIC, or POLICY_VIOLATION below feature level 7
     */
    void addTopics(String group, Collection<String> topics);

    /**
     * Changes settings of a share group; see {@link #alterGroup(String, Map, Collection)}.
     *
     * @param group the group's name
     * @param changes the new values by name
     * @return all settings after the change
     */
    default Map<String, String> alterGroup(String group, Map<String, String> changes) {
        return alterGroup(group, changes, List.of());
    }

    /**
     * Changes settings of a share group, and creates the group if it does not exist.
     *
     * @param group the group's name
     * @param changes the new values by name, such as {@code ordering=key}; the guide to work queues lists them
     * @param reset the names of the settings that return to their defaults
     * @return all settings after the change
     * @throws MillraceException INVALID_REQUEST for an unknown name or an invalid value
     */
    Map<String, String> alterGroup(String group, Map<String, String> changes, Collection<String> reset);

    /**
     * Like {@link #alterGroup(String, Map, Collection)}, but never creates a group.
     *
     * @param group the group's name
     * @param changes the new values by name
     * @param reset the names of the settings that return to their defaults
     * @return all settings after the change
     * @throws MillraceException UNKNOWN_GROUP, or INVALID_REQUEST for an unknown name or an invalid value
     */
    Map<String, String> alterExistingGroup(String group, Map<String, String> changes, Collection<String> reset);

    /**
     * Stops the deliveries of a share group until {@link #resumeGroup}. Its consumers can still settle and renew the
     * leases that they have.
     *
     * @param group the group's name
     * @throws MillraceException UNKNOWN_GROUP
     */
    default void pauseGroup(String group) {
        alterExistingGroup(group, Map.of("paused", "true"), List.of());
    }

    /**
     * Continues the deliveries of a share group that an operator or its circuit breaker has paused.
     *
     * @param group the group's name
     * @throws MillraceException UNKNOWN_GROUP
     */
    default void resumeGroup(String group) {
        alterExistingGroup(group, Map.of(), List.of("paused"));
    }

    /**
     * Finishes all of a group's current messages of a topic without delivering them. The group may have consumers.
     * Their leases in this topic end, so their settlements fail with LEASE_EXPIRED. The records stay in the topic,
     * unless it {@linkplain ShareGroupTotals.TopicCounts#deletesFinishedRecords deletes finished records}.
     *
     * @param group the group's name
     * @param topic the topic's name
     * @param cancelDelayed whether to cancel the topic's delayed messages too, which affects all of its readers
     * @throws MillraceException UNKNOWN_GROUP or UNKNOWN_TOPIC
     */
    void purgeGroup(String group, String topic, boolean cancelDelayed);

    /**
     * Deletes a share group with its settings and progress. Its dead letters stay in their topics.
     *
     * @param group the group's name
     * @throws MillraceException UNKNOWN_GROUP, or GROUP_NOT_EMPTY if it has members and one of its topics exists
     */
    void deleteGroup(String group);

    /**
     * Sets the start offsets of a share group, and creates the group if necessary. The group discards its pending
     * retries and delivery counts in these topics.
     *
     * @param group the group's name
     * @param topics the topics to reset; if empty, all topics that the group has read
     * @param target the new position
     * @param dryRun if true, only computes the result and changes nothing
     * @return the old and new start offset of each partition
     * @throws MillraceException GROUP_NOT_EMPTY if it has members or leases
     */
    List<OffsetReset> resetOffsets(String group, List<String> topics, OffsetReset.Target target, boolean dryRun);

    /**
     * Like {@link #resetOffsets}, for individual partitions.
     *
     * @param group the group's name
     * @param partitions the partitions to reset; must not be empty
     * @param target the new position
     * @param dryRun if true, only computes the result and changes nothing
     * @return the old and new start offset of each partition
     * @throws MillraceException GROUP_NOT_EMPTY if it has members or leases
     */
    List<OffsetReset> resetPartitionOffsets(
            String group, Collection<TopicPartition> partitions, OffsetReset.Target target, boolean dryRun);

    /**
     * Lists the dead letters that were neither redriven nor purged, in {@code TOPIC.dlq} and in the group's dead-letter
     * queue.
     *
     * @param group the group that failed to process them, or empty for all groups and routes
     * @param topic the original topic
     * @param limit the maximum number to return; at least 1
     * @return the dead letters without values and headers, ordered by their position in the dead-letter topic
     * @throws MillraceException UNKNOWN_GROUP or UNKNOWN_TOPIC
     */
    List<DeadLetter> listDeadLetters(String group, String topic, int limit);

    /**
     * Reads one dead letter from {@code TOPIC.dlq}, or from the queue's dead-letter queue if there is no such topic.
     *
     * @param topic the original topic
     * @param partition the partition of the dead-letter topic
     * @param offset the offset in the dead-letter topic
     * @return the dead letter with its value and headers
     * @throws MillraceException if there is no dead letter at this position
     */
    DeadLetter deadLetter(String topic, int partition, long offset);

    /**
     * Reads one dead letter from any dead-letter topic.
     *
     * @param topic the original topic
     * @param partition the partition that holds it, as in {@link DeadLetter#record}
     * @param offset the offset in that partition
     * @return the dead letter with its value and headers
     * @throws MillraceException if there is no dead letter at this position
     */
    DeadLetter deadLetter(String topic, TopicPartition partition, long offset);

    /**
     * Delivers the current dead letters of a group again, to that group only. Returns once the request is durable.
     * The letters in a dead-letter queue are instead moved to their topic as new records, in the background.
     *
     * @param group the group that failed to process them
     * @param topic the original topic
     * @throws MillraceException UNKNOWN_GROUP
     */
    void redriveDeadLetters(String group, String topic);

    /**
     * Delivers one dead letter again. It is then no longer listed, and {@link #redriveDeadLetters} skips it. The
     * position refers to {@code TOPIC.dlq}, or to the group's dead-letter queue if there is no such topic.
     *
     * @param group the group that failed to process it
     * @param topic the original topic
     * @param partition the partition of the dead-letter topic
     * @param offset the offset in the dead-letter topic
     * @throws MillraceException INVALID_REQUEST if it belongs to another group, or was already redriven or purged
     */
    void redriveDeadLetter(String group, String topic, int partition, long offset);

    /**
     * Like {@link #redriveDeadLetter(String, String, int, long)}, for a letter in any dead-letter topic.
     *
     * @param group the group that failed to process it
     * @param topic the original topic
     * @param partition the partition that holds it, as in {@link DeadLetter#record}
     * @param offset the offset in that partition
     * @throws MillraceException INVALID_REQUEST if it belongs to another group, or was already redriven or purged
     */
    void redriveDeadLetter(String group, String topic, TopicPartition partition, long offset);

    /**
     * Discards the current dead letters of a group. The records stay in their topic until retention removes them.
     *
     * @param group the group that failed to process them
     * @param topic the original topic
     * @throws MillraceException UNKNOWN_GROUP
     */
    void purgeDeadLetters(String group, String topic);
}
