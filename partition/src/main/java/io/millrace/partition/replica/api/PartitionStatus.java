package io.millrace.partition.replica.api;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.log.LogOffsets;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.model.NodeId;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The current status of a replica, in plain values that any serializer can handle.
 *
 * @param state {@code RECOVERING} while the log is being opened or its end offset looked up, {@code REBUILDING} while
 *     the replica cannot vote after data loss, {@code RUNNING}, {@code PASSIVE} or {@code FAILED}
 * @param problem the cause of the failure; null unless the replica has failed
 * @param corruption a description of log corruption that the replica keeps running with; null if none is known
 * @param role {@code FOLLOWER}, {@code PRE_CANDIDATE}, {@code CANDIDATE} or {@code LEADER}
 * @param leader the known leader of {@code term}; null if there is none
 * @param logStartOffset the first offset that can be read
 * @param highWatermark the offset after the last record that this replica knows to be committed
 * @param logEndOffset the offset after the last record in the log, committed or not
 * @param lastStableOffset the first offset of the oldest open transaction, or the high watermark if there is none
 * @param openTransactions the number of transactions that have records below the high watermark and no marker there
 * @param proposed proposal counters since the replica started
 * @param peers the other members; only filled in on a leader
 * @param remote null unless the topic is tiered
 */
public record PartitionStatus(
        String topic,
        long topicId,
        int partition,
        int brokerId,
        String state,
        @Nullable String problem,
        @Nullable String corruption,
        String role,
        long term,
        @Nullable Integer leader,
        long commitIndex,
        long durableIndex,
        long lastIndex,
        long logStartOffset,
        long highWatermark,
        long logEndOffset,
        long sizeBytes,
        long lastStableOffset,
        int openTransactions,
        ProposalCounters proposed,
        List<Peer> peers,
        @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable RemoteStatus remote) {
    public PartitionStatus {
        peers = List.copyOf(peers);
    }

    public static PartitionStatus notRunning(ReplicaId id, String state, @Nullable String problem, long term) {
        return new PartitionStatus(
                id.topic(),
                id.topicId(),
                id.partition(),
                id.brokerId(),
                state,
                problem,
                null,
                "FOLLOWER",
                term,
                null,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                ProposalCounters.NONE,
                List.of(),
                null);
    }

    /** @param inSync the brokers with equal logs if this replica is advertised as the leader, and otherwise empty */
    public static PartitionStatus passive(
            ReplicaId id, ReplicaSummary summary, @Nullable Integer leader, List<Integer> inSync) {
        long index = summary.raft().last().index();
        long end = summary.endOffset();
        List<Peer> peers = summary.raft().voters().stream()
                .filter(broker -> broker != id.brokerId() && !inSync.isEmpty())
                .map(broker -> inSync.contains(broker)
                        ? new Peer(broker, true, index, 0, false, 0L, 0)
                        : new Peer(broker, true, 0, index, true, null, 0))
                .toList();
        return new PartitionStatus(
                id.topic(),
                id.topicId(),
                id.partition(),
                id.brokerId(),
                "PASSIVE",
                null,
                null,
                inSync.isEmpty() ? "FOLLOWER" : "LEADER",
                summary.term(),
                leader,
                index,
                index,
                index,
                summary.startOffset(),
                end,
                end,
                summary.sizeBytes(),
                summary.lastStableOffset(),
                summary.openTransactions(),
                ProposalCounters.NONE,
                peers,
                null);
    }

    /** Returns the status of a member whose log does not hold records, such as a metadata replica. */
    public static PartitionStatus withoutRecords(
            ReplicaId id, RaftStatus raft, ReplicaLog log, @Nullable String corruption) {
        return running(
                id,
                raft,
                new LogOffsets(0, 0, 0),
                log,
                log.startOffset(),
                0,
                0,
                corruption,
                ProposalCounters.NONE,
                null);
    }

    public static PartitionStatus running(
            ReplicaId id,
            RaftStatus raft,
            LogOffsets offsets,
            ReplicaLog log,
            long logStartOffset,
            long lastStableOffset,
            int openTransactions,
            @Nullable String corruption,
            ProposalCounters proposed,
            @Nullable RemoteStatus remote) {
        List<Peer> peers = raft.peers().entrySet().stream()
                .map(peer -> new Peer(
                        peer.getKey().value(),
                        peer.getValue().voter(),
                        peer.getValue().matchIndex(),
                        raft.lastPosition().index() - peer.getValue().matchIndex(),
                        peer.getValue().probing(),
                        valueOrNull(peer.getValue().sinceLastResponseMillis()),
                        peer.getValue().responseWaitMillis()))
                .toList();
        return new PartitionStatus(
                id.topic(),
                id.topicId(),
                id.partition(),
                id.brokerId(),
                raft.hardState().recovering() ? "REBUILDING" : "RUNNING",
                null,
                corruption,
                raft.role().name(),
                raft.hardState().term(),
                raft.leader().map(NodeId::value).orElse(null),
                raft.commitIndex(),
                raft.durableIndex(),
                raft.lastPosition().index(),
                logStartOffset,
                offsets.highWatermark(),
                offsets.logEndOffset(),
                log.sizeBytes(),
                lastStableOffset,
                openTransactions,
                proposed,
                peers,
                remote);
    }

    /**
     * The leader's view of another member.
     *
     * @param lagEntries the number of the leader's entries that the member is not known to have on disk
     * @param sinceLastResponseMillis the time since the last message from the member; null if this leader has never received one
     * @param responseWaitMillis how long the leader has been waiting for the member: since its last message, the election,
     *     or the end of quiescence, during which no messages are expected
     */
    public record Peer(
            int brokerId,
            boolean voter,
            long matchIndex,
            long lagEntries,
            boolean probing,
            @Nullable Long sinceLastResponseMillis,
            long responseWaitMillis) {}

    private static @Nullable Long valueOrNull(OptionalLong value) {
        return value.isPresent() ? value.getAsLong() : null;
    }
}
