package io.millrace.partition.raft;

import io.millrace.partition.raft.Membership.Standing;
import java.util.Optional;

/** A change of a single member, which guarantees that the old and the new majorities overlap (§4.1). */
public sealed interface MembershipChange {
    NodeId node();

    /** Returns why this change can never be applied to the given membership, or empty if it can. */
    Optional<ChangeRefusal> refusal(Membership before);

    /** Returns the resulting membership. The change must be valid for the given one. */
    Membership applyTo(Membership before);

    /** Adds a member that receives the log but does not vote (§4.2.1). */
    record AddLearner(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRefusal> refusal(Membership before) {
            return refusedIf(before.contains(node), ChangeRefusal.UNCHANGED);
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.with(node, Standing.LEARNER, 0);
        }
    }

    /** Promotes a learner that has caught up to voter. */
    record Promote(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRefusal> refusal(Membership before) {
            return before.contains(node)
                    ? refusedIf(before.isVoter(node), ChangeRefusal.UNCHANGED)
                    : Optional.of(ChangeRefusal.NOT_A_MEMBER);
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.with(node, Standing.VOTER, before.incarnationOf(node));
        }
    }

    /** Demotes a voter to learner. */
    record Demote(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRefusal> refusal(Membership before) {
            return before.contains(node)
                    ? refusedIf(before.has(node, Standing.LEARNER), ChangeRefusal.UNCHANGED)
                            .or(() -> refusedIf(isLastVoter(before, node), ChangeRefusal.LAST_VOTER))
                    : Optional.of(ChangeRefusal.NOT_A_MEMBER);
        }

        @Override
        public Membership applyTo(Membership before) {
            return before.with(node, Standing.LEARNER, before.incarnationOf(node));
        }
    }

    record Remove(NodeId node) implements MembershipChange {
        @Override
        public Optional<ChangeRefusal> refusal(Membership before) {
            return refusedIf(!before.contains(node), ChangeRefusal.UNCHANGED)
                    .or(() -> refusedIf(isLastVoter(before, node), ChangeRefusal.LAST_VOTER));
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
        public Optional<ChangeRefusal> refusal(Membership before) {
            return before.contains(node)
                    ? refusedIf(before.incarnationOf(node) == incarnation, ChangeRefusal.UNCHANGED)
                            .or(() -> refusedIf(isLastVoter(before, node), ChangeRefusal.LAST_VOTER))
                    : Optional.of(ChangeRefusal.NOT_A_MEMBER);
        }

        @Override
        public Membership applyTo(Membership before) {
            Standing standing = before.has(node, Standing.LEARNER) ? Standing.LEARNER : Standing.RETURNING;
            return before.with(node, standing, incarnation);
        }
    }

    private static boolean isLastVoter(Membership before, NodeId node) {
        return before.isVoter(node) && before.voters().size() == 1;
    }

    private static Optional<ChangeRefusal> refusedIf(boolean condition, ChangeRefusal reason) {
        return condition ? Optional.of(reason) : Optional.empty();
    }
}
