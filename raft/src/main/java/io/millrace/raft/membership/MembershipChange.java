package io.millrace.raft.membership;

import io.millrace.raft.membership.Membership.MemberType;
import io.millrace.raft.model.NodeId;
import java.util.Optional;

/** A change of a single member, which guarantees that the old and the new majorities overlap (§4.1). */
public sealed interface MembershipChange {
    NodeId node();

    /** Returns why this change can never be applied to the given membership, or empty if it can. */
    Optional<ChangeRejection> rejection(Membership before);

    /** Returns the resulting membership. The change must be valid for the given one. */
    Membership applyTo(Membership before);

    /** Adds a member that receives the log but does not vote (§4.2.1). */
    record AddLearner(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRejection> rejection(Membership before) {
            return rejectIf(before.contains(node), ChangeRejection.UNCHANGED);
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.with(node, MemberType.LEARNER, 0);
        }
    }

    /** Promotes a learner that has caught up to voter. */
    record Promote(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRejection> rejection(Membership before) {
            return before.contains(node)
                    ? rejectIf(before.isVoter(node), ChangeRejection.UNCHANGED)
                    : Optional.of(ChangeRejection.NOT_A_MEMBER);
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.with(node, MemberType.VOTER, before.incarnationOf(node));
        }
    }

    /** Demotes a voter to learner. */
    record Demote(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRejection> rejection(Membership before) {
            return before.contains(node)
                    ? rejectIf(before.has(node, MemberType.LEARNER), ChangeRejection.UNCHANGED)
                            .or(() -> rejectIf(isLastVoter(before, node), ChangeRejection.LAST_VOTER))
                    : Optional.of(ChangeRejection.NOT_A_MEMBER);
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.with(node, MemberType.LEARNER, before.incarnationOf(node));
        }
    }

    record Remove(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRejection> rejection(Membership before) {
            return rejectIf(!before.contains(node), ChangeRejection.UNCHANGED)
                    .or(() -> rejectIf(isLastVoter(before, node), ChangeRejection.LAST_VOTER));
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.without(node);
        }
    }

    /**
     * Records a new incarnation for a member that has lost its disk or may discard its corrupt log. The member loses
     * its vote until it is promoted again. Only the leader itself initiates this change.
     */
    record Readmit(NodeId node, long incarnation) implements MembershipChange {
        @Override
        public Optional<ChangeRejection> rejection(Membership before) {
            return before.contains(node)
                    ? rejectIf(before.incarnationOf(node) == incarnation, ChangeRejection.UNCHANGED)
                            .or(() -> rejectIf(isLastVoter(before, node), ChangeRejection.LAST_VOTER))
                    : Optional.of(ChangeRejection.NOT_A_MEMBER);
        }

        @Override
        public Membership applyTo(Membership before) {
            MemberType type = before.has(node, MemberType.LEARNER) ? MemberType.LEARNER : MemberType.REJOINING;
            return before.with(node, type, incarnation);
        }
    }

    private static boolean isLastVoter(Membership before, NodeId node) {
        return before.isVoter(node) && before.voters().size() == 1;
    }

    private static Optional<ChangeRejection> rejectIf(boolean condition, ChangeRejection reason) {
        return condition ? Optional.of(reason) : Optional.empty();
    }
}
