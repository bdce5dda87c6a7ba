package io.millrace.controller.reassignment;

import io.millrace.controller.Controller;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.balance.Memo;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.errors.ClusterError;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The part of the {@link Controller} actor that balances replicas across brokers, on request or automatically.
 *
 * <p>The metadata records whether a rebalance is running and which reassignments belong to it, so the next controller
 * can resume it. That controller learns the partition weights from new load reports.
 */
public final class ReplicaBalanceManager {
    /** Enough to show the outcome of a plan. A larger rebalance takes several plans. */
    private static final int MOVES_MAX = 1_000;

    /**
     * Consecutive cycles in which a rebalance must be advised before it starts automatically. This ignores short load
     * spikes.
     */
    private static final int RECOMMENDED_CYCLES = 6;

    /** The cycles for which the same brokers must be down before the others are balanced. A restart takes fewer. */
    private static final int SETTLE_CYCLES = 6;

    private final Memo<ReplicaBalancer.Plan> advice = new Memo<>();
    private final Supplier<ControllerSettings.ReassignmentSettings> settings;

    /**
     * The partition weights, frozen when the rebalance starts. The new leader of a reassigned partition underreports
     * its load at first, so live weights would keep sending replicas to that broker. Empty on a controller that took
     * over mid-rebalance and has no reports yet.
     */
    private Optional<ReplicaWeights> weights = Optional.empty();

    /** Whether the latest check found nothing left to do. */
    private boolean isDone;

    private Set<Integer> lastAlive = Set.of();
    private int settledCycles;
    private int recommendedCycles;
    /** What blocked rebalancing in the latest cycle, if anything. */
    private Optional<String> blockedReason = Optional.empty();

    private String balanceStatus = "";

    /** @param settings read on every use */
    public ReplicaBalanceManager(Supplier<ControllerSettings.ReassignmentSettings> settings) {
        this.settings = settings;
    }

    /** Resets the state when the controller is no longer active. */
    public void reset() {
        weights = Optional.empty();
        isDone = false;
        settledCycles = 0;
        recommendedCycles = 0;
    }

    /** Returns a human-readable status. */
    public String status(ClusterMetadata metadata) {
        return metadata.rebalancing()
                ? "rebalancing"
                        + blockedReason
                                .map(reason -> ", but blocked: " + reason)
                                .orElse("")
                : blockedReason.map(reason -> "blocked: " + reason).orElse(balanceStatus);
    }

    /** Returns the plan for a dry run. */
    public ControllerReply dryRun(ClusterMetadata metadata, LiveBrokers live, ReplicaWeights currentWeights) {
        ReplicaBalancer.Plan plan = plan(metadata, live, currentWeights, MOVES_MAX);
        return plan.blockedReason().isPresent()
                ? rejection(plan.blockedReason().get())
                : toReply(plan, metadata, metadata.rebalancing());
    }

    /** @param mode {@code START} or {@code STOP} */
    public ControllerResult decide(
            ControllerCommand.RebalanceReplicas.Mode mode,
            ClusterMetadata metadata,
            LiveBrokers live,
            ReplicaWeights currentWeights) {
        boolean starts = mode == ControllerCommand.RebalanceReplicas.Mode.START;
        ReplicaBalancer.Plan plan = plan(metadata, live, currentWeights, starts ? MOVES_MAX : 0);
        if (starts && plan.blockedReason().isPresent()) {
            return new ControllerResult.Respond(rejection(plan.blockedReason().get()));
        }
        ControllerReply.ReplicasPlanned reply = toReply(plan, metadata, starts);
        if (metadata.rebalancing() == starts) {
            return new ControllerResult.Respond(reply);
        }
        weights = Optional.of(currentWeights);
        return new ControllerResult.Submit(
                new MetadataCommand.SetRebalancing(metadata.controllerEpoch(), starts), Optional.of(reply));
    }

    /** Returns a non-retriable rejection, because the condition may last a long time. */
    private static ControllerReply rejection(String blockedReason) {
        return new ControllerReply.Failed(
                new ClusterError.ReassignmentRefused("replicas cannot be rebalanced while " + blockedReason));
    }

    private static ControllerReply.ReplicasPlanned toReply(
            ReplicaBalancer.Plan plan, ClusterMetadata metadata, boolean inProgress) {
        return new ControllerReply.ReplicasPlanned(
                plan.moves(), plan.before(), plan.after(), plan.recommended(), inProgress, metadata.appliedIndex());
    }

    public void cycle(ClusterMetadata metadata, LiveBrokers live, ReplicaWeights currentWeights) {
        settledCycles = live.ids().equals(lastAlive) ? Math.min(settledCycles + 1, SETTLE_CYCLES) : 0;
        lastAlive = live.ids();
        ReplicaBalancer.Plan advised = advice.get(
                List.of(currentWeights, live, metadata.brokers(), metadata.draining(), metadata.topics()),
                () -> ReplicaBalancer.advise(metadata, live.ids(), live.fullDisks(), currentWeights));
        ReplicaBalancer.Plan plan =
                settlingReason(metadata, live).map(advised::blockedBy).orElse(advised);
        recommendedCycles = plan.recommended() && !metadata.rebalancing() ? recommendedCycles + 1 : 0;
        if (weights.isEmpty() || !metadata.rebalancing()) {
            weights = Optional.of(currentWeights);
        }
        blockedReason = plan.blockedReason();
        balanceStatus =
                plan.recommended() ? "unbalanced: " + plan.moves().get(0).reason() : "balanced";
    }

    private ReplicaBalancer.Plan plan(ClusterMetadata metadata, LiveBrokers live, ReplicaWeights by, int movesMax) {
        ReplicaBalancer.Plan plan = ReplicaBalancer.plan(metadata, live.ids(), live.fullDisks(), by, movesMax);
        return settlingReason(metadata, live).map(plan::blockedBy).orElse(plan);
    }

    private Optional<String> settlingReason(ClusterMetadata metadata, LiveBrokers live) {
        boolean isSettled = settledCycles == SETTLE_CYCLES && live.ids().equals(lastAlive);
        return metadata.activeBrokers().stream()
                .filter(broker -> !isSettled && !live.contains(broker))
                .findFirst()
                .map(broker -> "broker " + broker + " cannot be reached and may only be restarting");
    }

    /** Returns the state that {@link #next} depends on, apart from the brokers and topics. */
    List<?> conditions(ClusterMetadata metadata, LiveBrokers live) {
        return metadata.rebalancing() ? List.of(weights, settlingReason(metadata, live)) : List.of();
    }

    /** Returns the next reassignments, most important first. There may be more than the concurrency limit allows. */
    List<PlannedReassignment> next(ClusterMetadata metadata, LiveBrokers live) {
        isDone = false;
        List<PlannedReassignment> rollbacks = rollbacks(metadata);
        if (!metadata.rebalancing()) {
            return rollbacks; // the rebalance was stopped
        }
        recommendedCycles = 0;
        if (weights.isEmpty()) {
            return List.of();
        }
        int limit =
                settings.get().perBrokerMax() * Math.max(1, metadata.brokers().size());
        ReplicaBalancer.Plan plan = plan(metadata, live, weights.get(), Math.min(limit, MOVES_MAX));
        isDone = rollbacks.isEmpty()
                && plan.blockedReason().isEmpty()
                && plan.moves().isEmpty();
        return plan.moves();
    }

    /**
     * Returns whether the metadata's rebalancing flag should be toggled. Call this only when there are no reassignments
     * to start.
     */
    boolean shouldToggleRebalancing(ClusterMetadata metadata) {
        return metadata.rebalancing()
                ? isDone
                : settings.get().autoRebalance() && recommendedCycles >= RECOMMENDED_CYCLES;
    }

    /** Returns the reassignments that revert the rebalancing ones in progress. */
    private static List<PlannedReassignment> rollbacks(ClusterMetadata metadata) {
        List<PlannedReassignment> rollbacks = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            topic.reassignments().forEach((partition, reassignment) -> {
                if (isActiveRebalance(reassignment)) {
                    rollbacks.add(new PlannedReassignment(
                            topic.name(),
                            topic.id(),
                            partition,
                            topic.targetReplicas(partition),
                            topic.replicas(partition),
                            ReassignmentCause.REQUESTED,
                            "the rebalance was stopped"));
                }
            });
        }
        return rollbacks;
    }

    private static boolean isActiveRebalance(Reassignment reassignment) {
        return reassignment.cause() == ReassignmentCause.BALANCE
                && reassignment.target().isPresent();
    }
}
