package io.millrace.raft.core;

import io.millrace.raft.leader.ConfChangePlanner;
import io.millrace.raft.leader.LeaderState;
import io.millrace.raft.membership.ChangeRejection;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipChange;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.message.CommandResult;
import io.millrace.raft.message.Input;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.NodeId;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Membership changes (§4.1): the leader moves the group towards the target membership, one server at a time.
 *
 * <p>{@link ConfChangePlanner} plans the next change, and {@link ConfChangeRules} decides whether it is safe to start it now.
 */
final class Reconfiguration {
    private final RaftState state;
    private final RaftLog log;
    private final ConfChangeRules rules;

    /** Kept in every role, so that a new leader continues the work. Empty means that there is no target. */
    private NavigableSet<NodeId> targetVoters = new TreeSet<>();

    private int votersForWrites = 1;

    Reconfiguration(RaftState state, ConfChangeRules rules) {
        this.state = state;
        this.log = state.log();
        this.rules = rules;
    }

    NavigableSet<NodeId> targetVoters() {
        return targetVoters;
    }

    /** Passes the target to the planner of a leader. */
    void applyTarget(LeaderState leadership) {
        leadership.planner().setTarget(targetVoters, votersForWrites);
    }

    void onTarget(Input.TargetVoters target) {
        targetVoters = new TreeSet<>(target.voters());
        votersForWrites = target.votersForWrites();
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            applyTarget(leadership);
            advance();
        }
    }

    void onMembers(Input.TargetMembers members) {
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            leadership.planner().setMembers(members.voters(), members.learners());
            advance();
        }
    }

    void onChangeMembership(MembershipChange change) {
        Optional<ChangeRejection> refusal = rejectionOf(change);
        if (refusal.isPresent()) {
            state.out().result(new CommandResult.ChangeRejected(refusal.get()));
        } else {
            state.out().result(new CommandResult.ChangeStarted(beginChange(change)));
        }
    }

    /**
     * Starts the next planned change if it is allowed now, and transfers leadership if the target requires that. Does
     * nothing on a member that is not the leader.
     */
    void advance() {
        LeaderState leadership = state.leadership();
        if (leadership == null) {
            return;
        }
        leadership
                .nextChange(state.nowMillis())
                .filter(change -> rejectionOf(change).isEmpty())
                .ifPresent(this::beginChange);
        if (state.isMembershipCommitted()) {
            leadership.transferForReassignment(state.nowMillis(), log.commitIndex(), state.out());
        }
    }

    /**
     * Reverts this leader's uncommitted change if the group has a majority only without it. A member can fail just
     * after the planner has seen it healthy:
     *
     * <pre>
     * voter 1; learners 2, 3   both learners have caught up, and then 2 fails
     * voters 1, 2              the promotion is in effect, and can never be committed
     * voter 1                  the leader appends the previous membership again, and commits both entries alone
     * </pre>
     *
     * <p>This is the only exception to one change at a time (docs/dev/raft.md#reverting-a-change). It adds no third
     * membership, so all majorities that are in use still overlap.
     *
     * @return whether the change was reverted
     */
    boolean revertChange(LeaderState leadership) {
        Optional<Membership> previous = leadership
                .revertsTo()
                .filter(before -> !state.isMembershipCommitted()
                        && leadership.reachesMajorityOf(before, state.nowMillis(), state.unreachable()));
        previous.ifPresent(before -> append(before, false));
        return previous.isPresent();
    }

    /** Stops replicating to removed members, and steps down if the leader is no longer a voter (§4.2.2). */
    void onChangeCommitted(LeaderState leadership) {
        leadership.dropRemovedPeers(state.nowMillis(), log.commitIndex(), state.out());
        if (!state.membership().isVoter(state.self())) {
            leadership.transferToMostUpToDate(state.out());
            state.stepDown();
        }
    }

    private Optional<ChangeRejection> rejectionOf(MembershipChange change) {
        LeaderState leadership = state.leadership();
        if (leadership == null) {
            return Optional.of(ChangeRejection.NOT_LEADER);
        }
        if (leadership.isTransferring()) {
            return Optional.of(ChangeRejection.TRANSFERRING);
        }
        return rules.rejection(
                change,
                state.membership(),
                log.configurations().latestIndex(),
                leadership.noOpIndex(),
                log.commitIndex(),
                leadership.hasCaughtUp(change.node(), state.nowMillis()));
    }

    /** Appends the configuration entry and returns its index. */
    private long beginChange(MembershipChange change) {
        // A member acts on its new incarnation as soon as another configuration follows, and may discard its log.
        return append(change.applyTo(state.membership()), !(change instanceof MembershipChange.Readmit));
    }

    private long append(Membership changed, boolean isRevertible) {
        Entry entry = state.appendAsLeader(EntryType.CONFIGURATION, MembershipCodec.encode(changed));
        state.out().append(List.of(entry));
        state.persistConfigurations();
        LeaderState leadership = Objects.requireNonNull(state.leadership());
        leadership.changeMembership(state.membership(), isRevertible, state.nowMillis());
        leadership.sendHeartbeats(state.nowMillis(), log.commitIndex(), state.out()); // Contacts a new member at once.
        leadership.replicate(state.out());
        return entry.index();
    }
}
