package io.millrace.raft.snapshot;

import io.millrace.raft.model.Payload;

/**
 * A part of a snapshot transfer. It lies entirely in the compacted log or entirely in the encoded snapshot.
 *
 * @param offset the position of the bytes in the transfer
 */
public record SnapshotChunk(SnapshotId id, long offset, Payload bytes) {
    /** Returns the chunk at an offset after the compacted log. It is empty at the end of the transfer. */
    public static SnapshotChunk ofSnapshot(Payload encoded, CompactedLogId file, long offset, int maxBytes) {
        int at = (int) Math.min(offset - file.sizeBytes(), encoded.sizeBytes());
        return new SnapshotChunk(
                SnapshotCodec.idOf(encoded).withCompactedLog(file),
                file.sizeBytes() + at,
                encoded.slice(at, Math.min(maxBytes, encoded.sizeBytes() - at)));
    }
}
