package io.millrace.partition.replica;

import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.model.NodeId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;

/** The members that can take over leadership immediately, according to the leader's view of the group. */
final class TransferCandidates {
    private final RaftStatus leader;
    private final IntPredicate running;

    /** @param running whether a broker is reachable and is not shutting down */
    TransferCandidates(RaftStatus leader, IntPredicate running) {
        this.leader = leader;
        this.running = running;
    }

    /** Returns why this broker cannot take over, or empty if it can. */
    Optional<TransferFailure> rejectionReason(int broker) {
        RaftStatus.Peer peer = leader.peers().get(new NodeId(broker));
        if (leader.self().value() == broker) {
            return Optional.of(TransferFailure.ALREADY_LEADER);
        } else if (peer == null || !peer.voter()) {
            return Optional.of(TransferFailure.NOT_A_VOTER);
        } else if (!running.test(broker)) {
            return Optional.of(TransferFailure.UNREACHABLE);
        }
        return hasCaughtUp(peer) ? Optional.empty() : Optional.of(TransferFailure.BEHIND);
    }

    /**
     * Returns all eligible brokers, rotated by the given amount so that the leaderships of a stopping broker are spread
     * out. Returns none if the running voters are not a majority, because a new leader could not serve either.
     */
    List<Integer> eligible(int rotation) {
        long runningVoters = leader.membership().voters().stream()
                .filter(voter -> running.test(voter.value()))
                .count();
        if (runningVoters < leader.membership().quorum()) {
            return List.of();
        }
        List<Integer> brokers = new ArrayList<>(leader.peers().keySet().stream()
                .map(NodeId::value)
                .filter(broker -> rejectionReason(broker).isEmpty())
                .toList());
        if (!brokers.isEmpty()) {
            Collections.rotate(brokers, -(rotation % brokers.size()));
        }
        return brokers;
    }

    /** Returns whether the peer has all committed entries on disk, or all its missing entries are in flight. */
    private boolean hasCaughtUp(RaftStatus.Peer peer) {
        boolean isInFlight = peer.nextIndex() > leader.lastPosition().index();
        return !peer.probing() && (isInFlight || peer.matchIndex() >= leader.commitIndex());
    }
}
