package io.millrace.raft.core;

import io.millrace.raft.leader.LeaderState;
import io.millrace.raft.membership.Quorum;
import io.millrace.raft.message.Input;
import io.millrace.raft.model.NodeId;
import java.util.Set;
import java.util.TreeSet;

/**
 * The rules for when a leader quiesces its group and when a quiesced member wakes up. {@link Quiescence} explains why
 * they preserve liveness.
 *
 * <p>A quiesced member receives no heartbeats, so it relies on the failure detector alone.
 */
final class QuiescenceControl {
    private final RaftState state;
    private final Quiescence quiescence;
    private final Set<NodeId> unreachable;

    QuiescenceControl(RaftState state) {
        this.state = state;
        this.quiescence = state.quiescence();
        this.unreachable = state.unreachable();
    }

    /** Records a report of the failure detector, and wakes this member if the input requires it. */
    void beforeInput(Input input) {
        if (input instanceof Input.PeerUnreachable lost) {
            unreachable.add(lost.node());
        } else if (input instanceof Input.PeerReachable found) {
            unreachable.remove(found.node());
        }
        if (quiescence.isQuiesced() && requiresWakeUp(input)) {
            wakeUp(input);
        }
    }

    /** Returns whether the group is idle and fully replicated. Unreachable members are exempt if a majority remains. */
    boolean mayQuiesce(LeaderState leadership) {
        long nowMillis = state.nowMillis();
        return quiescence.isIdle(nowMillis)
                && state.log().isCommittedAndDurable()
                && !leadership.hasReads()
                && isMajorityReachable()
                && leadership.areAllCaughtUpExcept(unreachable, nowMillis)
                && !leadership.hasPendingChange(nowMillis)
                && !leadership.isLogCorrupt()
                && !leadership.isTransferring();
    }

    void quiesce(LeaderState leadership) {
        leadership.quiesce(state.out());
        quiescence.quiesce();
    }

    boolean isUnreachable(NodeId node) {
        return unreachable.contains(node);
    }

    private Set<NodeId> reachableVoters() {
        Set<NodeId> reachable = new TreeSet<>(state.membership().voters());
        reachable.removeAll(unreachable);
        return reachable;
    }

    private boolean requiresWakeUp(Input input) {
        LeaderState leadership = state.leadership();
        if (input instanceof Input.PeerUnreachable lost) {
            return leadership == null ? state.hasLeader(lost.node()) : !isMajorityReachable();
        } else if (input instanceof Input.PeerReachable found) {
            // The leader's resignation may have been lost on the previous route.
            return leadership == null ? state.hasLeader(found.node()) : leadership.isBehind(found.node());
        }
        return Quiescence.wakes(input, leadership != null, state.membership());
    }

    private void wakeUp(Input cause) {
        long nowMillis = state.nowMillis();
        quiescence.onActivity(nowMillis);
        LeaderState leadership = state.leadership();
        if (leadership != null) {
            leadership.unquiesce(nowMillis);
            if (!(cause instanceof Input.Propose)) { // New entries wake the followers by themselves.
                leadership.sendHeartbeats(nowMillis, state.log().commitIndex(), state.out());
            }
        } else if (!(cause instanceof Input.PeerUnreachable)) {
            state.timer().onUnquiesced(nowMillis);
        }
    }

    private boolean isMajorityReachable() {
        return Quorum.isMajority(state.membership().voters(), reachableVoters());
    }
}
