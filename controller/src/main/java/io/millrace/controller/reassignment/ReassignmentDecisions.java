package io.millrace.controller.reassignment;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.api.ControllerResult.Respond;
import io.millrace.controller.api.ControllerResult.Submit;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.placement.ClusterReassignmentPlanner;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.controller.quorum.QuorumPlanner;
import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.TopicError;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The controller's decisions on requests to reassign partitions, drain brokers and unregister brokers, as pure
 * functions.
 */
public final class ReassignmentDecisions {
    private static final int LISTED_PARTITIONS_MAX = 3;

    private final BiFunction<ClusterMetadata, LiveBrokers, QuorumPlanner> quorumPlanner;

    public ReassignmentDecisions(BiFunction<ClusterMetadata, LiveBrokers, QuorumPlanner> quorumPlanner) {
        this.quorumPlanner = quorumPlanner;
    }

    public ControllerResult reassign(
            ControllerCommand.ReassignPartitions request,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        return reassign(request, true, metadata, live, weights);
    }

    /**
     * @param explicit whether the user chose exactly these brokers. An automatic reassignment to the same target then
     *     becomes a requested one, which is never reverted.
     */
    private ControllerResult reassign(
            ControllerCommand.ReassignPartitions request,
            boolean explicit,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        List<PlannedReassignment> moves = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        if (request.destinations().isEmpty()) {
            return reject("no partitions were specified");
        }
        for (ControllerCommand.Destination destination : request.destinations()) {
            Optional<TopicMetadata> found = metadata.topic(destination.topic());
            if (found.isEmpty()) {
                return ControllerResult.failed(new TopicError.UnknownTopic(destination.topic()));
            }
            TopicMetadata topic = found.get();
            if (!topic.hasPartition(destination.partition())) {
                return ControllerResult.failed(
                        new TopicError.UnknownPartition(topic.name(), destination.partition(), topic.partitionCount()));
            }
            String name = topic.name() + "-" + destination.partition();
            if (!seen.add(name)) {
                return reject(name + " is listed twice");
            }
            Optional<ApiError> problem = destination.brokers().isEmpty()
                    ? validateCancellation(topic, destination.partition())
                    : validateTarget(topic, destination, metadata, live)
                            .or(() -> request.replace() ? Optional.empty() : conflict(topic, destination));
            if (problem.isPresent()) {
                return ControllerResult.failed(problem.get());
            }
            List<Integer> to =
                    destination.brokers().isEmpty() ? topic.replicas(destination.partition()) : destination.brokers();
            if (!to.equals(topic.targetReplicas(destination.partition()))
                    || (explicit && hasAutomaticReassignment(topic, destination))) {
                moves.add(new PlannedReassignment(
                        topic.name(),
                        topic.id(),
                        destination.partition(),
                        topic.targetReplicas(destination.partition()),
                        to,
                        ReassignmentCause.REQUESTED,
                        reason(topic, destination)));
            }
        }
        MetadataCommand.ReassignPartitions command = new MetadataCommand.ReassignPartitions(
                metadata.controllerEpoch(),
                moves.stream().map(PlannedReassignment::toTarget).toList());
        ControllerReply.ReassignmentsPlanned plan = planOf(moves, metadata, weights);
        return moves.isEmpty() || request.dryRun() ? new Respond(plan) : new Submit(command, Optional.of(plan));
    }

    public ControllerResult setReplicationFactor(
            ControllerCommand.SetReplicationFactor request,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        Optional<TopicMetadata> topic = metadata.topic(request.topic());
        if (topic.isEmpty()) {
            return ControllerResult.failed(new TopicError.UnknownTopic(request.topic()));
        }
        int brokers =
                ClusterReassignmentPlanner.candidates(metadata, live.ids()).size();
        if (request.replicationFactor() < 1 || request.replicationFactor() > brokers) {
            return ControllerResult.failed(TopicError.ofReplicationFactor(request.replicationFactor(), brokers));
        }
        List<List<Integer>> resized = ClusterReassignmentPlanner.resized(
                metadata, live.ids(), live.fullDisks(), topic.get(), request.replicationFactor());
        List<ControllerCommand.Destination> destinations = IntStream.range(0, resized.size())
                .mapToObj(partition ->
                        new ControllerCommand.Destination(topic.get().name(), partition, resized.get(partition)))
                .toList();
        return reassign(
                new ControllerCommand.ReassignPartitions(
                        destinations, request.replace(), request.dryRun(), request.timeoutMillis(), request.replyTo()),
                false,
                metadata,
                live,
                weights);
    }

    /** Returns whether an automatic reassignment is in progress. It would be reverted if its cause went away. */
    private static boolean hasAutomaticReassignment(TopicMetadata topic, ControllerCommand.Destination destination) {
        return topic.reassignment(destination.partition())
                .filter(existing -> existing.target().isPresent() && existing.cause() != ReassignmentCause.REQUESTED)
                .isPresent();
    }

    private static String reason(TopicMetadata topic, ControllerCommand.Destination destination) {
        return destination.brokers().isEmpty()
                ? "cancelled"
                : topic.target(destination.partition())
                        .filter(before -> !before.equals(destination.brokers()))
                        .map(before -> "requested, replacing the reassignment to " + PlannedReassignment.ids(before))
                        .orElse("requested");
    }

    /**
     * Rejects a request that would redirect a reassignment in progress, whose requester expects the original target.
     * Reassignments started by rebalancing may be overridden.
     */
    private static Optional<ApiError> conflict(TopicMetadata topic, ControllerCommand.Destination destination) {
        return topic.reassignment(destination.partition())
                .filter(existing -> existing.target()
                        .filter(target -> !target.equals(destination.brokers()))
                        .isPresent())
                .filter(existing -> existing.cause() != ReassignmentCause.BALANCE)
                .map(existing -> new ClusterError.ReassignmentRefused(
                        topic.name() + "-" + destination.partition() + " is already being reassigned to "
                                + PlannedReassignment.ids(existing.target().orElseThrow())
                                + switch (existing.cause()) {
                                    case DRAIN -> " because a broker is draining";
                                    case BROKER_LOST -> " because a broker is lost";
                                    case CLUSTER_GROWTH -> " because the cluster has grown";
                                    case REQUESTED, BALANCE -> "";
                                }
                                + "; cancel that reassignment first, or replace it (--replace)"));
    }

    private static Optional<ApiError> validateCancellation(TopicMetadata topic, int partition) {
        if (topic.isRebuilding(partition)) {
            return Optional.of(new ClusterError.ReassignmentRefused(topic.name() + "-" + partition
                    + " is restoring its replicas after a recovery, and a cancellation would leave only one;"
                    + " choose other brokers with --to and --replace"));
        }
        return topic.target(partition).isEmpty()
                ? Optional.of(new ClusterError.ReassignmentRefused(
                        topic.name() + "-" + partition + " is not being reassigned"))
                : Optional.empty();
    }

    private static Optional<ApiError> validateTarget(
            TopicMetadata topic,
            ControllerCommand.Destination destination,
            ClusterMetadata metadata,
            LiveBrokers live) {
        String name = topic.name() + "-" + destination.partition();
        Set<Integer> brokers = new HashSet<>();
        for (int broker : destination.brokers()) {
            if (metadata.broker(broker).isEmpty()) {
                return Optional.of(new ClusterError.UnknownBroker(broker));
            } else if (!brokers.add(broker)) {
                return Optional.of(
                        new ClusterError.ReassignmentRefused(name + " cannot have two replicas on broker " + broker));
            }
            // an existing replica may stay regardless of its broker's state
            boolean isNew = !topic.hasReplicaOn(broker, destination.partition());
            if (isNew && metadata.stateOf(broker) == BrokerState.DRAINING) {
                return Optional.of(new ClusterError.ReassignmentRefused("broker " + broker + " is draining"));
            } else if (isNew && !live.contains(broker)) {
                return Optional.of(new ClusterError.ReassignmentRefused("broker " + broker + " cannot be reached"));
            }
        }
        int internalReplicas = ClusterReassignmentPlanner.INTERNAL_REPLICAS;
        if (topic.hasInternalName()
                && brokers.size() < internalReplicas
                && metadata.activeBrokers().size() >= internalReplicas) {
            return Optional.of(new ClusterError.ReassignmentRefused(name + " is internal, and the controller keeps "
                    + internalReplicas
                    + " replicas of it while there are enough brokers; 'millrace broker decommission'"
                    + " lowers that number by itself"));
        }
        List<Integer> replicas = topic.replicas(destination.partition());
        if (!live.containsMajorityOf(replicas)) {
            return Optional.of(new ClusterError.ReassignmentRefused(
                    name + " cannot be reassigned because a majority of its brokers " + replicas
                            + " is unreachable; start them first"));
        }
        return TopicSettings.of(topic.settings())
                .validateReplicationFactor(destination.brokers().size())
                .filter(problem -> destination.brokers().size() < replicas.size())
                .map(problem -> new ClusterError.ReassignmentRefused(name + ": " + problem));
    }

    /** Changes a broker's state. Only the state is written; the reassignments are derived from it later. */
    public ControllerResult setState(
            ControllerCommand.SetBrokerState request,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        int broker = request.brokerId();
        if (metadata.broker(broker).isEmpty()) {
            return ControllerResult.failed(new ClusterError.UnknownBroker(broker));
        }
        MetadataCommand command =
                new MetadataCommand.SetBrokerState(metadata.controllerEpoch(), broker, request.state());
        ClusterMetadata marked =
                metadata.apply(metadata.appliedIndex() + 1, command).next();
        ClusterReassignmentPlanner.Plan moves =
                ClusterReassignmentPlanner.plan(marked, live.ids(), live.fullDisks(), Set.of());
        if (request.state() == BrokerState.DRAINING) {
            List<ClusterReassignmentPlanner.BlockedPartition> blocked = new ArrayList<>(moves.blocked());
            blocked.removeAll(ClusterReassignmentPlanner.plan(metadata, live.ids(), live.fullDisks(), Set.of())
                    .blocked());
            if (!blocked.isEmpty()) {
                return reject("broker " + broker + " cannot be drained: " + describeBlocked(blocked));
            }
            Optional<String> quorumProblem = quorumPlanner.apply(marked, live).drainProblem(broker);
            if (quorumProblem.isPresent() && metadata.stateOf(broker) != BrokerState.DRAINING) {
                return reject("broker " + broker + " cannot be drained: " + quorumProblem.get());
            }
        }
        ControllerReply.ReassignmentsPlanned plan = planOf(moves.moves(), metadata, weights);
        return request.dryRun() || metadata.stateOf(broker) == request.state()
                ? new Respond(plan)
                : new Submit(command, Optional.of(plan));
    }

    /**
     * Lists the blocked partitions grouped by reason, for example {@code orders-0, orders-1, orders-2 and 57 more: 3
     * replicas are needed, …}.
     */
    private static String describeBlocked(List<ClusterReassignmentPlanner.BlockedPartition> blocked) {
        Map<String, List<String>> partitions = new LinkedHashMap<>();
        blocked.forEach(one -> partitions
                .computeIfAbsent(one.reason(), key -> new ArrayList<>())
                .add(one.partition()));
        return partitions.entrySet().stream()
                .map(reason -> abbreviate(reason.getValue()) + ": " + reason.getKey())
                .collect(Collectors.joining("; "));
    }

    private static String abbreviate(List<String> names) {
        int more = names.size() - LISTED_PARTITIONS_MAX;
        return String.join(", ", names.subList(0, Math.min(names.size(), LISTED_PARTITIONS_MAX)))
                + (more > 0 ? " and " + more + " more" : "");
    }

    public ControllerResult unregister(
            ControllerCommand.UnregisterBroker request, ClusterMetadata metadata, LiveBrokers live) {
        int broker = request.brokerId();
        if (metadata.broker(broker).isEmpty()) {
            return ControllerResult.failed(new ClusterError.UnknownBroker(broker));
        }
        if (metadata.quorum().includes(broker)) {
            return reject("broker " + broker
                    + " is a metadata voter; drain it so that another broker replaces it, or run 'millrace cluster voters remove "
                    + broker + "'");
        }
        int replicas = metadata.replicasOn(broker);
        if (replicas > 0) {
            return reject("broker " + broker + " holds " + replicas + " replicas; drain it first");
        }
        if (live.contains(broker)) {
            return reject("broker " + broker + " is running; stop it first, or it will register again");
        }
        return new Submit(new MetadataCommand.UnregisterBroker(metadata.controllerEpoch(), broker));
    }

    private static ControllerReply.ReassignmentsPlanned planOf(
            List<PlannedReassignment> moves, ClusterMetadata metadata, Supplier<ReplicaWeights> weights) {
        ClusterMetadata after = metadata.apply(
                        metadata.appliedIndex() + 1,
                        new MetadataCommand.ReassignPartitions(
                                metadata.controllerEpoch(),
                                moves.stream()
                                        .map(PlannedReassignment::toTarget)
                                        .toList()))
                .next();
        ReplicaWeights now = weights.get();
        return new ControllerReply.ReassignmentsPlanned(
                moves,
                ReplicaBalancer.shares(metadata, now),
                ReplicaBalancer.shares(after, now),
                metadata.appliedIndex());
    }

    private static ControllerResult reject(String problem) {
        return ControllerResult.failed(new ClusterError.ReassignmentRefused(problem));
    }
}
