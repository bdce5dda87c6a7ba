package io.millrace.partition.raft;

import java.util.Set;
import java.util.TreeSet;

/**
 * The rules for when a leader quiesces its group and when a quiesced member wakes up. {@link Quiescence} explains why
 * they preserve liveness.
 *
 * <p>A quiesced member receives no heartbeats, so it relies on the failure detector, whose reports this class keeps. An
 * awake member judges its peers by the messages that it receives.
 */
final class QuiescenceControl {
    private final RaftState state;
    private final Quiescence quiescence;
    private final Set<NodeId> unreachable = new TreeSet<>();

    QuiescenceControl(RaftState state) {
        this.state = state;
        this.quiescence = state.quiescence();
    }

    /** Records a report of the failure detector, and wakes this member if the input requires it. */
    void beforeInput(Input input) {
        if (input instanceof Input.PeerUnreachable lost) {
            unreachable.add(lost.node());
        } else if (input instanceof Input.PeerReachable found) {
            unreachable.remove(found.node());
        }
        if (quiescence.isAsleep() && requiresWakeUp(input)) {
            wakeUp(input);
        }
    }

    /** Returns whether the group is idle and fully replicated. Unreachable members are exempt if a majority remains. */
    boolean mayQuiesce(Leadership leadership) {
        long nowMillis = state.nowMillis();
        return quiescence.isDue(nowMillis)
                && state.log().isSettled()
                && !leadership.hasReads()
                && leadership.allHaveEverythingBut(isMajorityReachable() ? unreachable : Set.of(), nowMillis)
                && !leadership.awaitsChange(nowMillis)
                && !leadership.isDamaged()
                && !leadership.isTransferring();
    }

    void quiesce(Leadership leadership) {
        leadership.quiesce(state.out());
        quiescence.fallAsleep();
    }

    boolean isUnreachable(NodeId node) {
        return unreachable.contains(node);
    }

    Set<NodeId> reachableVoters() {
        Set<NodeId> reachable = new TreeSet<>(state.membership().voters());
        reachable.removeAll(unreachable);
        return reachable;
    }

    /** See {@link RaftCore#watchedPeers}. */
    Set<NodeId> watchedPeers() {
        if (!quiescence.isAsleep()) {
            return Set.of();
        }
        Leadership leadership = state.leadership();
        if (leadership == null) {
            return state.leader().map(Set::of).orElse(Set.of());
        }
        Set<NodeId> reachable = new TreeSet<>(leadership.peers().keySet());
        reachable.removeAll(unreachable);
        return reachable;
    }

    /** See {@link RaftCore#awaitedPeers}. */
    Set<NodeId> awaitedPeers() {
        Leadership leadership = state.leadership();
        if (!quiescence.isAsleep() || leadership == null) {
            return Set.of();
        }
        Set<NodeId> absent = new TreeSet<>(leadership.peers().keySet());
        absent.retainAll(unreachable);
        return absent;
    }

    private boolean requiresWakeUp(Input input) {
        Leadership leadership = state.leadership();
        if (input instanceof Input.PeerUnreachable lost) {
            return leadership == null ? state.hasLeader(lost.node()) : !isMajorityReachable();
        } else if (input instanceof Input.PeerReachable found) {
            return leadership != null && leadership.lacksSomething(found.node());
        }
        return Quiescence.wakes(input, leadership != null, state.membership());
    }

    private void wakeUp(Input cause) {
        long nowMillis = state.nowMillis();
        quiescence.stir(nowMillis);
        Leadership leadership = state.leadership();
        if (leadership != null) {
            leadership.wakeUp(nowMillis);
            leadership.heartbeats(nowMillis, state.log().commitIndex(), state.out());
        } else if (!(cause instanceof Input.PeerUnreachable)) {
            state.timer().leaderMaySpeak(nowMillis);
        }
    }

    private boolean isMajorityReachable() {
        return Quorum.isMajority(state.membership().voters(), reachableVoters());
    }
}
