package io.millrace.raft.snapshot;

/**
 * The identity of the compacted log that accompanies a snapshot in a transfer
 * (docs/dev/partitions.md#log-compaction). Each replica has a different file, so only chunks with equal ids may be
 * combined.
 *
 * @param tag a random number that the leader chooses when it opens the file for sending
 */
public record CompactedLogId(long tag, long sizeBytes) {
    /** The id in a transfer that has no compacted log. */
    public static final CompactedLogId NONE = new CompactedLogId(0, 0);
}
