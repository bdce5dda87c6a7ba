package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Role;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The leader in these tests is broker 1, with last index 100 and commit index 90. */
class TransferCandidatesTest {
    private static RaftStatus.Peer peer(boolean voter, long matchIndex, long nextIndex, boolean probing) {
        return new RaftStatus.Peer(voter, matchIndex, nextIndex, probing, 0, OptionalLong.of(60_000), 60_000);
    }

    private static TransferCandidates candidates(Set<Integer> reachable, Map<Integer, RaftStatus.Peer> peers) {
        TreeMap<NodeId, RaftStatus.Peer> byNode = new TreeMap<>();
        peers.forEach((broker, peer) -> byNode.put(new NodeId(broker), peer));
        Membership membership = Membership.ofVoters(
                Set.of(1, 2, 3).stream().map(NodeId::new).collect(Collectors.toCollection(TreeSet::new)));
        RaftStatus status = new RaftStatus(
                new NodeId(1),
                Role.LEADER,
                HardState.INITIAL,
                Optional.of(new NodeId(1)),
                membership,
                LogPosition.ZERO,
                new LogPosition(100, 1),
                90,
                100,
                byNode);
        return new TransferCandidates(status, reachable::contains);
    }

    @Test
    void caughtUpVoterIsEligibleEvenAfterLongQuiescence() {
        TransferCandidates candidates =
                candidates(Set.of(2, 3), Map.of(2, peer(true, 90, 95, false), 3, peer(true, 40, 101, false)));
        assertThat(candidates.rejectionReason(2)).isEmpty();
        assertThat(candidates.rejectionReason(3))
                .as("the missing entries are in flight")
                .isEmpty();
    }

    @Test
    void ineligibleBrokersAreRejectedWithTheirReason() {
        TransferCandidates candidates = candidates(
                Set.of(1, 2, 4, 5),
                Map.of(
                        2, peer(true, 89, 95, false),
                        3, peer(true, 100, 101, false),
                        4, peer(false, 100, 101, false),
                        5, peer(true, 100, 101, true)));
        assertThat(candidates.rejectionReason(1)).contains(TransferFailure.ALREADY_LEADER);
        assertThat(candidates.rejectionReason(2)).contains(TransferFailure.BEHIND);
        assertThat(candidates.rejectionReason(3)).contains(TransferFailure.UNREACHABLE);
        assertThat(candidates.rejectionReason(4)).contains(TransferFailure.NOT_A_VOTER);
        assertThat(candidates.rejectionReason(5)).contains(TransferFailure.BEHIND);
        assertThat(candidates.rejectionReason(6)).contains(TransferFailure.NOT_A_VOTER);
        assertThat(candidates.eligible(0)).isEmpty();
    }

    @Test
    void candidateOrderRotatesByPartition() {
        TransferCandidates candidates =
                candidates(Set.of(2, 3), Map.of(2, peer(true, 100, 101, false), 3, peer(true, 100, 101, false)));
        assertThat(candidates.eligible(0)).containsExactly(2, 3);
        assertThat(candidates.eligible(1)).containsExactly(3, 2);
        assertThat(candidates.eligible(2)).containsExactly(2, 3);
    }
}
