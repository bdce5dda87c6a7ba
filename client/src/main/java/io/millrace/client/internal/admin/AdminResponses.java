package io.millrace.client.internal.admin;

import io.millrace.client.admin.Admin;
import io.millrace.client.admin.ClusterDescription;
import io.millrace.client.admin.GroupDescription;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.GroupState;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.PartitionState;
import io.millrace.protocol.v1.RemoteLogState;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TopicPartitions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
}
