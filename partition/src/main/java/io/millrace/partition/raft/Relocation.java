package io.millrace.partition.raft;

import io.millrace.partition.raft.Membership.Standing;
import java.util.Comparator;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Plans the steps from a group's current members to its target members, one change at a time (decision 018). For
 * example, from 1, 2, 3 to 4, 5, 6 with leader 1:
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
 * <p>A group with permanent learners (the metadata group) takes the same steps, with two differences. A surplus voter
 * is demoted instead of removed. Promotions start only when all new voters have caught up, so that growing from one
 * voter to three does not stall at two, where either failure would stop the group.
 */
final class Relocation {
    sealed interface Step {}

    record Change(MembershipChange change) implements Step {}

    /** Transfers leadership to any target voter that has caught up. */
    record HandOver() implements Step {}

    /** The leader's view of the other members. */
    interface Peers {
        /** Returns whether the member has caught up with the log. */
        boolean hasCaughtUp(NodeId node);

        /** Returns whether the member has not responded recently. */
        boolean isSilent(NodeId node);
    }

    private final Membership present;
    private final NodeId leader;
    private final NavigableSet<NodeId> target;
    private final boolean keepsLearners;
    private final Peers peers;

    private Relocation(
            Membership present, NodeId leader, NavigableSet<NodeId> target, boolean keepsLearners, Peers peers) {
        this.keepsLearners = keepsLearners;
        this.present = present;
        this.leader = leader;
        this.target = target;
        this.peers = peers;
    }

    /** Returns whether the reassignment is complete. */
    static boolean isDone(Membership present, NavigableSet<NodeId> target) {
        return present.voters().equals(target) && present.learners().isEmpty();
    }

    /** Returns the next step, or empty if the reassignment is complete or must wait for a member. */
    static Optional<Step> next(
            Membership present, NodeId leader, NavigableSet<NodeId> target, boolean keepsLearners, Peers peers) {
        return new Relocation(present, leader, target, keepsLearners, peers).next();
    }

    private Optional<Step> next() {
        return strayLearner()
                .or(this::removal)
                .or(this::promotion)
                .or(this::addition)
                .<Step>map(Change::new)
                .or(this::handOver);
    }

    private Optional<MembershipChange> strayLearner() {
        return present.learners().stream()
                .filter(node -> !target.contains(node) && !(keepsLearners && present.has(node, Standing.LEARNER)))
                .findFirst()
                .map(this::retire);
    }

    private MembershipChange retire(NodeId node) {
        return keepsLearners ? new MembershipChange.Demote(node) : new MembershipChange.Remove(node);
    }

    private Optional<MembershipChange> removal() {
        if (!isOneTooMany()) {
            return Optional.empty();
        }
        return tooMany()
                .filter(node -> !node.equals(leader))
                .min(Comparator.comparing(this::isAtHand).thenComparing(Comparator.naturalOrder()))
                .map(this::retire)
                .filter(this::leavesMajorityAtHand);
    }

    private boolean isOneTooMany() {
        return isFull() || present.voters().containsAll(target);
    }

    private boolean isFull() {
        return present.voters().size() > target.size();
    }

    private Stream<NodeId> tooMany() {
        return present.voters().stream().filter(node -> !target.contains(node));
    }

    /**
     * Returns the next promotion. Members that lost their disk ({@link Standing#RETURNING}) are promoted separately.
     */
    private Optional<MembershipChange> promotion() {
        boolean awaitsLearner = keepsLearners
                && target.stream().anyMatch(node -> present.has(node, Standing.LEARNER) && !peers.hasCaughtUp(node));
        return isFull() || awaitsLearner
                ? Optional.empty()
                : target.stream()
                        .filter(node -> present.has(node, Standing.LEARNER) && peers.hasCaughtUp(node))
                        .findFirst()
                        .<MembershipChange>map(MembershipChange.Promote::new)
                        .filter(this::leavesMajorityAtHand);
    }

    /**
     * Returns the next learner to add. Only one learner catches up at a time, but an unresponsive one does not block
     * others.
     */
    private Optional<MembershipChange> addition() {
        boolean isBusy = present.learners().stream().anyMatch(node -> !peers.isSilent(node));
        return isBusy || isFull()
                ? Optional.empty()
                : target.stream()
                        .filter(node -> !present.contains(node))
                        .findFirst()
                        .map(MembershipChange.AddLearner::new);
    }

    private Optional<Step> handOver() {
        boolean isInTheWay = !target.contains(leader) && isOneTooMany();
        boolean isLast = tooMany().allMatch(leader::equals);
        boolean hasHeir = present.voters().stream().anyMatch(node -> target.contains(node) && peers.hasCaughtUp(node));
        return isInTheWay && isLast && hasHeir ? Optional.of(new HandOver()) : Optional.empty();
    }

    private boolean leavesMajorityAtHand(MembershipChange change) {
        NavigableSet<NodeId> voters = change.applyTo(present).voters();
        TreeSet<NodeId> atHand = new TreeSet<>(voters);
        atHand.removeIf(node -> !isAtHand(node));
        return Quorum.isMajority(voters, atHand);
    }

    private boolean isAtHand(NodeId node) {
        return node.equals(leader) || peers.hasCaughtUp(node);
    }
}
