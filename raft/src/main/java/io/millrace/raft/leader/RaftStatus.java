package io.millrace.raft.leader;

import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Role;
import java.util.Collections;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * A snapshot of a member's status, for operators and the controller.
 *
 * @param logStart the position before the first retained entry
 * @param peers the progress of the other members on a leader, and otherwise empty
 */
public record RaftStatus(
        NodeId self,
        Role role,
        HardState hardState,
        Optional<NodeId> leader,
        Membership membership,
        LogPosition logStart,
        LogPosition lastPosition,
        long commitIndex,
        long durableIndex,
        NavigableMap<NodeId, Peer> peers) {
    public RaftStatus {
        peers = Collections.unmodifiableNavigableMap(new TreeMap<>(peers));
    }

    /**
     * A leader's view of another member.
     *
     * @param probing whether the leader is still searching for the position where the logs match
     * @param sinceLastResponseMillis the time since the last response, or empty if this leader has received none
     * @param responseWaitMillis the time since the last response, the leader's election or the end of quiescence, whichever
     *     is latest
     */
    public record Peer(
            boolean voter,
            long matchIndex,
            long nextIndex,
            boolean probing,
            long inflightBytes,
            OptionalLong sinceLastResponseMillis,
            long responseWaitMillis) {
        static Peer of(Progress progress, boolean voter, long nowMillis) {
            return new Peer(
                    voter,
                    progress.matchIndex(),
                    progress.nextIndex(),
                    progress.isProbing(),
                    progress.inflightBytes(),
                    progress.sinceLastResponseMillis(nowMillis),
                    nowMillis - progress.lastActiveMillis());
        }
    }
}
