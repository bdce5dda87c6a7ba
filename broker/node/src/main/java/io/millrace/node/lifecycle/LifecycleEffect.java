package io.millrace.node.lifecycle;

import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.model.LogPosition;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;

/** An output of the {@link LifecycleCore}. The effects of an event must be performed in order. */
sealed interface LifecycleEffect {
    /**
     * A transition. If the new state has no direct path, that path must close before the next effect. If it has one, the
     * path must not open before the last effect, or a new request could overtake those that were held.
     */
    record StateChanged(ReplicaId id, LifecycleState state) implements LifecycleEffect {}

    /** Begins a run of the replica. */
    record Start(ReplicaId id, ReplicaSupervisor.FirstCampaign campaign) implements LifecycleEffect {}

    /** Sends a message to the running replica. */
    record Forward(ReplicaId id, ReplicaMessage message) implements LifecycleEffect {}

    /** Sends a {@code PassivationCheck} to the running replica. */
    record Check(ReplicaId id, boolean urgent, Set<Integer> brokersAllowedToLag) implements LifecycleEffect {}

    /** Sends a {@code PassivationRequest} to the running replica. */
    record Passivate(Check check, LogPosition position) implements LifecycleEffect {}

    record DeleteFiles(ReplicaId id) implements LifecycleEffect {}

    record Respond(PartitionCommand.Request request, PartitionReply reply) implements LifecycleEffect {}

    /** Announces to all brokers that this replica takes the partition's requests. */
    record Claim(ReplicaId id, long term, List<Integer> inSync) implements LifecycleEffect {}

    /** Withdraws any claim of this replica, and names the leader that it follows. */
    record Disclaim(ReplicaId id, long term, OptionalInt leader) implements LifecycleEffect {}

    /** Publishes the offsets of a summary, for fetches that read them without a message. */
    record PublishSummary(ReplicaId id, ReplicaSummary summary, int inSyncCount) implements LifecycleEffect {}

    record WithdrawSummary(ReplicaId id) implements LifecycleEffect {}

    record SendReports(int broker, ReportBatch batch) implements LifecycleEffect {}
}
