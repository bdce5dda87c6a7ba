package io.millrace.controller.reassignment;

import io.millrace.controller.api.DecisionLog;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.placement.ClusterReassignmentPlanner;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.quorum.QuorumPlanner;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the controller's next automatic change, one step at a time. Metadata voters come first, then reassignments
 * away from draining or lost brokers, then rebalancing. Further steps follow as earlier ones complete.
 */
public final class AutoReassignments {
    /** @param description a human-readable summary */
    public record Step(String description, MetadataCommand command) {}

    private AutoReassignments() {}

    /**
     * Returns the next step, or empty if there is nothing to do or reassignments in progress must finish first.
     *
     * @param lost the brokers that have been down for longer than the replacement delay
     */
    public static Optional<Step> next(
            ClusterMetadata metadata,
            LiveBrokers live,
            Set<Integer> lost,
            ControllerSettings.ReassignmentSettings limits,
            ReplicaBalanceManager balance) {
        Optional<MetadataCommand.SetVoters> voters =
                new QuorumPlanner(metadata, live.ids(), limits.quorumSize()).automaticChange(lost);
        if (voters.isPresent()) {
            return Optional.of(new Step(
                    "change the metadata voters from " + metadata.quorum().voters() + " to "
                            + voters.get().target(),
                    voters.get()));
        }
        List<PlannedReassignment> all = ClusterReassignmentPlanner.plan(metadata, live.ids(), live.fullDisks(), lost)
                .moves();
        if (all.isEmpty()) {
            all = balance.next(metadata, live);
        }
        List<PlannedReassignment> moves =
                ClusterReassignmentPlanner.startable(all, metadata, live.ids(), limits.perBrokerMax());
        if (!moves.isEmpty()) {
            return Optional.of(new Step(
                    DecisionLog.describe(moves),
                    new MetadataCommand.ReassignPartitions(
                            metadata.controllerEpoch(),
                            moves.stream().map(PlannedReassignment::toTarget).toList())));
        }
        if (all.isEmpty() && balance.shouldToggleRebalancing(metadata)) {
            boolean starts = !metadata.rebalancing();
            return Optional.of(new Step(
                    starts ? "start rebalancing replicas" : "replica rebalancing is complete",
                    new MetadataCommand.SetRebalancing(metadata.controllerEpoch(), starts)));
        }
        return Optional.empty();
    }
}
