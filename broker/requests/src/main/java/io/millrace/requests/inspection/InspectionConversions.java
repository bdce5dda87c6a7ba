package io.millrace.requests.inspection;

import io.millrace.controller.api.ControllerReply;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ProposalCounters;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.v1.BrokerReport;
import io.millrace.protocol.v1.BrokerTopic;
import io.millrace.protocol.v1.ControllerStatus;
import io.millrace.protocol.v1.DescribeBrokerDiskResponse;
import io.millrace.protocol.v1.DescribeControllerResponse;
import io.millrace.protocol.v1.DescribeTopicSettingsResponse;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.ListBrokerTopicsResponse;
import io.millrace.protocol.v1.RaftGroupStatus;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.ReplicaStatus;
import io.millrace.requests.admin.ClusterApi;
import io.millrace.requests.admin.TopicSettingValue;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.metadata.MetadataConversions;
import io.millrace.requests.metrics.StatusExchange;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Conversions from the reports of brokers, replicas and the controller to protobuf messages. */
final class InspectionConversions {
    private static final int LISTED_REASSIGNMENTS_MAX = 100;

    private InspectionConversions() {}

    static BrokerReport report(
            StatusExchange.BrokerStatus status,
            Predicate<String> visibleTopics,
            Predicate<String> visibleGroups,
            Predicate<StatusExchange.GroupLag> visibleLags) {
        HealthReport health = status.health().restrictedTo(visibleTopics, visibleGroups);
        BrokerReport.Builder report = BrokerReport.newBuilder();
        report.getHealthBuilder()
                .setBrokerId(health.brokerId())
                .setStatus(GetHealthResponse.Status.valueOf(health.status().name()))
                .addAllProblems(
                        health.problems().stream().map(ClusterApi::problem).toList())
                .setStatistics(BrokerReport.Statistics.newBuilder()
                        .setLeaders(health.statistics().leaders())
                        .setUnderReplicated(health.statistics().underReplicated())
                        .setOfflinePartitions(health.statistics().offlinePartitions()));
        report.getTrafficBuilder()
                .setProduceRecords(status.traffic().produceRecords())
                .setProduceBytes(status.traffic().produceBytes())
                .setFetchRecords(status.traffic().fetchRecords())
                .setFetchBytes(status.traffic().fetchBytes());
        status.lags().stream()
                .filter(visibleLags)
                .forEach(lag -> report.addLagsBuilder()
                        .setGroup(lag.group())
                        .setTopic(lag.topic())
                        .setRecords(lag.records()));
        return report.build();
    }

    static DescribeBrokerDiskResponse disk(BrokerDetailsExchange.Disk disk) {
        return DescribeBrokerDiskResponse.newBuilder()
                .setDirectory(disk.directory())
                .setSpace(disk.space().name())
                .setTotalBytes(disk.totalBytes())
                .setFreeBytes(disk.freeBytes())
                .setReserveBytes(disk.reserveBytes())
                .build();
    }

    static ListBrokerTopicsResponse brokerTopics(
            List<ReplicaId> replicas, Map<ReplicaId, Optional<PartitionStatus>> statuses) {
        SortedMap<String, BrokerTopic.Builder> topics = new TreeMap<>();
        int unresponsive = 0;
        for (ReplicaId replica : replicas) {
            BrokerTopic.Builder topic = topics.computeIfAbsent(
                    replica.topic(), name -> BrokerTopic.newBuilder().setTopic(name));
            topic.setReplicas(topic.getReplicas() + 1);
            Optional<PartitionStatus> open = statuses.getOrDefault(replica, Optional.empty())
                    .filter(status -> !status.state().equals("RECOVERING")
                            && !status.state().equals("FAILED"));
            if (open.isPresent()) {
                topic.setLeaders(topic.getLeaders() + (isLeader(open.get()) ? 1 : 0))
                        .setSizeBytes(topic.getSizeBytes() + open.get().sizeBytes());
            } else {
                unresponsive++;
            }
        }
        return ListBrokerTopicsResponse.newBuilder()
                .addAllTopics(topics.values().stream()
                        .map(BrokerTopic.Builder::build)
                        .sorted(Comparator.comparingLong(BrokerTopic::getSizeBytes)
                                .reversed())
                        .toList())
                .setUnresponsiveReplicas(unresponsive)
                .build();
    }

    static DescribeControllerResponse.Reassignments inProgress(List<Reassignment> all) {
        return DescribeControllerResponse.Reassignments.newBuilder()
                .setCount(all.size())
                .addAllMoves(all.stream().limit(LISTED_REASSIGNMENTS_MAX).toList())
                .build();
    }

    static ControllerStatus controller(ControllerReply.Description description, boolean withFreeText) {
        ControllerStatus.Builder status = ControllerStatus.newBuilder()
                .setBrokerId(description.brokerId())
                .setPhase(description.phase())
                .setEpoch(description.epoch())
                .setWaiting(description.waiting())
                .setOfflinePartitions(description.offlinePartitions())
                .setUnderReplicated(description.underReplicated());
        description.since().ifPresent(since -> status.setSince(since.toString()));
        if (withFreeText) {
            status.setLeaderBalance(description.leaderBalance()).setReplicaBalance(description.replicaBalance());
            description
                    .decisions()
                    .forEach(decision -> status.addDecisionsBuilder()
                            .setAt(decision.at().toString())
                            .setEpoch(decision.epoch())
                            .setRequest(decision.request())
                            .setOutcome(decision.outcome()));
        }
        return status.build();
    }

    static DescribeTopicSettingsResponse.Setting setting(TopicSettingValue value) {
        DescribeTopicSettingsResponse.Setting.Builder setting = DescribeTopicSettingsResponse.Setting.newBuilder()
                .setName(value.name())
                .setValue(value.value())
                .setOverridden(value.isOverridden())
                .setDescription(value.definition().description());
        Optional.ofNullable(value.defaultValue()).ifPresent(setting::setDefaultValue);
        return setting.build();
    }

    /** Combines the responses of a group's replicas. The caller adds the fields that identify the group. */
    static RaftGroupStatus.Builder raftGroup(Map<ReplicaId, Optional<PartitionStatus>> statuses) {
        RaftGroupStatus.Builder group = RaftGroupStatus.newBuilder();
        SortedMap<Integer, Optional<PartitionStatus>> byBroker = new TreeMap<>();
        statuses.forEach((replica, status) -> byBroker.put(replica.brokerId(), status));
        byBroker.forEach((broker, status) -> status.ifPresentOrElse(
                found -> group.putReplicas(broker, replica(found)), () -> group.addUnresponsiveBrokers(broker)));

        List<PartitionStatus> responses =
                byBroker.values().stream().flatMap(Optional::stream).toList();
        // A deposed leader may not know yet that there is a higher term.
        Optional<PartitionStatus> leader = responses.stream()
                .filter(InspectionConversions::isLeader)
                .max(Comparator.comparingLong(PartitionStatus::term));
        leader.ifPresent(status -> group.setLeader(status.brokerId()));
        leader.or(() -> responses.stream().max(Comparator.comparingLong(PartitionStatus::commitIndex)))
                .ifPresent(best -> summarize(best, group));
        return group;
    }

    private static void summarize(PartitionStatus source, RaftGroupStatus.Builder group) {
        group.setRole(source.role())
                .setTerm(source.term())
                .setCommitIndex(source.commitIndex())
                .setLogStartOffset(source.logStartOffset())
                .setLogEndOffset(source.logEndOffset())
                .setHighWatermark(source.highWatermark());
        source.peers().forEach(peer -> group.addPeers(peer(peer)));
        ProposalCounters proposed = source.proposed();
        if (proposed.proposals() > 0) {
            group.getBatchingBuilder()
                    .setProposals(proposed.proposals())
                    .setRequestsPerProposal((double) proposed.requests() / proposed.proposals())
                    .setRecordsPerProposal((double) proposed.records() / proposed.proposals());
        }
    }

    private static RaftGroupStatus.Peer peer(PartitionStatus.Peer status) {
        RaftGroupStatus.Peer.Builder peer = RaftGroupStatus.Peer.newBuilder()
                .setBrokerId(status.brokerId())
                .setVoter(status.voter())
                .setMatchIndex(status.matchIndex())
                .setLagEntries(status.lagEntries())
                .setProbing(status.probing())
                .setResponseWaitMillis(status.responseWaitMillis());
        Optional.ofNullable(status.sinceLastResponseMillis()).ifPresent(peer::setSinceLastResponseMillis);
        return peer.build();
    }

    private static ReplicaStatus replica(PartitionStatus status) {
        ReplicaStatus.Builder replica = ReplicaStatus.newBuilder()
                .setState(status.state())
                .setRole(status.role())
                .setTerm(status.term())
                .setCommitIndex(status.commitIndex())
                .setDurableIndex(status.durableIndex())
                .setLastIndex(status.lastIndex())
                .setLogStartOffset(status.logStartOffset())
                .setHighWatermark(status.highWatermark())
                .setLogEndOffset(status.logEndOffset())
                .setSizeBytes(status.sizeBytes())
                .setLastStableOffset(status.lastStableOffset());
        Optional.ofNullable(status.problem()).ifPresent(replica::setProblem);
        Optional.ofNullable(status.corruption()).ifPresent(replica::setCorruption);
        Optional.ofNullable(status.leader()).ifPresent(replica::setLeader);
        Optional.ofNullable(status.remote()).map(MetadataConversions::remoteLog).ifPresent(replica::setRemote);
        return replica.build();
    }

    private static boolean isLeader(PartitionStatus status) {
        return status.role().equals("LEADER");
    }
}
