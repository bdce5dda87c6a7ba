package io.millrace.client.internal.admin;

import io.millrace.client.admin.Admin;
import io.millrace.client.admin.BrokerConfig;
import io.millrace.client.admin.BrokerHealth;
import io.millrace.client.admin.BrokerListing;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.admin.GroupDescription;
import io.millrace.client.admin.LeaderRebalancePlan;
import io.millrace.client.admin.PartitionReassignment;
import io.millrace.client.admin.QuorumDescription;
import io.millrace.client.admin.ReassignmentPlan;
import io.millrace.client.admin.ReplicaRebalancePlan;
import io.millrace.client.admin.StalledWriteListing;
import io.millrace.client.admin.StopCheck;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerSetting;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.CheckBrokerStopResponse;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.GroupState;
import io.millrace.protocol.v1.ListStalledWritesResponse;
import io.millrace.protocol.v1.ListVotersResponse;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.PartitionState;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.RemoteLogState;
import io.millrace.protocol.v1.ReplicaLoad;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TopicPartitions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.UUID;

/** Conversions from protobuf responses to the result types of {@link Admin}. */
final class AdminResponses {
    private static final String STATE_PREFIX = "GROUP_STATE_";

    private AdminResponses() {}

    static TopicDescription topic(Topic topic) {
        return topic(topic, List.of(), "");
    }

    static TopicDescription topic(Topic topic, List<PartitionState> states, String remoteUrl) {
        Map<Integer, PartitionState> byPartition = new HashMap<>();
        states.forEach(state -> byPartition.put(state.getPartition(), state));
        List<TopicDescription.PartitionDescription> partitions = new ArrayList<>();
        for (Partition partition : topic.getPartitionsList()) {
            PartitionState state =
                    byPartition.getOrDefault(partition.getPartition(), PartitionState.getDefaultInstance());
            partitions.add(new TopicDescription.PartitionDescription(
                    partition.getPartition(),
                    partition.getReplicasList(),
                    partition.hasLeader() ? OptionalInt.of(partition.getLeader()) : OptionalInt.empty(),
                    partition.getLeaderTerm(),
                    state.hasLogStartOffset() ? OptionalLong.of(state.getLogStartOffset()) : OptionalLong.empty(),
                    state.hasHighWatermark() ? OptionalLong.of(state.getHighWatermark()) : OptionalLong.empty(),
                    state.hasSizeBytes() ? OptionalLong.of(state.getSizeBytes()) : OptionalLong.empty(),
                    state.getInSyncReplicasList(),
                    state.hasRemote() ? Optional.of(remoteLog(state.getRemote())) : Optional.empty()));
        }
        return new TopicDescription(
                topic.getName(),
                topic.getId(),
                UUID.fromString(topic.getUuid()),
                topic.getReplicationFactor(),
                new TreeMap<>(topic.getSettingsMap()),
                partitions,
                topic.getWarningsList(),
                Optional.of(remoteUrl).filter(url -> !url.isEmpty()),
                Optional.of(topic.getOwner()).filter(owner -> !owner.isEmpty()).map(Principal::ofOwner));
    }

    private static TopicDescription.RemoteLogDescription remoteLog(RemoteLogState state) {
        return new TopicDescription.RemoteLogDescription(
                state.getLocalStartOffset(),
                state.getUploadedEndOffset(),
                state.getSizeBytes(),
                state.getPendingBytes(),
                state.getUploadLagMillis(),
                state.getUncopiedOffsets(),
                Optional.of(state.getProblem()).filter(problem -> !problem.isEmpty()));
    }

    static ClusterDescription cluster(GetMetadataResponse response) {
        return new ClusterDescription(
                response.getClusterId(),
                response.hasControllerId() ? OptionalInt.of(response.getControllerId()) : OptionalInt.empty(),
                response.getBrokersList().stream().map(AdminResponses::broker).toList());
    }

    private static ClusterDescription.BrokerDescription broker(Broker broker) {
        return new ClusterDescription.BrokerDescription(
                broker.getId(),
                new HostPort(broker.getHost(), broker.getPort()),
                HostPort.format(broker.getHttpHost(), broker.getHttpPort()),
                broker.getAlive(),
                broker.getListenersList().stream()
                        .map(one -> new ClusterDescription.ListenerDescription(
                                one.getName(), new HostPort(one.getHost(), one.getPort()), one.getSecurityProtocol()))
                        .toList());
    }

    static StopCheck stopCheck(CheckBrokerStopResponse response) {
        return new StopCheck(
                response.getCanStop(),
                response.getBlockerCount(),
                affectedPartitions(response.getBlockersList()),
                response.getWarningCount(),
                affectedPartitions(response.getWarningsList()));
    }

    private static List<StopCheck.AffectedPartition> affectedPartitions(
            List<CheckBrokerStopResponse.Partition> partitions) {
        return partitions.stream()
                .map(it -> new StopCheck.AffectedPartition(
                        new TopicPartition(it.getTopic(), it.getPartition()), it.getReason()))
                .toList();
    }

    static BrokerListing brokerListing(BrokerState state) {
        return new BrokerListing(
                state.getBroker().getId(),
                state.getBroker().getHost().isEmpty()
                        ? null
                        : new HostPort(
                                state.getBroker().getHost(), state.getBroker().getPort()),
                state.getBroker().getAlive(),
                state.getDraining(),
                Optional.of(state.getRack()).filter(rack -> !rack.isEmpty()),
                state.getReplicas(),
                state.getLeaders(),
                state.getReassigning(),
                state.getMetadataVoter(),
                state.getBlockedReason(),
                state.getDeclaredLost());
    }

    static BrokerConfig brokerConfig(DescribeBrokerConfigResponse response) {
        Map<OptionalInt, NavigableMap<String, String>> overrides = new LinkedHashMap<>();
        response.getOverridesList()
                .forEach(entry -> overrides.put(
                        entry.hasBrokerId() ? OptionalInt.of(entry.getBrokerId()) : OptionalInt.empty(),
                        new TreeMap<>(entry.getSettingsMap())));
        return new BrokerConfig(
                response.getBrokerId(),
                response.getSettingsList().stream().map(AdminResponses::setting).toList(),
                overrides);
    }

    private static BrokerConfig.Setting setting(BrokerSetting setting) {
        return new BrokerConfig.Setting(
                setting.getKey(),
                setting.getValue(),
                setting.getOrigin().name(),
                setting.getLocation(),
                setting.getLive());
    }

    static BrokerHealth health(GetHealthResponse response) {
        return new BrokerHealth(
                response.getBrokerId(),
                response.getVersion(),
                status(response.getStatus()),
                response.getProblemsList().stream().map(AdminResponses::problem).toList(),
                response.getLeaders(),
                response.getReplicas(),
                response.getUnderReplicated(),
                response.getLagEntriesMax(),
                response.getDiskFreeBytes() < 0 ? OptionalLong.empty() : OptionalLong.of(response.getDiskFreeBytes()),
                response.getDiskReserveBytes());
    }

    private static BrokerHealth.Problem problem(io.millrace.protocol.v1.Problem problem) {
        return new BrokerHealth.Problem(
                problem.getName(),
                status(problem.getSeverity()),
                problem.getCount(),
                Instant.ofEpochMilli(problem.getSinceMillis()),
                problem.getRemedy(),
                problem.getAffectedList().stream()
                        .map(entry -> new BrokerHealth.Affected(
                                entry.getSubject(), entry.getDetail(), Instant.ofEpochMilli(entry.getSinceMillis())))
                        .toList());
    }

    /** Treats a status that a later release has added as critical. */
    private static BrokerHealth.Status status(GetHealthResponse.Status status) {
        return switch (status) {
            case OK -> BrokerHealth.Status.OK;
            case WARNING -> BrokerHealth.Status.WARNING;
            case CRITICAL, UNRECOGNIZED -> BrokerHealth.Status.CRITICAL;
        };
    }

    static QuorumDescription quorum(ListVotersResponse response) {
        return new QuorumDescription(
                response.getQuorumSize(),
                response.getMembersList().stream()
                        .map(member -> new QuorumDescription.Member(
                                member.getBrokerId(),
                                switch (member.getRole()) {
                                    case VOTER -> QuorumDescription.Role.VOTER;
                                    case RECOVERING -> QuorumDescription.Role.RECOVERING;
                                    case JOINING -> QuorumDescription.Role.JOINING;
                                    case LEAVING -> QuorumDescription.Role.LEAVING;
                                    case EXCLUDED -> QuorumDescription.Role.EXCLUDED;
                                    default -> QuorumDescription.Role.UNKNOWN;
                                },
                                member.getAlive()))
                        .toList());
    }

    static LeaderRebalancePlan leaderPlan(RebalanceLeadersResponse response) {
        return new LeaderRebalancePlan(
                response.getMovesList().stream()
                        .map(transfer -> new LeaderRebalancePlan.Transfer(
                                transfer.getTopic(),
                                transfer.getPartition(),
                                transfer.getFrom(),
                                transfer.getTo(),
                                transfer.getReason()))
                        .toList(),
                response.getBrokersList().stream()
                        .map(load -> new LeaderRebalancePlan.LeaderLoad(
                                load.getBrokerId(), load.getBefore(), load.getAfter()))
                        .toList());
    }

    static ReplicaRebalancePlan replicaPlan(RebalanceReplicasResponse response) {
        return new ReplicaRebalancePlan(
                response.getMovesList().stream()
                        .map(AdminResponses::plannedReassignment)
                        .toList(),
                response.getBrokersList().stream()
                        .map(AdminResponses::brokerLoad)
                        .toList(),
                response.getRecommended(),
                response.getInProgress());
    }

    private static ReplicaRebalancePlan.BrokerLoad brokerLoad(ReplicaLoad load) {
        return new ReplicaRebalancePlan.BrokerLoad(
                load.getBrokerId(), replicaLoad(load.getBefore()), replicaLoad(load.getAfter()));
    }

    private static ReplicaRebalancePlan.Load replicaLoad(ReplicaLoad.Totals load) {
        return new ReplicaRebalancePlan.Load(
                load.getReplicas(),
                load.getPreferredLeaders(),
                load.getBytesInPerSecond(),
                load.getSizeBytes(),
                load.getRelativeLoad());
    }

    static ReassignmentPlan reassignmentPlan(io.millrace.protocol.v1.ReassignmentPlan plan) {
        return new ReassignmentPlan(
                plan.getMovesList().stream()
                        .map(AdminResponses::plannedReassignment)
                        .toList(),
                plan.getBrokersList().stream().map(AdminResponses::brokerLoad).toList(),
                plan.getWarningsList());
    }

    private static ReassignmentPlan.Reassignment plannedReassignment(io.millrace.protocol.v1.Move planned) {
        return new ReassignmentPlan.Reassignment(
                new TopicPartition(planned.getTopic(), planned.getPartition()),
                planned.getFromList(),
                planned.getToList(),
                planned.getReason());
    }

    static PartitionReassignment reassignment(Reassignment reassignment) {
        PartitionReassignment.Cause cause =
                switch (reassignment.getCause()) {
                    case REQUESTED -> PartitionReassignment.Cause.REQUESTED;
                    case DRAIN -> PartitionReassignment.Cause.DRAIN;
                    case BROKER_LOST -> PartitionReassignment.Cause.BROKER_LOST;
                    case BALANCE -> PartitionReassignment.Cause.BALANCE;
                    case CLUSTER_GROWTH -> PartitionReassignment.Cause.CLUSTER_GROWTH;
                    default -> PartitionReassignment.Cause.OTHER;
                };
        return new PartitionReassignment(
                new TopicPartition(reassignment.getTopic(), reassignment.getPartition()),
                reassignment.getReplicasList(),
                reassignment.getTargetList(),
                cause,
                reassignment.getBlockedReason());
    }

    static GroupDescription group(DescribeGroupResponse response) {
        return new GroupDescription(
                response.getGroup(),
                stateName(response.getState()),
                response.getProtocol(),
                response.getEpoch(),
                response.getAssignor(),
                response.getMembersList().stream()
                        .map(member -> new GroupDescription.MemberDescription(
                                member.getMemberId(),
                                member.getSubscription().getInstanceId(),
                                member.getSubscription().getRack(),
                                partitions(member.getAssignmentList()),
                                partitions(member.getRevokingList()),
                                member.getTemporarilyLeft(),
                                member.getClientId(),
                                member.getClientHost()))
                        .toList(),
                response.getPartitionsList().stream()
                        .map(partition -> new GroupDescription.PartitionProgress(
                                new TopicPartition(partition.getTopic(), partition.getPartition()),
                                partition.hasMemberId() ? Optional.of(partition.getMemberId()) : Optional.empty(),
                                optional(partition.hasCommittedOffset(), partition.getCommittedOffset()),
                                partition.getMetadata(),
                                optional(partition.hasLatestOffset(), partition.getLatestOffset()),
                                optional(partition.hasLag(), partition.getLag())))
                        .toList());
    }

    static String stateName(GroupState state) {
        String name = state.name();
        return name.startsWith(STATE_PREFIX) ? name.substring(STATE_PREFIX.length()) : name;
    }

    private static OptionalLong optional(boolean present, long value) {
        return present ? OptionalLong.of(value) : OptionalLong.empty();
    }

    private static List<TopicPartition> partitions(List<TopicPartitions> topics) {
        return topics.stream()
                .flatMap(topic ->
                        topic.getPartitionsList().stream().map(number -> new TopicPartition(topic.getTopic(), number)))
                .toList();
    }

    static StalledWriteListing stalledWrites(ListStalledWritesResponse response) {
        return new StalledWriteListing(
                response.getWritesList().stream()
                        .map(it -> new StalledWriteListing.StalledWrite(
                                it.getId(),
                                it.getKind(),
                                it.getOwner(),
                                it.getSource(),
                                it.getTarget(),
                                Duration.ofMillis(it.getFailingMillis()),
                                it.getError(),
                                it.getSkippable()))
                        .toList(),
                response.getUnavailableCoordinators());
    }
}
