package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.SortedMap;

/**
 * A client that manages topics, brokers and consumer groups. Each method blocks until it completes, for at most the
 * client's timeout.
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
     * Creates a tiered topic from the objects that another cluster has uploaded to this cluster's object store. The
     * records keep their offsets, and their schemas keep their ids. Only a super user may call this.
     *
     * <p>The topic can be used at once, and copies the objects in the background. The retention of a running source can
     * delete records until every partition reports no uncopied offsets in {@link #describeTopic}.
     *
     * @param restore the source, and the changes for the new topic
     * @return the new topic and its offsets
     * @throws MillraceException INVALID_REQUEST if the source is missing, ambiguous, unreadable or being deleted,
     *     SCHEMA_ERROR if this cluster has other schemas under the same ids, or an error of
     *     {@link #createTopic(NewTopic)}
     */
    RestoredTopic restoreTopic(TopicRestore restore);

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
     * Transfers the leadership of a partition. Does nothing if the broker is already the leader. Automatic leader
     * balancing skips the partition for some minutes afterwards.
     *
     * @param topic the topic's name
     * @param partition the partition's number
     * @param broker the id of a broker that has a replica of the partition
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNKNOWN_BROKER, LEADER_NOT_TRANSFERRED, or a common
     *     error
     */
    void transferLeader(String topic, int partition, int broker);

    /**
     * Balances leadership across brokers by partition count and load, in one plan. Returns when the first transfers
     * have started.
     *
     * @param dryRun if true, only computes the result and changes nothing
     * @return the first 1,000 planned transfers
     * @throws MillraceException CONTROLLER_UNAVAILABLE, also while a fault suspends leader balancing, or a common error
     */
    LeaderRebalancePlan rebalanceLeaders(boolean dryRun);

    /**
     * Balances replicas across brokers in proportion to their capacity. Returns when balancing has started. It
     * continues, a few reassignments at a time, until the brokers are balanced.
     *
     * @param dryRun if true, only computes the result and changes nothing
     * @return the planned reassignments
     * @throws MillraceException CONTROLLER_UNAVAILABLE, also while a fault suspends replica balancing, or a common
     *     error
     */
    ReplicaRebalancePlan rebalanceReplicas(boolean dryRun);

    /**
     * Stops {@link #rebalanceReplicas} and cancels its reassignments that are in progress.
     *
     * @throws MillraceException for a common error
     */
    void stopRebalancingReplicas();

    /**
     * Describes the cluster's brokers and controller.
     *
     * @return the cluster as the responding broker sees it
     * @throws MillraceException for a common error
     */
    ClusterDescription describeCluster();

    /**
     * Queries the health of brokers in parallel, with one attempt of at most 4 seconds each.
     *
     * @param brokers the brokers to query, from {@link #describeCluster}
     * @return the health by broker id; brokers that did not respond are omitted
     * @throws MillraceException INTERRUPTED
     */
    SortedMap<Integer, BrokerHealth> describeHealth(Collection<ClusterDescription.BrokerDescription> brokers);

    /**
     * Lists all registered brokers.
     *
     * @return the brokers with their numbers of replicas and leaders
     * @throws MillraceException for a common error
     */
    List<BrokerListing> listBrokers();

    /**
     * Checks whether a broker may stop now without making a partition unavailable. The check reserves nothing, so stop
     * only one broker for each check.
     *
     * @param broker the broker's id
     * @return the result, with the partitions that block the stop
     * @throws MillraceException UNKNOWN_BROKER, or a common error
     */
    StopCheck checkBrokerStop(int broker);

    /**
     * Reassigns all replicas of a broker to other brokers, a few at a time, and excludes it from placement. Returns
     * when the request is committed. Draining is complete when {@link #listBrokers} shows no replicas on the broker.
     *
     * @param broker the broker's id
     * @param dryRun if true, only computes the result and changes nothing
     * @return the planned reassignments
     * @throws MillraceException UNKNOWN_BROKER, REASSIGNMENT_REFUSED, or a common error
     */
    ReassignmentPlan drainBroker(int broker, boolean dryRun);

    /**
     * Makes a drained broker eligible for replicas again. Replicas that were already reassigned do not return.
     *
     * @param broker the broker's id
     * @throws MillraceException UNKNOWN_BROKER, or a common error
     */
    void undrainBroker(int broker);

    /**
     * Removes a stopped broker that has no replicas from the cluster.
     *
     * @param broker the broker's id
     * @throws MillraceException UNKNOWN_BROKER, REASSIGNMENT_REFUSED, or a common error
     */
    void unregisterBroker(int broker);

    /**
     * Declares that the data of a stopped broker is permanently lost, so that {@link #recoverPartitions} does not wait
     * for it. If the broker returns, its replicas do not vote until they have caught up.
     *
     * @param broker the broker's id
     * @throws MillraceException UNKNOWN_BROKER, INVALID_REQUEST if the broker is running, or a common error
     */
    void declareBrokerLost(int broker);

    /**
     * Plans the recovery of partitions that have permanently lost the majority of their replicas. Changes nothing.
     *
     * @param partitions up to 1,000
     * @param options what the recovery may do
     * @return the plan for each partition
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, INVALID_REQUEST, or a common error
     */
    List<RecoveryPlan> planRecovery(List<TopicPartition> partitions, RecoveryPlan.Options options);

    /**
     * Applies plans from {@link #planRecovery}. <b>Acknowledged records are lost</b> if no surviving replica has them. A
     * partition that would now keep fewer records than its plan says is blocked instead. A partition that has a leader
     * is never changed, so the call can be repeated after any error.
     *
     * @param plans up to 1,000; those that keep or block their partition are ignored. If you need several calls, pass
     *     the partitions of {@code __transactions} last, because their recovery discards the proof of commits.
     * @param options what the recovery may do
     * @return the result for each plan that was not ignored
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, INVALID_REQUEST, or a common error
     */
    List<RecoveryPlan> recoverPartitions(List<RecoveryPlan> plans, RecoveryPlan.Options options);

    /**
     * Lists the voters of the metadata quorum.
     *
     * @return the quorum as the responding broker sees it
     * @throws MillraceException for a common error
     */
    QuorumDescription listVoters();

    /**
     * Makes a running broker a metadata voter. Returns when the request is committed; {@link #listVoters} shows when
     * the broker has been promoted. Does nothing if it is a voter already.
     *
     * @param brokerId the broker's id
     * @return the ids of the voters after the change
     * @throws MillraceException UNKNOWN_BROKER, VOTER_CHANGE_REFUSED, or a common error
     */
    List<Integer> addVoter(int brokerId);

    /**
     * Demotes a metadata voter, and promotes another broker if the quorum would fall below its target size. Returns
     * when the request is committed. Does nothing if the broker is not a voter.
     *
     * @param brokerId the broker's id
     * @return the ids of the voters after the change
     * @throws MillraceException UNKNOWN_BROKER, VOTER_CHANGE_REFUSED if the remaining voters would have no majority, or
     *     a common error
     */
    List<Integer> removeVoter(int brokerId);

    /**
     * Returns the cluster's feature level and the levels that each broker supports.
     *
     * @return the levels as the responding broker sees them
     * @throws MillraceException for a common error
     */
    FeatureDescription describeFeatures();

    /**
     * Raises the cluster's feature level. This cannot be undone: releases without support for it no longer start.
     *
     * @param level the new level
     * @return false if the cluster already had this level
     * @throws MillraceException INVALID_REQUEST if the level is lower than the current one or a registered broker does
     *     not support it, or a common error
     */
    boolean upgradeFeatures(int level);

    /**
     * Lists the records of the internal writes whose latest attempt has failed.
     *
     * @param topic the topic of the records, or an empty string for all topics
     * @return the records of all coordinators that responded
     * @throws MillraceException for a common error
     */
    StalledWriteListing listStalledWrites(String topic);

    /**
     * Gives up one record of a stalled write. An attempt that has already started can still write it.
     *
     * @param id an id from {@link #listStalledWrites}
     * @throws MillraceException INVALID_REQUEST if the record is not stalled or cannot be skipped, or a common error
     */
    void skipStalledWrite(String id);

    /**
     * Changes dynamic broker settings at runtime. {@link BrokerConfig.Setting#dynamic} shows which settings are
     * dynamic.
     *
     * @param broker the broker's id, or empty for the cluster-wide defaults, which apply to brokers without their own
     *     override
     * @param settings the overrides to set, by key
     * @param reset the keys of the overrides to remove
     * @return whether any override changed
     * @throws MillraceException UNKNOWN_BROKER, INVALID_REQUEST for settings that are invalid or need a restart, or a
     *     common error
     */
    boolean alterBrokerConfig(OptionalInt broker, Map<String, String> settings, List<String> reset);

    /**
     * Describes a broker's configuration.
     *
     * @param broker the broker's id, or empty for any broker
     * @return the effective settings and the dynamic overrides
     * @throws MillraceException UNKNOWN_BROKER, or a common error
     */
    BrokerConfig describeBrokerConfig(OptionalInt broker);

    /**
     * Reassigns partitions without replacing reassignments in progress; see {@link #reassignPartitions(Map, boolean,
     * boolean)}.
     *
     * @param destinations for each partition, the target brokers with the preferred leader first; an empty list cancels
     *     a reassignment in progress
     * @param dryRun if true, only computes the result and changes nothing
     * @return the planned reassignments
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNKNOWN_BROKER, REASSIGNMENT_REFUSED, or a common
     *     error
     */
    default ReassignmentPlan reassignPartitions(Map<TopicPartition, List<Integer>> destinations, boolean dryRun) {
        return reassignPartitions(destinations, dryRun, false);
    }

    /**
     * Reassigns partitions to other brokers. The request is accepted for all partitions or for none. Returns when it is
     * committed. A reassignment is complete when {@link #listReassignments} no longer shows it.
     *
     * @param destinations for each partition, the target brokers with the preferred leader first; an empty list cancels
     *     a reassignment in progress
     * @param dryRun if true, only computes the result and changes nothing
     * @param replace whether to replace a reassignment that is already in progress
     * @return the planned reassignments
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNKNOWN_BROKER, REASSIGNMENT_REFUSED (also if a
     *     partition is being reassigned and {@code replace} is false), or a common error
     */
    ReassignmentPlan reassignPartitions(
            Map<TopicPartition, List<Integer>> destinations, boolean dryRun, boolean replace);

    /**
     * Changes the number of replicas of every partition of a topic. The cluster chooses the brokers. Otherwise like
     * {@link #reassignPartitions(Map, boolean, boolean)}.
     *
     * @param topic the topic's name
     * @param replicationFactor the new number of replicas per partition
     * @param dryRun if true, only computes the result and changes nothing
     * @param replace whether to replace a reassignment that is already in progress
     * @return the planned reassignments
     * @throws MillraceException UNKNOWN_TOPIC, REASSIGNMENT_REFUSED, INVALID_REPLICATION_FACTOR if there are too few
     *     brokers, or a common error
     */
    ReassignmentPlan setReplicationFactor(String topic, int replicationFactor, boolean dryRun, boolean replace);

    /**
     * Lists the reassignments in progress.
     *
     * @return one entry per partition
     * @throws MillraceException for a common error
     */
    List<PartitionReassignment> listReassignments();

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

    /**
     * Lists the transactional ids that the caller may describe, without their partitions and groups.
     *
     * @return the current or latest transaction of each id, sorted by id
     * @throws MillraceException COORDINATOR_UNAVAILABLE, or a common error
     */
    List<TransactionDescription> listTransactions();

    /**
     * Describes the current or latest transaction of a transactional id.
     *
     * @param transactionalId the transactional id
     * @return the transaction with its partitions and groups
     * @throws MillraceException UNKNOWN_TRANSACTIONAL_ID, COORDINATOR_UNAVAILABLE, or a common error
     */
    TransactionDescription describeTransaction(String transactionalId);

    /**
     * Aborts the ongoing transaction of a transactional id without waiting for its timeout. Its producer gets
     * TRANSACTION_ABORTED, and can continue with its next transaction.
     *
     * @param transactionalId the transactional id
     * @throws MillraceException INVALID_TRANSACTION_STATE if no transaction is ongoing, UNKNOWN_TRANSACTIONAL_ID,
     *     COORDINATOR_UNAVAILABLE, or a common error
     */
    void abortTransaction(String transactionalId);

    /**
     * Reports where a message is: its replicas, its transaction, and its state in each group.
     *
     * @param partition the topic and partition number; the caller needs READ on the topic
     * @param offset the offset of the message
     * @return the trace, whose status explains a missing message
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, NO_LEADER, or a common error
     */
    MessageTrace traceMessage(TopicPartition partition, long offset);

    /**
     * Traces the latest message with a key; see {@link #traceMessage}. The broker searches at most the last 64 MiB of
     * one partition.
     *
     * @param topic the topic name
     * @param partition the partition to search; empty selects the one that the default partitioner chooses
     * @param key the key
     * @return the trace, whose status is SEARCH_LIMIT_REACHED if the search gave up
     * @throws MillraceException UNKNOWN_TOPIC, UNKNOWN_PARTITION, NO_LEADER, or a common error
     */
    MessageTrace traceKey(String topic, OptionalInt partition, Bytes key);
}
