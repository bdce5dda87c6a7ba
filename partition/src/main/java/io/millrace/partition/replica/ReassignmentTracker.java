package io.millrace.partition.replica;

import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftCommand;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The latest reassignment of a partition. The Raft member performs it; this class passes it on and reports completion.
 *
 * <p>Only an established leader reports, because only it knows that its committed membership is the current one. Each
 * new leader reports again.
 */
final class ReassignmentTracker {
    private static final long NONE = Long.MIN_VALUE;

    private final ReplicaState state;
    private PartitionControl.@Nullable Reassign reassignment;
    private @Nullable Membership committedMembership;
    private long reportedIndex = NONE;

    ReassignmentTracker(ReplicaState state) {
        this.state = state;
    }

    /**
     * Adopts a reassignment, unless it or a later one is already known.
     *
     * @param raft sends a command to the Raft member
     */
    void onReassign(PartitionControl.Reassign request, Consumer<RaftCommand> raft) {
        if (reassignment == null || reassignment.index() < request.index()) {
            reassignment = request;
            raft.accept(new RaftCommand.SetTarget(
                    request.brokers().stream().map(NodeId::new).collect(Collectors.toUnmodifiableSet()),
                    state.minInSync()));
            reportIfComplete();
        }
    }

    void onMembershipCommitted(Membership membership) {
        committedMembership = membership;
        reportIfComplete();
    }

    void onRoleChanged() {
        reportedIndex = NONE;
    }

    void reportIfComplete() {
        PartitionControl.Reassign current = reassignment;
        if (current != null
                && current.index() != reportedIndex
                && state.isEstablishedLeader()
                && hasExactlyVoters(current.brokers())) {
            reportedIndex = current.index();
            current.replyTo().tell(new PartitionControl.Reassigned(state.id(), reportedIndex));
        }
    }

    private boolean hasExactlyVoters(Set<Integer> brokers) {
        return committedMembership != null
                && committedMembership.learners().isEmpty()
                && committedMembership.voters().size() == brokers.size()
                && committedMembership.voters().stream().allMatch(node -> brokers.contains(node.value()));
    }
}
