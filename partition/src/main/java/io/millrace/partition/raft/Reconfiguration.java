package io.millrace.partition.raft;

import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;

/**
 * Membership changes (§4.1): the leader moves the group towards the target membership, one server at a time.
 *
 * <p>{@link DueChanges} plans the next change, and {@link ChangeRules} decides whether it is safe to start it now.
 */
final class Reconfiguration {
    private final RaftState state;
    private final MemberLog log;
    private final ChangeRules rules;

    /** Kept in every role, so that a new leader continues the work. Empty means that there is no target. */
    private NavigableSet<NodeId> targetVoters = new TreeSet<>();

    Reconfiguration(RaftState state, ChangeRules rules) {
        this.state = state;
        this.log = state.log();
        this.rules = rules;
    }

    NavigableSet<NodeId> targetVoters() {
        return targetVoters;
    }

    void onTarget(Input.Target target) {
        targetVoters = new TreeSet<>(target.voters());
        Leadership leadership = state.leadership();
        if (leadership != null) {
            leadership.changes().shallBe(targetVoters);
            advance();
        }
    }

    void onMembers(Input.Members members) {
        Leadership leadership = state.leadership();
        if (leadership != null) {
            leadership.changes().setMembers(members.voters(), members.learners());
            advance();
        }
    }

    void onChangeMembership(MembershipChange change) {
        Optional<ChangeRefusal> refusal = refusalOf(change);
        if (refusal.isPresent()) {
            state.out().answer(new Answer.ChangeRefused(refusal.get()));
        } else {
            state.out().answer(new Answer.ChangeBegun(beginChange(change)));
        }
    }

    /**
     * Starts the next planned change if it is allowed now, and transfers leadership if the target requires that. Does
     * nothing on a member that is not the leader.
     */
    void advance() {
        Leadership leadership = state.leadership();
        if (leadership == null) {
            return;
        }
        leadership
                .dueChange(state.nowMillis())
                .filter(change -> refusalOf(change).isEmpty())
                .ifPresent(this::beginChange);
        if (state.isMembershipCommitted()) {
            leadership.makeWay(state.nowMillis(), log.commitIndex(), state.out());
        }
    }

    /** Stops replicating to removed members, and steps down if the leader is no longer a voter (§4.2.2). */
    void onChangeCommitted(Leadership leadership) {
        leadership.farewell(state.nowMillis(), log.commitIndex(), state.out());
        if (!state.membership().isVoter(state.self())) {
            leadership.abdicate(state.out());
            state.stepDown();
        }
    }

    private Optional<ChangeRefusal> refusalOf(MembershipChange change) {
        Leadership leadership = state.leadership();
        if (leadership == null) {
            return Optional.of(ChangeRefusal.NOT_LEADER);
        }
        if (leadership.isTransferring()) {
            return Optional.of(ChangeRefusal.TRANSFERRING);
        }
        return rules.refusal(
                change,
                state.membership(),
                log.configurations().latestIndex(),
                leadership.noOpIndex(),
                log.commitIndex(),
                leadership.hasCaughtUp(change.node(), state.nowMillis()));
    }

    /** Appends the configuration entry and returns its index. */
    private long beginChange(MembershipChange change) {
        Payload changed = MembershipCodec.encode(change.applyTo(state.membership()));
        Entry entry = state.appendAsLeader(EntryType.CONFIGURATION, changed);
        state.out().append(List.of(entry));
        state.persistConfigurations();
        Leadership leadership = Objects.requireNonNull(state.leadership());
        leadership.changeMembership(state.membership(), state.nowMillis());
        leadership.heartbeats(state.nowMillis(), log.commitIndex(), state.out()); // Contacts a new member at once.
        leadership.replicate(state.out());
        return entry.index();
    }
}
