package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import java.util.List;
import java.util.Optional;

/** The part of a replica that reports the current leader to its broker, and publishes the load of a serving leader. */
final class LeadershipReporter {
    private final ReplicaState state;
    private final ActorRef<PartitionCommand> self;
    private final ReplicaSupervisor supervisor;
    private final LedPartitions ledPartitions;
    private final LoadMeter load;
    private List<Integer> inSync = List.of();

    LeadershipReporter(
            ReplicaState state,
            ActorRef<PartitionCommand> self,
            ReplicaSupervisor supervisor,
            LedPartitions ledPartitions) {
        this.state = state;
        this.load = state.load();
        this.self = self;
        this.supervisor = supervisor;
        this.ledPartitions = ledPartitions;
    }

    LoadMeter load() {
        return load;
    }

    ReplicaSupervisor.FirstCampaign firstCampaign() {
        return supervisor.firstCampaign();
    }

    void reportOffsets() {
        load.setLogStartOffset(state.logStartOffset());
        load.setTransactions(
                state.openTransactions(),
                state.lastStableOffset(),
                state.offsets().highWatermark());
    }

    void publishLoad() {
        reportOffsets();
        ledPartitions.add(state.id(), load);
    }

    void withdrawLoad() {
        ledPartitions.remove(state.id(), load);
    }

    /** Reports the current term and leader. The report carries this replica's address only while it is serving. */
    void reportLeader() {
        Optional<ActorRef<PartitionCommand>> address = state.isServing() ? Optional.of(self) : Optional.empty();
        supervisor.onLeaderObserved(new LeaderObserved(
                state.id(), state.term(), state.leader(), address, state.isServing() ? inSync : List.of()));
    }

    void reportInSync(List<Integer> brokers) {
        inSync = brokers;
        if (state.isServing()) {
            reportLeader();
        }
    }
}
