package io.millrace.requests.inspection;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.node.config.ConfiguredValue;
import io.millrace.node.routing.ActiveReassignment;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ProposalCounters;
import io.millrace.protocol.security.ListenerSecurity;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.requests.group.ClassicGroupApi;
import io.millrace.requests.metrics.StatusExchange;
import io.millrace.requests.metrics.TrafficHistory;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.UUID;

/** The results of {@link InspectionApi}. They are plain data, and their component names appear in the HTTP API. */
public final class Views {
    private Views() {}

    public record Brokers(Optional<String> clusterId, int brokerId, OptionalInt controllerId, List<Broker> brokers) {}

    /**
     * A registered broker.
     *
     * @param capacityPercent its capacity relative to other brokers
     * @param replicas the number of replicas that it holds or is being assigned
     */
    public record Broker(
            int id,
            String client,
            List<Listener> listeners,
            String http,
            Optional<String> rack,
            boolean alive,
            BrokerState state,
            long capacityPercent,
            int replicas) {}

    /** A named client listener and its advertised address. */
    public record Listener(String name, String address, ListenerSecurity securityProtocol) {}

    public record ClusterStatus(List<StatusExchange.BrokerStatus> brokers) {}

    /** The last hour of traffic, up to {@code nowMillis} on this broker's clock. */
    public record History(long nowMillis, long intervalMillis, List<TrafficHistory.Sample> samples) {}

    /**
     * The actors that Akka Cluster hosts.
     *
     * @param controllerId the broker on which the controller singleton last started
     * @param regions one for each registered broker, ordered by id
     */
    public record Shards(OptionalInt controllerId, List<ShardRegion> regions) {}

    /** The shard region of one broker. Its single shard holds the replicas that are assigned to that broker. */
    public record ShardRegion(String entityType, int brokerId, boolean alive, List<ShardedReplica> replicas) {}

    /** A sharded entity. Its state and its Raft role are empty if it has not responded. */
    public record ShardedReplica(
            String entityId, String topic, int partition, Optional<String> state, Optional<String> role) {}

    public record Voters(List<Voter> members, int quorumSize) {}

    public record Voter(int brokerId, MetadataQuorum.Role role, boolean alive) {}

    /** The disk of this broker. */
    public record Disk(DiskSpace space, long freeBytes, long reserveBytes) {}

    /**
     * The disk of a broker's data directory.
     *
     * @param totalBytes 0 if it is unknown
     * @param freeBytes negative if it is not known yet
     */
    public record BrokerDisk(String directory, DiskSpace space, long totalBytes, long freeBytes, long reserveBytes) {}

    /**
     * The topics that have replicas on a broker, the largest first.
     *
     * @param unresponsiveReplicas the number of replicas whose size is missing, because they are not open or did not
     *     respond
     */
    public record BrokerTopics(List<BrokerTopic> topics, int unresponsiveReplicas) {}

    /** The replicas of one topic on one broker. */
    public record BrokerTopic(String topic, int replicas, int leaders, long sizeBytes) {
        BrokerTopic plus(BrokerTopic other) {
            return new BrokerTopic(
                    topic, replicas + other.replicas, leaders + other.leaders, sizeBytes + other.sizeBytes);
        }
    }

    public record EffectiveSettings(List<EffectiveSetting> settings) {}

    /**
     * One setting of a topic.
     *
     * @param defaultValue the value for a topic without overrides, if there is one
     * @param overridden whether the topic sets the value, even if it equals the default
     */
    public record EffectiveSetting(
            String name, String value, Optional<String> defaultValue, boolean overridden, String description) {}

    public record Topics(List<Topic> topics) {}

    /** @param owner the principal whose storage quota and fair shares the topic counts towards, or empty */
    public record Topic(
            String name,
            long id,
            UUID uuid,
            int replicationFactor,
            SortedMap<String, String> settings,
            List<Partition> partitions,
            List<String> warnings,
            String owner) {}

    /**
     * The disk usage of a topic.
     *
     * @param bytes the total log size of all replicas that responded
     * @param unresponsiveReplicas the number of replicas that did not respond
     */
    public record TopicDisk(
            String topic, long bytes, SortedMap<Integer, Long> bytesByBroker, int unresponsiveReplicas) {}

    /**
     * A partition of a topic.
     *
     * @param target the target replicas of a reassignment in progress, if any
     * @param leader the leader as known to this broker
     */
    public record Partition(
            int partition,
            List<Integer> replicas,
            Optional<List<Integer>> target,
            OptionalInt leader,
            long leaderTerm) {}

    /**
     * The status of a partition.
     *
     * @param leader the source of the other fields; if no leader responded, this is empty, and they come from the
     *     replica with the highest commit index, if any
     * @param replicas each replica's own status, by broker; null for a replica that did not respond
     */
    public record PartitionPage(
            String topic,
            long topicId,
            int partition,
            OptionalInt leader,
            Optional<String> role,
            Optional<Long> term,
            Optional<Long> commitIndex,
            Optional<Long> logStartOffset,
            Optional<Long> logEndOffset,
            Optional<Long> highWatermark,
            SortedMap<String, String> settings,
            Optional<Batching> batching,
            List<PartitionStatus.Peer> peers,
            SortedMap<Integer, Optional<PartitionStatus>> replicas) {}

    /** The average number of requests and records per proposal since the replica started. */
    public record Batching(long proposals, double requestsPerProposal, double recordsPerProposal) {
        static Optional<Batching> of(ProposalCounters proposed) {
            double proposals = proposed.proposals();
            return proposals == 0
                    ? Optional.empty()
                    : Optional.of(new Batching(
                            proposed.proposals(), proposed.requests() / proposals, proposed.records() / proposals));
        }
    }

    public record GroupList(List<GroupSummary> groups) {}

    /**
     * A consumer group in the list.
     *
     * @param coordinatorPartition the group's partition of {@code __groups}
     */
    public record GroupSummary(
            String group,
            ClassicGroupApi.AssignmentState state,
            String protocol,
            int members,
            int coordinatorPartition) {}

    public record GroupPage(
            String group,
            ClassicGroupApi.AssignmentState state,
            String protocol,
            long epoch,
            String assignor,
            int coordinatorPartition,
            List<GroupMember> members,
            List<GroupPartition> partitions) {}

    public record GroupMember(
            String memberId,
            long epoch,
            @JsonIgnoreProperties("subscriber") MemberSettings subscription,
            List<String> assignment,
            List<String> revoking,
            boolean temporarilyLeft) {}

    /**
     * A partition that a group consumes.
     *
     * @param lag the lag in records; empty if no offset is committed or the partition's leader did not respond
     */
    public record GroupPartition(
            String topic,
            int partition,
            Optional<String> memberId,
            Optional<Long> committedOffset,
            Optional<String> metadata,
            Optional<Long> earliestOffset,
            Optional<Long> latestOffset,
            Optional<Long> lag) {}

    /**
     * The status of the controller. The epoch, the broker id and the reassignments come from this broker's metadata.
     *
     * @param inProgress the reassignments in progress
     */
    public record ControllerPage(
            long epoch, OptionalInt brokerId, ActiveReassignments inProgress, ControllerReply.Description controller) {}

    /**
     * The reassignments in progress.
     *
     * @param moves the first {@link #LISTED_MAX} of them
     */
    public record ActiveReassignments(int count, List<ActiveReassignment> moves) {
        static final int LISTED_MAX = 100;

        public static ActiveReassignments of(List<ActiveReassignment> all) {
            return new ActiveReassignments(
                    all.size(), all.stream().limit(LISTED_MAX).toList());
        }
    }

    /**
     * The status of the metadata Raft group.
     *
     * @param leader the source of the other fields; if no leader responded, this is empty, and they come from the
     *     replica with the highest commit index, if any
     * @param replicas each replica's own status, by broker; null for a replica that did not respond
     */
    public record MetadataPage(
            OptionalInt leader,
            Optional<Long> term,
            Optional<Long> commitIndex,
            List<PartitionStatus.Peer> peers,
            SortedMap<Integer, Optional<PartitionStatus>> replicas) {}

    public record Configuration(int brokerId, List<ConfiguredValue> settings) {}
}
