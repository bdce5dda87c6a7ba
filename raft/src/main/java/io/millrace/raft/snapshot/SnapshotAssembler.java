package io.millrace.raft.snapshot;

import io.millrace.raft.model.Payload;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reassembles a snapshot from its chunks, in order and in memory. It holds one snapshot at a time, and a chunk of a
 * different snapshot replaces it. Received chunks survive a leader change but not a crash.
 */
public final class SnapshotAssembler {
    private @Nullable SnapshotId id;
    private byte[] bytes = new byte[0];
    private int receivedBytes;

    /**
     * Adds a chunk if it is the next one. An oversized snapshot is ignored, and one that fails its checksum is
     * discarded and restarted.
     *
     * @param offset the position of the chunk in the encoded snapshot
     * @return the snapshot once it is complete
     */
    public Optional<Snapshot> add(SnapshotId snapshotId, long offset, Payload chunk) {
        if (snapshotId.sizeBytes() > Snapshot.BYTES_MAX) {
            return Optional.empty();
        }
        if (!snapshotId.equals(id)) {
            start(snapshotId);
        }
        if (offset != receivedBytes || chunk.sizeBytes() > snapshotId.sizeBytes() - receivedBytes) {
            return Optional.empty();
        }
        if (receivedBytes + chunk.sizeBytes()
                > bytes.length) { // grow with the received data, so that a declared size alone allocates nothing
            bytes = Arrays.copyOf(
                    bytes, (int) Math.min(snapshotId.sizeBytes(), 2L * (receivedBytes + chunk.sizeBytes())));
        }
        System.arraycopy(chunk.array(), chunk.arrayOffset(), bytes, receivedBytes, chunk.sizeBytes());
        receivedBytes += chunk.sizeBytes();
        return receivedBytes == snapshotId.sizeBytes() ? decode(snapshotId) : Optional.empty();
    }

    /** Returns the number of bytes received of the given snapshot. */
    public int receivedBytes(SnapshotId snapshotId) {
        return snapshotId.equals(id) ? receivedBytes : 0;
    }

    public void clear() {
        id = null;
        bytes = new byte[0];
        receivedBytes = 0;
    }

    private void start(SnapshotId snapshotId) {
        clear();
        id = snapshotId;
    }

    private Optional<Snapshot> decode(SnapshotId snapshotId) {
        Payload encoded = Payload.wrap(bytes, 0, receivedBytes);
        try {
            Snapshot snapshot = SnapshotCodec.decode(encoded);
            if (SnapshotCodec.idOf(encoded)
                    .withCompactedLog(snapshotId.compactedLog())
                    .equals(snapshotId)) {
                return Optional.of(snapshot);
            }
        } catch (IllegalArgumentException corrupt) {
            // corrupted in transit; restart the transfer
        }
        start(snapshotId);
        return Optional.empty();
    }
}
