package io.millrace.partition.replica;

import io.millrace.partition.raft.RaftStatus;
import io.millrace.partition.replica.PartitionCommand.GetStatus;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The part of a replica that responds to status requests. It asks the Raft member only while the replica runs. */
final class StatusReporter {
    private final ReplicaState state;
    private final Writes writes;
    private final StatusRequests pending;

    /** The first damage that was found in the log, or null. */
    private @Nullable String damage;

    StatusReporter(ReplicaState state, Writes writes, StatusRequests pending) {
        this.state = state;
        this.writes = writes;
        this.pending = pending;
    }

    /** Records damage in the log, and returns whether it is the first. */
    boolean recordDamage(String found) {
        if (damage != null) {
            return false;
        }
        damage = found;
        return true;
    }

    void onRequest(GetStatus request) {
        inactiveStatus().ifPresentOrElse(status -> StatusRequests.answer(request, status), () -> pending.add(request));
    }

    void onRaftStatus(RaftStatus raft) {
        pending.answer(inactiveStatus()
                .orElseGet(() -> PartitionStatus.running(
                        state.id(), raft, state.offsets(), state.log(), damage, writes.counters())));
    }

    /** Completes the requests that wait for the Raft member, which may never respond now. */
    void onStopped() {
        inactiveStatus().ifPresent(pending::answer);
    }

    /** Returns the status of a replica that has stopped or does not know its offsets; otherwise empty. */
    private Optional<PartitionStatus> inactiveStatus() {
        if (state.isStopped()) {
            return Optional.of(PartitionStatus.notRunning(state.id(), "FAILED", state.problem(), state.term()));
        }
        return state.isOpen()
                ? Optional.empty()
                : Optional.of(PartitionStatus.notRunning(state.id(), "RECOVERING", damage, state.term()));
    }
}
