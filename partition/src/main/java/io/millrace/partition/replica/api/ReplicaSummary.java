package io.millrace.partition.replica.api;

import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.IdleState;
import io.millrace.raft.model.LogPosition;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * All that a broker keeps of a passive replica. It is stored in the log's row of the replica table. The times are in
 * the cluster's epoch milliseconds, and are {@link #NEVER} if nothing will become due.
 *
 * @param endOffset the high watermark, which is also the end of the log
 * @param cleanupSettings a fingerprint of the settings from which the times were computed
 * @param retentionMillis when retention deletes records, which only a leader decides
 * @param cleanupMillis when this replica must roll, delete or compact segments
 * @param lowDiskMillis the earlier of those two times under the rules for a nearly full disk
 */
public record ReplicaSummary(
        IdleState raft,
        long startOffset,
        long endOffset,
        long lastStableOffset,
        int openTransactions,
        long sizeBytes,
        long cleanupSettings,
        long retentionMillis,
        long cleanupMillis,
        long lowDiskMillis) {
    public static final long NEVER = Long.MAX_VALUE;

    /** The time of work that is due as soon as the cluster's time is known. */
    public static final long OVERDUE = 1;

    /** The format for a replica without open transactions. */
    private static final byte BASIC_VERSION = 1;

    private static final byte TRANSACTIONS_VERSION = 2;

    /** Returns the summary of a replica that has never run. The first broker is the preferred leader. */
    public static ReplicaSummary ofNewGroup(List<Integer> brokers) {
        return new ReplicaSummary(
                new IdleState(LogPosition.ZERO, brokers.get(0), brokers), 0, 0, 0, 0, 0, 0, NEVER, NEVER, NEVER);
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
                ByteBuffer.allocate(1 + 10 * Long.BYTES + (3 + raft.voters().size()) * Integer.BYTES);
        bytes.put(openTransactions > 0 ? TRANSACTIONS_VERSION : BASIC_VERSION)
                .putInt(raft.voters().size());
        raft.voters().forEach(bytes::putInt);
        bytes.putLong(raft.last().index()).putLong(term()).putInt(raft.leader());
        bytes.putLong(startOffset).putLong(endOffset);
        if (openTransactions > 0) {
            bytes.putLong(lastStableOffset).putInt(openTransactions);
        }
        bytes.putLong(sizeBytes).putLong(cleanupSettings);
        bytes.putLong(retentionMillis).putLong(cleanupMillis).putLong(lowDiskMillis);
        return Arrays.copyOf(bytes.array(), bytes.position());
    }

    /** Returns empty for the format of another release. The replica then opens its log. */
    public static Optional<ReplicaSummary> fromBytes(byte[] stored) {
        ByteBuffer bytes = ByteBuffer.wrap(stored);
        byte version = bytes.get();
        if (version != BASIC_VERSION && version != TRANSACTIONS_VERSION) {
            return Optional.empty();
        }
        List<Integer> voters = new ArrayList<>();
        for (int left = bytes.getInt(); left > 0; left--) {
            voters.add(bytes.getInt());
        }
        IdleState raft = new IdleState(new LogPosition(bytes.getLong(), bytes.getLong()), bytes.getInt(), voters);
        long startOffset = bytes.getLong();
        long endOffset = bytes.getLong();
        boolean hasTransactions = version == TRANSACTIONS_VERSION;
        return Optional.of(new ReplicaSummary(
                raft,
                startOffset,
                endOffset,
                hasTransactions ? bytes.getLong() : endOffset,
                hasTransactions ? bytes.getInt() : 0,
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong()));
    }
}
