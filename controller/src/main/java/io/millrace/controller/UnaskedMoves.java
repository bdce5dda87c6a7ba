package io.millrace.controller;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.placement.ReplicaMove;
import io.millrace.controller.placement.ReplicaMoves;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Chooses the controller's next automatic change, one step at a time. Metadata voters come first, then reassignments
 * away from draining or lost brokers, then rebalancing. Further steps follow as earlier ones complete.
 */
final class UnaskedMoves {
    /** @param description a human-readable summary */
    record Step(String what, MetadataCommand command) {}

    private UnaskedMoves() {}

    /**
     * Returns the next step, or empty if there is nothing to do or reassignments in progress must finish first.
     *
     * @param lost the brokers that have been down for longer than the replacement delay
     */
    static Optional<Step> next(
            ClusterMetadata metadata,
            LiveBrokers live,
            Set<Integer> lost,
            ControllerSettings.Moves limits,
            ReplicaBalance balance) {
        Optional<MetadataCommand.SetVoters> voters =
                new QuorumPlanner(metadata, live.ids(), limits.quorumSize()).automaticChange(lost);
        if (voters.isPresent()) {
            return Optional.of(new Step(
                    "change the metadata voters from " + metadata.quorum().voters() + " to "
                            + voters.get().target(),
                    voters.get()));
        }
        List<ReplicaMove> all =
                ReplicaMoves.plan(metadata, live.ids(), live.full(), lost).moves();
        if (all.isEmpty()) {
            all = balance.next(metadata, live);
        }
        List<ReplicaMove> moves = ReplicaMoves.dueNow(all, metadata, live.ids(), limits.perBrokerMax());
        if (!moves.isEmpty()) {
            return Optional.of(new Step(
                    DecisionLog.describe(moves),
                    new MetadataCommand.ReassignPartitions(
                            metadata.controllerEpoch(),
                            moves.stream().map(ReplicaMove::toTarget).toList())));
        }
        if (all.isEmpty() && balance.isToChange(metadata)) {
            boolean begins = !metadata.rebalancing();
            return Optional.of(new Step(
                    begins ? "start rebalancing replicas" : "replica rebalancing is complete",
                    new MetadataCommand.SetRebalancing(metadata.controllerEpoch(), begins)));
        }
        return Optional.empty();
    }
}
