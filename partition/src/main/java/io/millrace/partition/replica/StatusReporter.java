package io.millrace.partition.replica;

import io.millrace.partition.replica.api.PartitionCommand.GetStatus;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.produce.WriteHandler;
import io.millrace.raft.leader.RaftStatus;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The part of a replica that responds to status requests. It asks the Raft member only while the replica runs. */
final class StatusReporter {
    private final ReplicaState state;
    private final WriteHandler writes;
    private final ReplicaTiering tiering;
    private final PendingStatusRequests pending;

    /** The first damage that was found in the log, or null. */
    private @Nullable String corruption;

    StatusReporter(ReplicaState state, WriteHandler writes, ReplicaTiering tiering, PendingStatusRequests pending) {
        this.tiering = tiering;
        this.state = state;
        this.writes = writes;
        this.pending = pending;
    }

    /** Records damage in the log, and returns whether it is the first. */
    boolean recordCorruption(String found) {
        if (corruption != null) {
            return false;
        }
        corruption = found;
        return true;
    }

    void onRequest(GetStatus request) {
        inactiveStatus()
                .ifPresentOrElse(status -> PendingStatusRequests.respond(request, status), () -> pending.add(request));
    }

    void onRaftStatus(RaftStatus raft) {
        pending.respond(inactiveStatus()
                .orElseGet(() -> PartitionStatus.running(
                        state.id(),
                        raft,
                        state.offsets(),
                        state.log(),
                        state.logStartOffset(),
                        state.lastStableOffset(),
                        state.openTransactions(),
                        corruption,
                        writes.counters(),
                        tiering.status())));
    }

    /** Completes the requests that wait for the Raft member, which may never respond now. */
    void onStopped() {
        inactiveStatus().ifPresent(pending::respond);
    }

    /** Returns the status of a replica that has stopped or does not know its offsets; otherwise empty. */
    private Optional<PartitionStatus> inactiveStatus() {
        if (state.isStopped()) {
            return Optional.of(PartitionStatus.notRunning(state.id(), "FAILED", state.problem(), state.term()));
        }
        return state.isOpen()
                ? Optional.empty()
                : Optional.of(PartitionStatus.notRunning(state.id(), "RECOVERING", corruption, state.term()));
    }
}
