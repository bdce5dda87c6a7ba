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
    private final IntPredicate reachable;

    /** @param reachable whether a broker is a reachable member of the cluster */
    TransferCandidates(RaftStatus leader, IntPredicate reachable) {
        this.leader = leader;
        this.reachable = reachable;
    }

    /** Returns why this broker cannot take over, or empty if it can. */
    Optional<TransferFailure> rejectionReason(int broker) {
        RaftStatus.Peer peer = leader.peers().get(new NodeId(broker));
        if (leader.self().value() == broker) {
            return Optional.of(TransferFailure.ALREADY_LEADER);
        } else if (peer == null || !peer.voter()) {
            return Optional.of(TransferFailure.NOT_A_VOTER);
        } else if (!reachable.test(broker)) {
            return Optional.of(TransferFailure.UNREACHABLE);
        }
        return hasCaughtUp(peer) ? Optional.empty() : Optional.of(TransferFailure.BEHIND);
    }

    /**
     * Returns all eligible brokers, rotated by the given amount so that the leaderships of a stopping broker are spread
     * out.
     */
    List<Integer> eligible(int rotation) {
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
