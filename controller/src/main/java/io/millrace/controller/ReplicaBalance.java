package io.millrace.controller;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaMove;
import io.millrace.controller.placement.ReplicaWeights;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The part of the {@link Controller} actor that balances replicas across brokers, on request or automatically.
 *
 * <p>The metadata records whether a rebalance is running and which reassignments belong to it, so the next controller
 * can resume it. That controller learns the partition weights from new load reports.
 */
final class ReplicaBalance {
    /** Enough to show the outcome of a plan. */
    private static final int MOVES_MAX = 1_000;

    /**
     * Consecutive cycles in which a rebalance must be advised before it starts automatically. This ignores short load
     * spikes.
     */
    private static final int ADVISED_CYCLES = 6;

    private final Supplier<ControllerSettings.Moves> settings;

    /**
     * The partition weights, frozen when the rebalance starts. The new leader of a reassigned partition underreports
     * its load at first, so live weights would keep sending replicas to that broker. Empty on a controller that took
     * over mid-rebalance and has no reports yet.
     */
    private Optional<ReplicaWeights> weights = Optional.empty();

    /** Whether the latest check found nothing left to do. */
    private boolean isDone;

    private int advisedCycles;
    /** What blocked rebalancing in the latest cycle, if anything. */
    private Optional<String> obstacle = Optional.empty();

    private String evenness = "";

    /** @param settings read on every use */
    ReplicaBalance(Supplier<ControllerSettings.Moves> settings) {
        this.settings = settings;
    }

    /** Resets the state when the controller is no longer active. */
    void forget() {
        weights = Optional.empty();
        isDone = false;
        advisedCycles = 0;
    }

    /** Returns a human-readable status. */
    String state(ClusterMetadata metadata) {
        return metadata.rebalancing()
                ? "rebalancing" + obstacle.map(why -> ", but blocked: " + why).orElse("")
                : obstacle.map(why -> "waits: " + why).orElse(evenness);
    }

    /** Returns the plan for a dry run. */
    ControllerReply planned(ClusterMetadata metadata, LiveBrokers live, ReplicaWeights now) {
        ReplicaBalancer.Plan plan = ReplicaBalancer.plan(metadata, live.ids(), live.full(), now, MOVES_MAX);
        return plan.obstacle().isPresent()
                ? refused(plan.obstacle().get())
                : told(plan, metadata, metadata.rebalancing());
    }

    /** @param mode {@code BEGIN} or {@code STOP} */
    ControllerResult decide(
            ControllerCommand.RebalanceReplicas.Mode mode,
            ClusterMetadata metadata,
            LiveBrokers live,
            ReplicaWeights now) {
        boolean begins = mode == ControllerCommand.RebalanceReplicas.Mode.BEGIN;
        ReplicaBalancer.Plan plan =
                ReplicaBalancer.plan(metadata, live.ids(), live.full(), now, begins ? MOVES_MAX : 0);
        if (begins && plan.obstacle().isPresent()) {
            return new ControllerResult.Respond(refused(plan.obstacle().get()));
        }
        ControllerReply.ReplicasPlanned told = told(plan, metadata, begins);
        if (metadata.rebalancing() == begins) {
            return new ControllerResult.Respond(told);
        }
        weights = Optional.of(now);
        return new ControllerResult.Submit(
                new MetadataCommand.SetRebalancing(metadata.controllerEpoch(), begins), Optional.of(told));
    }

    /** Returns a non-retriable rejection, because the condition may last a long time. */
    private static ControllerReply refused(String obstacle) {
        return new ControllerReply.Refused("replicas cannot be rebalanced while " + obstacle);
    }

    private static ControllerReply.ReplicasPlanned told(
            ReplicaBalancer.Plan plan, ClusterMetadata metadata, boolean underWay) {
        return new ControllerReply.ReplicasPlanned(
                plan.moves(), plan.before(), plan.after(), plan.advised(), underWay, metadata.appliedIndex());
    }

    void cycle(ClusterMetadata metadata, LiveBrokers live, ReplicaWeights now) {
        ReplicaBalancer.Plan plan = ReplicaBalancer.plan(metadata, live.ids(), live.full(), now, 1);
        advisedCycles = plan.advised() && !metadata.rebalancing() ? advisedCycles + 1 : 0;
        if (weights.isEmpty() || !metadata.rebalancing()) {
            weights = Optional.of(now);
        }
        obstacle = plan.obstacle();
        evenness = plan.advised() ? "uneven: " + plan.moves().get(0).reason() : "balanced";
    }

    /** Returns the next reassignments, most important first. There may be more than the concurrency limit allows. */
    List<ReplicaMove> next(ClusterMetadata metadata, LiveBrokers live) {
        isDone = false;
        List<ReplicaMove> back = back(metadata);
        if (!metadata.rebalancing()) {
            return back; // the rebalance was stopped
        }
        advisedCycles = 0;
        if (weights.isEmpty()) {
            return List.of();
        }
        int enough =
                settings.get().perBrokerMax() * Math.max(1, metadata.brokers().size());
        ReplicaBalancer.Plan plan = ReplicaBalancer.plan(metadata, live.ids(), live.full(), weights.get(), enough);
        isDone = back.isEmpty() && plan.obstacle().isEmpty() && plan.moves().isEmpty();
        return plan.moves();
    }

    /**
     * Returns whether the metadata's rebalancing flag should be toggled. Call this only when there are no reassignments
     * to start.
     */
    boolean isToChange(ClusterMetadata metadata) {
        return metadata.rebalancing() ? isDone : settings.get().balanced() && advisedCycles >= ADVISED_CYCLES;
    }

    /** Returns the reassignments that revert the rebalancing ones in progress. */
    private static List<ReplicaMove> back(ClusterMetadata metadata) {
        List<ReplicaMove> back = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            topic.reassignments().forEach((partition, known) -> {
                if (isUnderWay(known)) {
                    back.add(new ReplicaMove(
                            topic.name(),
                            topic.id(),
                            partition,
                            topic.wanted(partition),
                            topic.replicas(partition),
                            ReassignmentCause.REQUESTED,
                            "the rebalance was stopped"));
                }
            });
        }
        return back;
    }

    private static boolean isUnderWay(Reassignment known) {
        return known.cause() == ReassignmentCause.BALANCE && known.target().isPresent();
    }
}
