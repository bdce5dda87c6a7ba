package io.millrace.requests.admin;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.node.routing.ActiveReassignment;
import io.millrace.node.routing.LeaderView;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.ListBrokersResponse;
import io.millrace.protocol.v1.ListReassignmentsResponse;
import io.millrace.protocol.v1.Move;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.ReplicaLoad;
import io.millrace.requests.metadata.MetadataConversions;
import io.millrace.requests.metadata.ReplicationWarnings;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Conversions from replica placement and reassignments to protobuf messages. */
public final class ReassignmentConversions {
    private ReassignmentConversions() {}

    static ReassignmentPlan plan(ControllerReply.ReassignmentsPlanned plan) {
        ReassignmentPlan.Builder builder =
                ReassignmentPlan.newBuilder().addAllBrokers(shares(plan.before(), plan.after()));
        plan.moves().forEach(move -> builder.addMoves(move(move)));
        builder.addAllWarnings(ReplicationWarnings.of(plan.moves()));
        plan.before().forEach((broker, share) -> builder.putReplicasBefore(broker, share.replicas()));
        plan.after().forEach((broker, share) -> builder.putReplicasAfter(broker, share.replicas()));
        return builder.build();
    }

    static RebalanceReplicasResponse balance(ControllerReply.ReplicasPlanned plan) {
        RebalanceReplicasResponse.Builder builder = RebalanceReplicasResponse.newBuilder()
                .setRecommended(plan.recommended())
                .setInProgress(plan.inProgress())
                .addAllBrokers(shares(plan.before(), plan.after()));
        plan.moves().forEach(move -> builder.addMoves(move(move)));
        return builder.build();
    }

    private static List<ReplicaLoad> shares(
            Map<Integer, ReplicaBalancer.Share> before, Map<Integer, ReplicaBalancer.Share> after) {
        return before.entrySet().stream()
                .map(share -> ReplicaLoad.newBuilder()
                        .setBrokerId(share.getKey())
                        .setBefore(toTotals(share.getValue()))
                        .setAfter(toTotals(after.getOrDefault(share.getKey(), share.getValue())))
                        .build())
                .toList();
    }

    private static ReplicaLoad.Totals toTotals(ReplicaBalancer.Share share) {
        return ReplicaLoad.Totals.newBuilder()
                .setReplicas(share.replicas())
                .setPreferredLeaders(share.preferred())
                .setBytesInPerSecond(share.bytesInPerSecond())
                .setSizeBytes(share.sizeBytes())
                .setRelativeLoad(share.relativeLoad())
                .build();
    }

    private static Move move(PlannedReassignment move) {
        return Move.newBuilder()
                .setTopic(move.topic())
                .setPartition(move.partition())
                .addAllFrom(move.from())
                .addAllTo(move.to())
                .setReason(move.reason())
                .build();
    }

    /** Returns the reassignments in progress in the visible topics, sorted by topic and partition. */
    public static ListReassignmentsResponse reassignments(
            ClusterMetadata metadata, LeaderView leaders, Predicate<String> visibleTopics) {
        ListReassignmentsResponse.Builder response = ListReassignmentsResponse.newBuilder();
        ActiveReassignment.all(metadata, leaders).stream()
                .filter(move -> visibleTopics.test(move.topic()))
                .forEach(move -> response.addReassignments(Reassignment.newBuilder()
                        .setTopic(move.topic())
                        .setPartition(move.partition())
                        .addAllReplicas(move.from())
                        .addAllTarget(move.to())
                        .setCause(cause(move.cause()))
                        .setBlockedReason(move.blockedReason())));
        return response.build();
    }

    private static Reassignment.Cause cause(ReassignmentCause cause) {
        return switch (cause) {
            case REQUESTED -> Reassignment.Cause.REQUESTED;
            case DRAIN -> Reassignment.Cause.DRAIN;
            case BROKER_LOST -> Reassignment.Cause.BROKER_LOST;
            case BALANCE -> Reassignment.Cause.BALANCE;
            case CLUSTER_GROWTH -> Reassignment.Cause.CLUSTER_GROWTH;
        };
    }

    static ListBrokersResponse.Builder brokers(
            ClusterMetadata metadata, LeaderView leaders, IntPredicate alive, String listener) {
        Map<Integer, Integer> replicas = new HashMap<>();
        Map<Integer, Integer> led = new HashMap<>();
        Map<Integer, Integer> reassigning = new HashMap<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                List<Integer> now = topic.replicas(partition);
                List<Integer> target = topic.targetReplicas(partition);
                now.forEach(broker -> replicas.merge(broker, 1, Integer::sum));
                for (int broker : target) {
                    if (!now.contains(broker)) {
                        replicas.merge(broker, 1, Integer::sum);
                        reassigning.merge(broker, 1, Integer::sum);
                    }
                }
                now.stream()
                        .filter(broker -> !target.contains(broker))
                        .forEach(broker -> reassigning.merge(broker, 1, Integer::sum));
                leaders.leaderOf(new PartitionKey(topic.id(), partition))
                        .ifPresent(leader -> leader.broker().ifPresent(broker -> led.merge(broker, 1, Integer::sum)));
            }
        }
        ListBrokersResponse.Builder response = ListBrokersResponse.newBuilder();
        for (BrokerRegistration broker : metadata.brokers().values()) {
            int id = broker.brokerId();
            Broker.Builder addresses = MetadataConversions.broker(broker, alive.test(id), listener);
            broker.listeners().forEach(named -> addresses.addListeners(MetadataConversions.listener(named)));
            response.addBrokers(io.millrace.protocol.v1.BrokerState.newBuilder()
                    .setBroker(addresses)
                    .setDraining(metadata.stateOf(id) == BrokerState.DRAINING)
                    .setRack(broker.rack().orElse(""))
                    .setReplicas(replicas.getOrDefault(id, 0))
                    .setLeaders(led.getOrDefault(id, 0))
                    .setReassigning(reassigning.getOrDefault(id, 0))
                    .setMetadataVoter(metadata.quorum().includes(id))
                    .setDeclaredLost(broker.declaredLost())
                    .setCapacityPercent((int) Math.round(100 * broker.capacity())));
        }
        return response;
    }

    /** Adds why each drain is blocked. That plans the reassignments of all draining brokers, which is expensive. */
    static void addBlockedReasons(
            ListBrokersResponse.Builder response,
            ClusterMetadata metadata,
            LeaderView leaders,
            IntPredicate alive,
            Predicate<String> visibleTopics) {
        DrainBlockers blockers = new DrainBlockers(
                metadata,
                leaders,
                metadata.brokers().keySet().stream().filter(alive::test).collect(Collectors.toSet()));
        for (var broker : response.getBrokersBuilderList()) {
            blockers.of(broker.getBroker().getId(), visibleTopics).ifPresent(broker::setBlockedReason);
        }
    }
}
