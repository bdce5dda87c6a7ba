package io.millrace.controller.reassignment;

import io.millrace.controller.api.DecisionLog;
import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.balance.Memo;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.placement.ClusterReassignmentPlanner;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReassignmentWindow;
import io.millrace.controller.quorum.QuorumPlanner;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the controller's next automatic change, one step at a time. Metadata voters come first, then reassignments
 * away from draining or lost brokers, then rebalancing. Further steps follow as earlier ones complete.
 *
 * <p>Planning looks at every partition, so a plan is kept until it is used up, or until anything but its own progress
 * changes. Not thread-safe.
 */
public final class AutoReassignments {
    /** @param description a human-readable summary */
    public record Step(String description, MetadataCommand command) {}

    private final ReplicaBalanceManager balance;
    private final ClusterLoad load;
    private final Memo<List<Long>> requestedChanges = new Memo<>();

    /** The planned reassignments that have not started. */
    private final List<PlannedReassignment> backlog = new ArrayList<>();

    private ClusterMetadata plannedFrom = ClusterMetadata.EMPTY;
    private List<?> plannedConditions = List.of();

    public AutoReassignments(ReplicaBalanceManager balance, ClusterLoad load) {
        this.balance = balance;
        this.load = load;
    }

    /**
     * Returns the next step, or empty if there is nothing to do or reassignments in progress must finish first.
     *
     * @param lost the brokers that have been down for longer than the replacement delay
     */
    public Optional<Step> next(
            ClusterMetadata metadata,
            LiveBrokers live,
            Set<Integer> lost,
            ControllerSettings.ReassignmentSettings limits) {
        Optional<MetadataCommand.SetVoters> voters =
                new QuorumPlanner(metadata, live.ids(), limits.quorumSize()).automaticChange(lost);
        if (voters.isPresent()) {
            return Optional.of(new Step(
                    "change the metadata voters from " + metadata.quorum().voters() + " to "
                            + voters.get().target(),
                    voters.get()));
        }
        updateBacklog(metadata, live, lost);
        var window = new ReassignmentWindow(load, limits.perBrokerMax(), limits.throttleBytesPerSecond());
        List<PlannedReassignment> moves =
                backlog.isEmpty() ? List.of() : window.startable(backlog, metadata, live.ids());
        if (!moves.isEmpty()) {
            return Optional.of(new Step(
                    DecisionLog.describe(moves),
                    new MetadataCommand.ReassignPartitions(
                            metadata.controllerEpoch(),
                            moves.stream().map(PlannedReassignment::toTarget).toList())));
        }
        if (backlog.isEmpty() && balance.shouldToggleRebalancing(metadata)) {
            boolean starts = !metadata.rebalancing();
            return Optional.of(new Step(
                    starts ? "start rebalancing replicas" : "replica rebalancing is complete",
                    new MetadataCommand.SetRebalancing(metadata.controllerEpoch(), starts)));
        }
        return Optional.empty();
    }

    private void updateBacklog(ClusterMetadata metadata, LiveBrokers live, Set<Integer> lost) {
        List<Long> requested = requestedChanges.get(List.of(metadata.topics()), () -> requestedChanges(metadata));
        List<?> conditions = List.of(
                metadata.controllerEpoch(),
                metadata.brokers(),
                metadata.draining(),
                live,
                lost,
                requested,
                balance.conditions(metadata, live));
        backlog.removeIf(move -> !reassignmentOf(move, metadata).equals(reassignmentOf(move, plannedFrom)));
        if (!conditions.equals(plannedConditions)
                || (backlog.isEmpty() && !metadata.topics().equals(plannedFrom.topics()))) {
            List<PlannedReassignment> needed = ClusterReassignmentPlanner.plan(
                            metadata, live.ids(), live.fullDisks(), lost)
                    .moves();
            backlog.clear();
            backlog.addAll(needed.isEmpty() ? balance.next(metadata, live) : needed);
            plannedFrom = metadata;
        }
        plannedConditions = conditions;
    }

    private static Optional<Reassignment> reassignmentOf(PlannedReassignment move, ClusterMetadata metadata) {
        return metadata.topic(move.topic()).flatMap(topic -> topic.reassignment(move.partition()));
    }

    /** Returns, for each topic, the index of the latest request that created, expanded or reassigned it. */
    private static List<Long> requestedChanges(ClusterMetadata metadata) {
        return metadata.topics().values().stream()
                .map(topic -> topic.reassignments().values().stream()
                        .filter(it -> it.cause() == ReassignmentCause.REQUESTED)
                        .map(Reassignment::index)
                        .reduce(topic.createdAt(topic.partitionCount() - 1), Math::max))
                .toList();
    }
}
