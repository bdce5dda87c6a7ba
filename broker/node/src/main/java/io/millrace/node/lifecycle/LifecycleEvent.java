package io.millrace.node.lifecycle;

import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.IdleState;
import java.util.List;
import java.util.Optional;

/** An input of the {@link LifecycleCore}. */
sealed interface LifecycleEvent {
    // The broker

    /** The deadline of {@link LifecycleCore#deadlineMillis} has arrived. */
    record TimePassed() implements LifecycleEvent {}

    record ConditionsChanged(BrokerConditions conditions) implements LifecycleEvent {}

    /** The periodic check of retention and compaction. Its time is the cluster's, or 0 if that is unknown. */
    record CleanupTime(long clusterMillis) implements LifecycleEvent {}

    /**
     * One update of the metadata.
     *
     * @param removed the replicas that it does not assign to this broker, although they may have files here
     */
    record AssignmentsChanged(List<ReplicaId> removed, List<Assigned> assigned) implements LifecycleEvent {}

    /**
     * A replica that is new on this broker, or whose topic has changed.
     *
     * @param stored the summary with which a new replica begins, if it need not open its log
     * @param reconfigure whether a running replica must read its settings again
     */
    record Assigned(ReplicaId id, Assignment assignment, Optional<ReplicaSummary> stored, boolean reconfigure) {}

    // The other brokers. One that restarts is first lost, and then connected.

    record BrokerConnected(int broker) implements LifecycleEvent {}

    record BrokerLost(int broker) implements LifecycleEvent {}

    record ReportsReceived(int broker, ReportBatch batch) implements LifecycleEvent {}

    /** An event that concerns one replica. If the broker has no such replica, only a request gets a response. */
    sealed interface ForReplica extends LifecycleEvent {
        ReplicaId id();
    }

    /** A message that could not take the direct path to a running replica. */
    record MessageArrived(ReplicaId id, ReplicaMessage message) implements ForReplica {}

    /** A Raft message that found no running member. */
    record RaftMessageArrived(ReplicaId id, Message message) implements ForReplica {}

    /**
     * A check has found that the files of a passive replica do not match this summary.
     *
     * @param corruption empty if the replica will find the problem itself when it opens
     */
    record DamageFound(ReplicaId id, ReplicaSummary summary, Optional<String> corruption) implements ForReplica {}

    /** Another replica waits for the memory that the producer state of this one takes. */
    record MemoryNeeded(ReplicaId id) implements ForReplica {}

    record FilesDeleted(ReplicaId id) implements ForReplica {}

    // One run of a replica. It begins with Started and ends with Stopped. See ReplicaSupervisor for those in between.

    record Started(ReplicaId id) implements ForReplica {}

    record LeaderChanged(LeaderObserved observed) implements ForReplica {
        @Override
        public ReplicaId id() {
            return observed.replica();
        }
    }

    record FoundIdle(ReplicaId id, IdleState state) implements ForReplica {}

    record PassivationRefused(ReplicaId id) implements ForReplica {}

    record RunFailed(ReplicaId id, ReplicaFailure failure) implements ForReplica {}

    /** @param summary present if the replica has passivated, and the replica table has its summary */
    record Stopped(ReplicaId id, Optional<ReplicaSummary> summary) implements ForReplica {}
}
