package io.millrace.raft.membership;

import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.model.NodeId;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Plans the steps from a group's current members to its target members, one change at a time
 * (docs/dev/controller.md#replica-reassignment). For example, from 1, 2, 3 to 4, 5, 6 with leader 1:
 *
 * <pre>
 * 1, 2, 3       4 is added as a learner, and promoted when it has caught up
 * 1, 2, 3, 4    there is one surplus voter, so 2 is removed (an unavailable voter would go first)
 * 1, 3, 4       this repeats until only the leader remains to be removed
 * 1, 4, 5, 6    the leader transfers leadership to a target voter, which then removes it
 * 4, 5, 6
 * </pre>
 *
 * <p>The number of voters never drops below the smaller of the initial and the target count. It exceeds the target
 * count by at most one, unless it started higher. No step is taken after which the available voters would not be a
 * majority, because that change could not commit. The next step depends only on the arguments, so a new leader
 * continues where the old one stopped.
 *
 * <p>A growing group promotes its learners in pairs. From one voter to three, it would otherwise have two voters while
 * the second learner copies the log, and the failure of either would stop it.
 *
 * <p>A group with permanent learners (the metadata group) takes the same steps, but demotes a surplus voter instead of
 * removing it.
 */
public final class ReassignmentPlanner {
    public sealed interface Step {}

    public record Change(MembershipChange change) implements Step {}

    /** Transfers leadership to any target voter that has caught up. */
    public record TransferLeadership() implements Step {}

    /** The leader's view of its group. */
    public interface Peers {
        /** Returns whether the member has caught up with the log. */
        boolean hasCaughtUp(NodeId node);

        /** Returns whether the member has acknowledged the leader's latest membership change. */
        boolean hasLatestMembership(NodeId node);

        /** Returns whether the member has not responded recently. */
        boolean isStalled(NodeId node);

        /**
         * Returns whether the leader cannot read a part of its log. No step then waits for a learner, because it may
         * stop at the damage. Another learner may already have those entries, and can take over.
         */
        boolean isLeaderCorrupt();

        /** Returns the number of voters below which writes are refused, as after a recovery with a minimum of two. */
        int votersForWrites();
    }

    private final Membership current;
    private final NodeId leader;
    private final NavigableSet<NodeId> target;
    private final boolean keepsLearners;
    private final Peers peers;

    private ReassignmentPlanner(
            Membership current, NodeId leader, NavigableSet<NodeId> target, boolean keepsLearners, Peers peers) {
        this.keepsLearners = keepsLearners;
        this.current = current;
        this.leader = leader;
        this.target = target;
        this.peers = peers;
    }

    /** Returns whether the reassignment is complete. */
    public static boolean isDone(Membership current, NavigableSet<NodeId> target) {
        return current.voters().equals(target) && current.learners().isEmpty();
    }

    /** Returns the next step, or empty if the reassignment is complete or must wait for a member. */
    public static Optional<Step> next(
            Membership current, NodeId leader, NavigableSet<NodeId> target, boolean keepsLearners, Peers peers) {
        return new ReassignmentPlanner(current, leader, target, keepsLearners, peers).next();
    }

    private Optional<Step> next() {
        return unwantedLearner()
                .or(this::removal)
                .or(this::promotion)
                .or(this::addition)
                .<Step>map(Change::new)
                .or(this::leadershipTransfer);
    }

    private Optional<MembershipChange> unwantedLearner() {
        return current.learners().stream()
                .filter(node -> !target.contains(node) && !(keepsLearners && current.has(node, MemberType.LEARNER)))
                .findFirst()
                .map(this::retire);
    }

    private MembershipChange retire(NodeId node) {
        return keepsLearners ? new MembershipChange.Demote(node) : new MembershipChange.Remove(node);
    }

    private Optional<MembershipChange> removal() {
        if (!hasSurplusVoter()) {
            return Optional.empty();
        }
        return surplusVoters()
                .filter(node -> !node.equals(leader))
                .min(Comparator.comparing(this::isAvailable).thenComparing(Comparator.naturalOrder()))
                .map(this::retire)
                .filter(this::keepsQuorumAvailable);
    }

    private boolean hasSurplusVoter() {
        return exceedsTargetSize() || current.voters().containsAll(target);
    }

    private boolean exceedsTargetSize() {
        return current.voters().size() > target.size();
    }

    private Stream<NodeId> surplusVoters() {
        return current.voters().stream().filter(node -> !target.contains(node));
    }

    /**
     * Returns the next promotion. Members that lost their disk ({@link MemberType#REJOINING}) are promoted separately.
     */
    private Optional<MembershipChange> promotion() {
        List<NodeId> caughtUp = target.stream()
                .filter(node -> current.has(node, MemberType.LEARNER) && peers.hasCaughtUp(node))
                .toList();
        int voters = current.voters().size();
        boolean canWait = voters >= peers.votersForWrites() && !peers.isLeaderCorrupt();
        boolean startsPair = canWait && voters % 2 == 1 && voters + 2 <= target.size();
        return exceedsTargetSize() || caughtUp.size() < (startsPair ? 2 : 1)
                ? Optional.empty()
                : Optional.<MembershipChange>of(new MembershipChange.Promote(caughtUp.get(0)))
                        .filter(this::keepsQuorumAvailable);
    }

    /**
     * Returns the next learner to add. Only one learner catches up at a time, but a stalled one does not block
     * others.
     */
    private Optional<MembershipChange> addition() {
        boolean isBusy = !peers.isLeaderCorrupt()
                && current.learners().stream().anyMatch(node -> !peers.isStalled(node) && !peers.hasCaughtUp(node));
        return isBusy || exceedsTargetSize()
                ? Optional.empty()
                : target.stream()
                        .filter(node -> !current.contains(node))
                        .findFirst()
                        .map(MembershipChange.AddLearner::new);
    }

    private Optional<Step> leadershipTransfer() {
        boolean mustLeave = !target.contains(leader) && hasSurplusVoter();
        boolean isLast = surplusVoters().allMatch(leader::equals);
        boolean hasCandidate =
                current.voters().stream().anyMatch(node -> target.contains(node) && peers.hasCaughtUp(node));
        return mustLeave && isLast && hasCandidate ? Optional.of(new TransferLeadership()) : Optional.empty();
    }

    /**
     * Returns whether the available voters are a majority after the change. A member that has failed still counts as
     * caught up for an election timeout, so each must also have acknowledged the previous change.
     */
    private boolean keepsQuorumAvailable(MembershipChange change) {
        NavigableSet<NodeId> voters = change.applyTo(current).voters();
        TreeSet<NodeId> available = new TreeSet<>(voters);
        available.removeIf(
                node -> !node.equals(leader) && !(peers.hasCaughtUp(node) && peers.hasLatestMembership(node)));
        return Quorum.isMajority(voters, available);
    }

    private boolean isAvailable(NodeId node) {
        return node.equals(leader) || peers.hasCaughtUp(node);
    }
}
