package io.millrace.controller;

import io.millrace.controller.ControllerResult.Respond;
import io.millrace.controller.ControllerResult.Submit;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaMove;
import io.millrace.controller.placement.ReplicaMoves;
import io.millrace.controller.placement.ReplicaWeights;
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
final class MoveDecisions {
    private static final int STUCK_TOLD_MAX = 3;

    private final BiFunction<ClusterMetadata, LiveBrokers, QuorumPlanner> quorumPlanner;

    MoveDecisions(BiFunction<ClusterMetadata, LiveBrokers, QuorumPlanner> quorumPlanner) {
        this.quorumPlanner = quorumPlanner;
    }

    ControllerResult reassign(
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
            boolean chosen,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        List<ReplicaMove> moves = new ArrayList<>();
        Set<List<Object>> named = new HashSet<>();
        if (request.destinations().isEmpty()) {
            return refuse("no partitions were specified");
        }
        for (ControllerCommand.Destination destination : request.destinations()) {
            Optional<TopicMetadata> found = metadata.topic(destination.topic());
            if (found.isEmpty()) {
                return new Respond(new ControllerReply.UnknownTopic(destination.topic()));
            }
            TopicMetadata topic = found.get();
            if (!topic.hasPartition(destination.partition())) {
                return new Respond(new ControllerReply.UnknownPartition(
                        topic.name(), destination.partition(), topic.partitionCount()));
            }
            String name = topic.name() + "-" + destination.partition();
            if (!named.add(List.of(topic.name(), destination.partition()))) {
                return refuse(name + " is listed twice");
            }
            Optional<ControllerReply> problem = destination.brokers().isEmpty()
                    ? problemWithCancelling(topic, destination.partition())
                    : problemWith(topic, destination, metadata, live)
                            .or(() -> request.replace() ? Optional.empty() : conflict(topic, destination));
            if (problem.isPresent()) {
                return new Respond(problem.get());
            }
            List<Integer> to =
                    destination.brokers().isEmpty() ? topic.replicas(destination.partition()) : destination.brokers();
            if (!to.equals(topic.wanted(destination.partition())) || (chosen && isOfTheCluster(topic, destination))) {
                moves.add(new ReplicaMove(
                        topic.name(),
                        topic.id(),
                        destination.partition(),
                        topic.wanted(destination.partition()),
                        to,
                        ReassignmentCause.REQUESTED,
                        reason(topic, destination)));
            }
        }
        MetadataCommand.ReassignPartitions command = new MetadataCommand.ReassignPartitions(
                metadata.controllerEpoch(),
                moves.stream().map(ReplicaMove::toTarget).toList());
        ControllerReply.MovePlan plan = planOf(moves, metadata, weights);
        return moves.isEmpty() || request.dryRun() ? new Respond(plan) : new Submit(command, Optional.of(plan));
    }

    ControllerResult setReplicationFactor(
            ControllerCommand.SetReplicationFactor request,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        Optional<TopicMetadata> topic = metadata.topic(request.topic());
        if (topic.isEmpty()) {
            return new Respond(new ControllerReply.UnknownTopic(request.topic()));
        }
        int brokers = ReplicaMoves.candidates(metadata, live.ids()).size();
        if (request.replicationFactor() < 1 || request.replicationFactor() > brokers) {
            return new Respond(new ControllerReply.InvalidReplicationFactor(request.replicationFactor(), brokers));
        }
        List<List<Integer>> resized =
                ReplicaMoves.resized(metadata, live.ids(), live.full(), topic.get(), request.replicationFactor());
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
    private static boolean isOfTheCluster(TopicMetadata topic, ControllerCommand.Destination destination) {
        return topic.reassignment(destination.partition())
                .filter(known -> known.target().isPresent() && known.cause() != ReassignmentCause.REQUESTED)
                .isPresent();
    }

    private static String reason(TopicMetadata topic, ControllerCommand.Destination destination) {
        return destination.brokers().isEmpty()
                ? "cancelled"
                : topic.target(destination.partition())
                        .filter(before -> !before.equals(destination.brokers()))
                        .map(before -> "requested, replacing the reassignment to " + ReplicaMove.ids(before))
                        .orElse("requested");
    }

    /**
     * Rejects a request that would redirect a reassignment in progress, whose requester expects the original target.
     * Reassignments started by rebalancing may be overridden.
     */
    private static Optional<ControllerReply> conflict(TopicMetadata topic, ControllerCommand.Destination destination) {
        return topic.reassignment(destination.partition())
                .filter(known -> known.target()
                        .filter(target -> !target.equals(destination.brokers()))
                        .isPresent())
                .filter(known -> known.cause() != ReassignmentCause.BALANCE)
                .map(known -> new ControllerReply.Refused(topic.name() + "-" + destination.partition() + " is already being reassigned to " + ReplicaMove.ids(known.target().orElseThrow()) + switch (known.cause()) {
                            case DRAIN -> " because a broker is draining";
                            case BROKER_LOST -> " because a broker is lost";
                            case CLUSTER_GROWTH -> " because the cluster has grown";
                            case REQUESTED, BALANCE -> "";
                        }
                        + "; cancel that reassignment first, or replace it (--replace)"));
    }

    private static Optional<ControllerReply> problemWithCancelling(TopicMetadata topic, int partition) {
        return topic.target(partition).isEmpty()
                ? Optional.of(new ControllerReply.Refused(topic.name() + "-" + partition + " is not being reassigned"))
                : Optional.empty();
    }

    private static Optional<ControllerReply> problemWith(
            TopicMetadata topic,
            ControllerCommand.Destination destination,
            ClusterMetadata metadata,
            LiveBrokers live) {
        String name = topic.name() + "-" + destination.partition();
        Set<Integer> brokers = new HashSet<>();
        for (int broker : destination.brokers()) {
            if (metadata.broker(broker).isEmpty()) {
                return Optional.of(new ControllerReply.UnknownBroker(broker));
            } else if (!brokers.add(broker)) {
                return Optional.of(new ControllerReply.Refused(name + " cannot have two replicas on broker " + broker));
            }
            // an existing replica may stay regardless of its broker's state
            boolean isNew = !topic.isOn(broker, destination.partition());
            if (isNew && metadata.stateOf(broker) == BrokerState.DRAINING) {
                return Optional.of(new ControllerReply.Refused("broker " + broker + " is draining"));
            } else if (isNew && !live.contains(broker)) {
                return Optional.of(new ControllerReply.Refused("broker " + broker + " cannot be reached"));
            }
        }
        List<Integer> replicas = topic.replicas(destination.partition());
        if (!live.containsMajorityOf(replicas)) {
            return Optional.of(new ControllerReply.Refused(name + " cannot be reassigned because a majority of its brokers " + replicas + " is unreachable; start them first"));
        }
        return TopicSettings.of(topic.settings())
                .problemWith(destination.brokers().size())
                .map(problem -> new ControllerReply.Refused(name + ": " + problem));
    }

    /** Changes a broker's state. Only the state is written; the reassignments are derived from it later. */
    ControllerResult setState(
            ControllerCommand.SetBrokerState request,
            ClusterMetadata metadata,
            LiveBrokers live,
            Supplier<ReplicaWeights> weights) {
        int broker = request.brokerId();
        if (metadata.broker(broker).isEmpty()) {
            return new Respond(new ControllerReply.UnknownBroker(broker));
        }
        MetadataCommand command =
                new MetadataCommand.SetBrokerState(metadata.controllerEpoch(), broker, request.state());
        ClusterMetadata marked =
                metadata.apply(metadata.appliedIndex() + 1, command).next();
        ReplicaMoves.Plan moves = ReplicaMoves.plan(marked, live.ids(), live.full(), Set.of());
        if (request.state() == BrokerState.DRAINING) {
            List<ReplicaMoves.Stuck> stuck = new ArrayList<>(moves.stuck());
            stuck.removeAll(ReplicaMoves.plan(metadata, live.ids(), live.full(), Set.of())
                    .stuck());
            if (!stuck.isEmpty()) {
                return refuse("broker " + broker + " cannot be drained: " + told(stuck));
            }
            Optional<String> needed = quorumPlanner.apply(marked, live).drainProblem(broker);
            if (needed.isPresent() && metadata.stateOf(broker) != BrokerState.DRAINING) {
                return refuse("broker " + broker + " cannot be drained: " + needed.get());
            }
        }
        ControllerReply.MovePlan plan = planOf(moves.moves(), metadata, weights);
        return request.dryRun() || metadata.stateOf(broker) == request.state()
                ? new Respond(plan)
                : new Submit(command, Optional.of(plan));
    }

    /**
     * Lists the blocked partitions grouped by reason, for example {@code orders-0, orders-1, orders-2 and 57 more: 3
     * replicas are needed, …}.
     */
    private static String told(List<ReplicaMoves.Stuck> stuck) {
        Map<String, List<String>> partitions = new LinkedHashMap<>();
        stuck.forEach(one ->
                partitions.computeIfAbsent(one.why(), why -> new ArrayList<>()).add(one.partition()));
        return partitions.entrySet().stream()
                .map(reason -> firstOf(reason.getValue()) + ": " + reason.getKey())
                .collect(Collectors.joining("; "));
    }

    private static String firstOf(List<String> names) {
        int more = names.size() - STUCK_TOLD_MAX;
        return String.join(", ", names.subList(0, Math.min(names.size(), STUCK_TOLD_MAX)))
                + (more > 0 ? " and " + more + " more" : "");
    }

    ControllerResult unregister(ControllerCommand.UnregisterBroker request, ClusterMetadata metadata, LiveBrokers live) {
        int broker = request.brokerId();
        if (metadata.broker(broker).isEmpty()) {
            return new Respond(new ControllerReply.UnknownBroker(broker));
        }
        if (metadata.quorum().includes(broker)) {
            return refuse("broker " + broker
                    + " is a metadata voter; drain it so that another broker replaces it, or run 'millrace cluster voters remove "
                    + broker + "'");
        }
        int replicas = metadata.replicasOn(broker);
        if (replicas > 0) {
            return refuse("broker " + broker + " holds " + replicas + " replicas; drain it first");
        }
        if (live.contains(broker)) {
            return refuse("broker " + broker + " is running; stop it first, or it will register again");
        }
        return new Submit(new MetadataCommand.UnregisterBroker(metadata.controllerEpoch(), broker));
    }

    private static ControllerReply.MovePlan planOf(
            List<ReplicaMove> moves, ClusterMetadata metadata, Supplier<ReplicaWeights> weights) {
        ClusterMetadata after = metadata.apply(
                        metadata.appliedIndex() + 1,
                        new MetadataCommand.ReassignPartitions(
                                metadata.controllerEpoch(),
                                moves.stream().map(ReplicaMove::toTarget).toList()))
                .next();
        ReplicaWeights now = weights.get();
        return new ControllerReply.MovePlan(
                moves,
                ReplicaBalancer.shares(metadata, now),
                ReplicaBalancer.shares(after, now),
                metadata.appliedIndex());
    }

    private static Respond refuse(String problem) {
        return new Respond(new ControllerReply.Refused(problem));
    }
}
