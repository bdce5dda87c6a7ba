package io.millrace.raft.snapshot;

import io.millrace.raft.model.LogPosition;

/**
 * The identity of the transfer that a chunk belongs to. A transfer is the compacted log, if there is one, followed by
 * the encoded snapshot. Members that truncate their logs at the same position have byte-identical snapshots, so a new
 * leader can resume a transfer that has no compacted log.
 *
 * @param sizeBytes the size of the encoded snapshot
 * @param crc the checksum of the encoded snapshot
 */
public record SnapshotId(LogPosition position, int sizeBytes, int crc, CompactedLogId compactedLog) {
    public SnapshotId(LogPosition position, int sizeBytes, int crc) {
        this(position, sizeBytes, crc, CompactedLogId.NONE);
    }

    public SnapshotId withCompactedLog(CompactedLogId file) {
        return new SnapshotId(position, sizeBytes, crc, file);
    }

    /** Returns the size of the whole transfer. */
    public long transferBytes() {
        return compactedLog.sizeBytes() + sizeBytes;
    }
}
