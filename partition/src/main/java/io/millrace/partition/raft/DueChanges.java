package io.millrace.partition.raft;

import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** What the next change of a group's members is, as its leader sees them: one at a time, and none that would cost the group its majority. */
final class DueChanges {
    /** With fewer, records would be on one disk only while another is rebuilt. */
    private static final int VOTERS_TO_REBUILD_FROM = 3;

    private final NodeId self;
    private final RaftSettings settings;
    private final NavigableMap<NodeId, Progress> peers;
    private @Nullable NavigableSet<NodeId> learnersWished;
    /** Who shall be members; empty: whoever they are. */
    private NavigableSet<NodeId> target = new TreeSet<>();

    /** @param peers the leader's: how far each other member is */
    DueChanges(NodeId self, RaftSettings settings, NavigableMap<NodeId, Progress> peers) {
        this.self = self;
        this.settings = settings;
        this.peers = peers;
    }

    /**
     * Whether it can take part in a majority: it has, or will soon have, all of the log, and it would vote. Not everybody would who
     * has the log:
     *
     * <pre>
     *   4, 5 vote, 6 learner    6 has all there is, but does not know yet that its incarnation was admitted
     *   4, 5, 6                 4 and 5 have that, and commit it
     *   4, 6                    4 and 5 have that, and stop before 6 has any of it
     *   4 needs 6's vote, and gets none, for ever
     * </pre>
     */
    boolean hasCaughtUp(Membership membership, NodeId peer, long nowMillis) {
        Progress progress = peers.get(peer);
        return progress != null
                && progress.remembers()
                && progress.incarnation() == membership.incarnationOf(peer)
                && progress.catchUp().isDone(nowMillis, settings.electionTimeoutMillisMin());
    }

    /**
     * What must become of the members although nobody asks for it: those that lost their disk go and come back, and those whose
     * log is damaged are allowed to give it up. Such a one goes on under its old incarnation until it knows:
     *
     * <pre>
     *   3 votes, its incarnation is 0      it asks to be rebuilt
     *   3 is returning, incarnation 1      the entry is on its way; 3 answers as 0 still, and is listened to
     *   3 knows it to be committed         it sets its log aside and starts again, as 1, with nothing
     *   3 has caught up as 1               it votes again
     * </pre>
     *
     * @param damaged whether the leader's own log is
     */
    Optional<MembershipChange> next(Membership membership, boolean damaged, long nowMillis) {
        for (var peer : peers.entrySet()) {
            NodeId node = peer.getKey();
            long incarnation = peer.getValue().incarnation();
            long named = membership.incarnationOf(node);
            boolean mayBegin = named == HardState.nextIncarnation(incarnation);
            if (membership.contains(node) && incarnation != named && !mayBegin) {
                return Optional.of(new MembershipChange.Readmit(node, incarnation));
            } else if (membership.has(node, Membership.Standing.RETURNING)
                    && hasCaughtUp(membership, node, nowMillis)
                    && (target.isEmpty() || target.contains(node))) {
                return Optional.of(new MembershipChange.Promote(node));
            } else if (peer.getValue().isDamaged()
                    && incarnation == named
                    && mayBeRebuilt(membership, node, damaged, nowMillis)) {
                return Optional.of(new MembershipChange.Readmit(node, HardState.nextIncarnation(named)));
            }
        }
        return Optional.ofNullable(learnersWished)
                .flatMap(learners -> dueToWish(membership, learners))
                .or(() -> dueToTarget(membership, nowMillis)
                        .filter(Relocation.Change.class::isInstance)
                        .map(step -> ((Relocation.Change) step).change()));
    }

    private Optional<Relocation.Step> dueToTarget(Membership membership, long nowMillis) {
        return target.isEmpty()
                ? Optional.empty()
                : Relocation.next(membership, self, target, learnersWished != null, new Relocation.Peers() {
                    @Override
                    public boolean hasCaughtUp(NodeId node) {
                        return DueChanges.this.hasCaughtUp(membership, node, nowMillis);
                    }

                    @Override
                    public boolean isSilent(NodeId node) {
                        Progress progress = peers.get(node);
                        return progress == null
                                || !progress.wasHeardSince(nowMillis - settings.electionTimeoutMillisMax());
                    }
                });
    }

    /** From now on these are to be the members, and vote. */
    void shallBe(NavigableSet<NodeId> voters) {
        target = voters;
    }

    /**
     * Whether the group can do without a member's log: one at a time, with all others at hand. So two members with a damaged
     * sector each never stop a group that together has everything.
     */
    private boolean mayBeRebuilt(Membership membership, NodeId node, boolean damaged, long nowMillis) {
        if (damaged || !membership.isVoter(node)) {
            return !damaged && membership.contains(node);
        }
        return membership.voters().size() >= VOTERS_TO_REBUILD_FROM
                && membership.learners().stream()
                        .noneMatch(other -> membership.has(other, Membership.Standing.RETURNING))
                && membership.voters().stream()
                        .allMatch(other ->
                                other.equals(self) || other.equals(node) || isAtHand(membership, other, nowMillis));
    }

    private boolean isAtHand(Membership membership, NodeId peer, long nowMillis) {
        Progress progress = peers.get(peer);
        return progress != null
                && progress.wasHeardSince(nowMillis - settings.electionTimeoutMillisMin())
                && hasCaughtUp(membership, peer, nowMillis);
    }

    /** Whether something is due, or will be when a member has caught up. */
    boolean isAwaited(Membership membership, boolean damaged, long nowMillis) {
        return next(membership, damaged, nowMillis).isPresent()
                || !isAtTarget(membership)
                || membership.learners().stream().anyMatch(node -> membership.has(node, Membership.Standing.RETURNING));
    }

    private boolean isAtTarget(Membership membership) {
        return target.isEmpty()
                || (learnersWished == null
                        ? Relocation.isDone(membership, target)
                        : membership.voters().equals(target));
    }

    /** Removes an unwanted learner, or adds a missing member as a learner. */
    private Optional<MembershipChange> dueToWish(Membership membership, NavigableSet<NodeId> learners) {
        NavigableSet<NodeId> wanted = new TreeSet<>(learners);
        wanted.addAll(target);
        for (NodeId learner : membership.learners()) {
            if (membership.has(learner, Membership.Standing.LEARNER) && !wanted.contains(learner)) {
                return Optional.of(new MembershipChange.Remove(learner));
            }
        }
        for (NodeId node : wanted) {
            if (!membership.contains(node)) {
                return Optional.of(new MembershipChange.AddLearner(node));
            }
        }
        return Optional.empty();
    }

    /** Sets the wanted membership of a group with permanent learners; see {@link Input.Members}. */
    void setMembers(Set<NodeId> voters, Set<NodeId> learners) {
        target = new TreeSet<>(voters);
        learnersWished = new TreeSet<>(learners);
    }

    /** Those to one of whom this leader is to hand over, since it stands in the way of those that shall be the members; empty if it does not. */
    Optional<NavigableSet<NodeId>> heirs(Membership membership, long nowMillis) {
        return dueToTarget(membership, nowMillis)
                .filter(Relocation.HandOver.class::isInstance)
                .map(step -> target);
    }
}
