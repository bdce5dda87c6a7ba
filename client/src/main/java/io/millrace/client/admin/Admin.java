package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * A client that manages topics and consumer groups. Each method blocks until it completes, for at most the client's
 * timeout. Operators' calls, such as draining a broker, are available through {@code MillraceClient.call}.
 *
 * <p>Methods fail with a {@link MillraceException}. Besides the errors that a method lists, these common errors are
 * possible: CONNECTION_FAILED, CONNECTION_LOST, NO_RESPONSE, CONTROLLER_UNAVAILABLE, CLOSED and INTERRUPTED; and with
 * security TLS_HANDSHAKE_FAILED, NOT_AUTHENTICATED and NOT_AUTHORIZED.
 *
 * <p>A change that is not idempotent is retried only if it was certainly not applied. Otherwise the call fails with
 * {@link MillraceException#isOutcomeUnknown()}; list or describe the resource to find out what happened.
 *
 * <p>Get an instance from {@code MillraceClient.admin}. It is thread-safe and need not be closed. Applications may
 * implement this interface in tests.
 */
public interface Admin {
    /** The replication factor that lets the cluster choose: 3, or the number of brokers if there are fewer. */
    int REPLICATION_FACTOR_DEFAULT = 0;

    /** The offset that makes {@link #deleteRecords} delete all records, including those of open transactions. */
    long HIGH_WATERMARK = -1;

    /**
     * Creates a topic and waits for its partitions to elect leaders. If the wait times out, the call still succeeds.
     *
     * @param name the topic's name
     * @param partitions the number of partitions
     * @param replicationFactor the number of replicas per partition: at most the number of brokers, or
     *     {@link #REPLICATION_FACTOR_DEFAULT}
     * @return the new topic
     * @throws MillraceException INVALID_TOPIC_NAME, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
     *     TOPIC_ALREADY_EXISTS, or a common error
     */
    default TopicDescription createTopic(String name, int partitions, int replicationFactor) {
        return createTopic(new NewTopic(name, partitions, replicationFactor));
    }

    /**
     * Creates a topic with its own settings; see {@link #createTopic(NewTopic)}.
     *
     * @param name the topic's name
     * @param partitions the number of partitions
     * @param replicationFactor the number of replicas per partition: at most the number of brokers, or
     *     {@link #REPLICATION_FACTOR_DEFAULT}
     * @param settings topic settings by name, such as {@code flush.policy}
     * @return the new topic
     * @throws MillraceException INVALID_TOPIC_NAME, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
     *     TOPIC_ALREADY_EXISTS, INVALID_REQUEST for invalid settings, or a common error
     */
    default TopicDescription createTopic(
            String name, int partitions, int replicationFactor, Map<String, String> settings) {
        return createTopic(new NewTopic(name, partitions, replicationFactor).withConfigs(settings));
    }

    /**
     * Creates a topic and waits for its partitions to elect leaders. If the wait times out, the call still succeeds.
     *
     * @param newTopic the topic's name, layout and settings
     * @return the new topic
     * @throws MillraceException INVALID_TOPIC_NAME, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
     *     TOPIC_ALREADY_EXISTS, INVALID_REQUEST for invalid settings or unusable brokers, or a common error
     */
    TopicDescription createTopic(NewTopic newTopic);

    /**
     * Creates a topic unless it already exists. An existing topic keeps its partitions and settings, and the caller
     * then needs no permission to create it.
     *
     * <p>The call sees every creation and deletion that completed before it. It therefore needs a majority of the
     * metadata voters, even if the topic exists.
     *
     * @param topic the topic to create
     * @return the new or the existing topic
     * @throws MillraceException with the errors of {@link #createTopic(NewTopic)}, except TOPIC_ALREADY_EXISTS;
     *     UNKNOWN_TOPIC if other clients both create and delete the topic during the call
     */
    TopicDescription createTopicIfAbsent(NewTopic topic);

    /**
     * Creates a topic with an explicit wait for leaders. A topic with thousands of partitions may need a longer wait
     * than the default.
     *
     * @param newTopic the topic's name, layout and settings
     * @param leaderWait the maximum time to wait for the new partitions to elect leaders; the other overloads wait for
     *     half of the client's timeout
     * @return the new topic
     * @throws MillraceException INVALID_TOPIC_NAME, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
     *     TOPIC_ALREADY_EXISTS, INVALID_REQUEST for invalid settings or unusable brokers, or a common error
     */
    TopicDescription createTopic(NewTopic newTopic, Duration leaderWait);

    /**
     * Changes settings of a topic. Other settings keep their values.
     *
     * @param name the topic's name
     * @param settings topic settings by name, such as {@code flush.policy}
     * @param reset the names of the settings to reset to their defaults
     * @return the changed topic
     * @throws MillraceException UNKNOWN_TOPIC, INVALID_REQUEST for invalid settings, or a common error
     */
    default TopicDescription alterTopic(String name, Map<String, String> settings, List<String> reset) {
        return alterTopic(name, settings, reset, 0);
    }

    /**
     * Adds empty partitions to a topic. Keys may map to different partitions afterwards.
     *
     * @param name the topic's name
     * @param partitions the new total number of partitions
     * @return the changed topic
     * @throws MillraceException UNKNOWN_TOPIC, INVALID_PARTITIONS, INVALID_REQUEST if the topic already has more
     *     partitions, INVALID_REPLICATION_FACTOR if too few brokers are reachable, or a common error
     */
    default TopicDescription growTopic(String name, int partitions) {
        return alterTopic(name, Map.of(), List.of(), partitions);
    }

    /**
     * Changes settings of a topic and adds partitions in one step.
     *
     * @param name the topic's name
     * @param settings topic settings by name, such as {@code flush.policy}
     * @param reset the names of the settings to reset to their defaults
     * @param partitions the new total number of partitions, or 0 to keep the current number
     * @return the changed topic
     * @throws MillraceException UNKNOWN_TOPIC, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR if too few brokers are
     *     reachable, INVALID_REQUEST for invalid settings, unusable brokers or fewer partitions than the topic has, or
     *     a common error
     */
    TopicDescription alterTopic(String name, Map<String, String> settings, List<String> reset, int partitions);

    /**
     * Changes a topic, optionally with an explicit replica assignment for the new partitions.
     *
     * @param change the change to apply
     * @param leaderWait the maximum time to wait for the new partitions to elect leaders; the other overloads wait for
     *     half of the client's timeout
     * @return the changed topic
     * @throws MillraceException UNKNOWN_TOPIC, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR if too few brokers are
     *     reachable, INVALID_REQUEST for invalid settings, unusable brokers or fewer partitions than the topic has, or
     *     a common error
     */
    TopicDescription alterTopic(TopicChange change, Duration leaderWait);

    /**
     * Deletes a topic and all its records.
     *
     * @param name the topic's name
     * @throws MillraceException UNKNOWN_TOPIC, or a common error
     */
    void deleteTopic(String name);

    /**
     * Deletes a partition's records before an offset. Offsets do not change, and disk space is freed later.
     *
     * @param topic the topic's name
     * @param partition the partition number
     * @param beforeOffset the first offset to keep, or {@link #HIGH_WATERMARK}
     * @return the log start offset after the change, which never decreases
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, OFFSET_OUT_OF_RANGE if the offset is above the last
     *     stable offset, POLICY_VIOLATION if the topic's cleanup.policy is only compact, NO_LEADER, or a common error
     */
    long deleteRecords(String topic, int partition, long beforeOffset);

    /**
     * Lists all topics.
     *
     * @param includeInternal whether to include the cluster's internal topics
     * @return the topics, sorted by name
     * @throws MillraceException for a common error
     */
    List<TopicDescription> listTopics(boolean includeInternal);

    /**
     * Lists the topics with a linearizable read, which needs a majority of the metadata voters.
     *
     * @return the topics after every change that completed before the call, except the internal ones
     * @throws MillraceException for a common error
     */
    List<TopicDescription> currentTopics();

    /**
     * Describes a topic, including the offsets, sizes and in-sync replicas that its partitions' leaders report.
     *
     * @param name the topic's name
     * @return the topic
     * @throws MillraceException UNKNOWN_TOPIC, or a common error
     */
    TopicDescription describeTopic(String name);

    /**
     * Describes the cluster's brokers and controller.
     *
     * @return the cluster as the responding broker sees it
     * @throws MillraceException for a common error
     */
    ClusterDescription describeCluster();

    /**
     * Lists all consumer groups.
     *
     * @return the groups, sorted by name
     * @throws MillraceException COORDINATOR_UNAVAILABLE, or a common error
     */
    List<GroupListing> listGroups();

    /**
     * Describes a consumer group.
     *
     * @param group the group's name
     * @return the group's members, committed offsets and lag
     * @throws MillraceException UNKNOWN_GROUP, COORDINATOR_UNAVAILABLE, or a common error
     */
    GroupDescription describeGroup(String group);

    /**
     * Deletes a consumer group that has no members, with its committed offsets.
     *
     * @param group the group's name
     * @throws MillraceException UNKNOWN_GROUP, GROUP_NOT_EMPTY, COORDINATOR_UNAVAILABLE, or a common error
     */
    void deleteGroup(String group);

    /**
     * Resets the committed offsets of a consumer group that has no members.
     *
     * @param group the group's name
     * @param topics the topics to reset; if empty, all topics that the group has read
     * @param target the new position
     * @param dryRun if true, only computes the result and changes nothing
     * @return the old and new offset of each partition
     * @throws MillraceException GROUP_NOT_EMPTY, UNKNOWN_TOPIC, NO_LEADER, COORDINATOR_UNAVAILABLE, or a common error
     */
    List<OffsetReset> resetOffsets(String group, List<String> topics, OffsetReset.Target target, boolean dryRun);

    /**
     * Resets the committed offsets of individual partitions, for a consumer group that has no members.
     *
     * @param group the group's name
     * @param partitions the partitions to reset; at least one
     * @param target the new position
     * @param dryRun if true, only computes the result and changes nothing
     * @return the old and new offset of each partition
     * @throws IllegalArgumentException if {@code partitions} is empty
     * @throws MillraceException GROUP_NOT_EMPTY, UNKNOWN_TOPIC, UNKNOWN_PARTITION, NO_LEADER, COORDINATOR_UNAVAILABLE,
     *     or a common error
     */
    List<OffsetReset> resetPartitionOffsets(
            String group, Collection<TopicPartition> partitions, OffsetReset.Target target, boolean dryRun);
}
