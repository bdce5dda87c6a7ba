package io.millrace.partition.replica.api;

import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.passivation.IdleState;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * All that a broker keeps of a passive replica. It is stored in the log's row of the replica table. The times are in
 * the cluster's epoch milliseconds, and are {@link #NEVER} if nothing will become due.
 *
 * @param endOffset the high watermark, which is also the last stable offset and the end of the log
 * @param cleanupSettings a fingerprint of the settings from which the times were computed
 * @param retentionMillis when retention deletes records, which only a leader decides
 * @param cleanupMillis when this replica must roll, delete or compact segments
 * @param lowDiskMillis the earlier of those two times under the rules for a nearly full disk
 */
public record ReplicaSummary(
        IdleState raft,
        long startOffset,
        long endOffset,
        long sizeBytes,
        long cleanupSettings,
        long retentionMillis,
        long cleanupMillis,
        long lowDiskMillis) {
    public static final long NEVER = Long.MAX_VALUE;

    private static final byte VERSION = 1;

    /** Returns the summary of a replica that has never run. The first broker is the preferred leader. */
    public static ReplicaSummary ofNewGroup(List<Integer> brokers) {
        return new ReplicaSummary(
                new IdleState(LogPosition.ZERO, brokers.get(0), brokers), 0, 0, 0, 0, NEVER, NEVER, NEVER);
    }

    public long term() {
        return raft.last().term();
    }

    public boolean hasFiles() {
        return raft.last().index() > 0;
    }

    /** Returns whether the replica must run in order to delete or compact records. */
    public boolean isCleanupDue(long nowMillis, boolean isLeader, DiskSpace space) {
        return space == DiskSpace.NORMAL
                ? cleanupMillis <= nowMillis || (isLeader && retentionMillis <= nowMillis)
                : lowDiskMillis <= nowMillis
                        || ((isLeader || !space.followersAcceptRecords()) && retentionMillis <= nowMillis);
    }

    public byte[] toBytes() {
        ByteBuffer bytes =
                ByteBuffer.allocate(1 + 9 * Long.BYTES + (2 + raft.voters().size()) * Integer.BYTES);
        bytes.put(VERSION).putInt(raft.voters().size());
        raft.voters().forEach(bytes::putInt);
        bytes.putLong(raft.last().index()).putLong(term()).putInt(raft.leader());
        bytes.putLong(startOffset).putLong(endOffset).putLong(sizeBytes).putLong(cleanupSettings);
        return bytes.putLong(retentionMillis)
                .putLong(cleanupMillis)
                .putLong(lowDiskMillis)
                .array();
    }

    /** Returns empty for the format of another release. The replica then opens its log. */
    public static Optional<ReplicaSummary> fromBytes(byte[] stored) {
        ByteBuffer bytes = ByteBuffer.wrap(stored);
        if (bytes.get() != VERSION) {
            return Optional.empty();
        }
        List<Integer> voters = new ArrayList<>();
        for (int left = bytes.getInt(); left > 0; left--) {
            voters.add(bytes.getInt());
        }
        return Optional.of(new ReplicaSummary(
                new IdleState(new LogPosition(bytes.getLong(), bytes.getLong()), bytes.getInt(), voters),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong()));
    }
}
