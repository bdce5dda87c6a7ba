package io.millrace.partition.raft;

import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reassembles a snapshot from its chunks, in order and in memory. It holds one snapshot at a time, and a chunk of a
 * different snapshot replaces it. Received chunks survive a leader change but not a crash.
 */
final class SnapshotAssembly {
    private @Nullable SnapshotId id;
    private byte[] bytes = new byte[0];
    private int have;

    /**
     * Adds a chunk if it is the next one. An oversized snapshot is ignored, and one that fails its checksum is
     * discarded and restarted.
     *
     * @return the snapshot once it is complete
     */
    Optional<Snapshot> add(SnapshotId of, int offset, Payload piece) {
        if (of.sizeBytes() > Snapshot.BYTES_MAX) {
            return Optional.empty();
        }
        if (!of.equals(id)) {
            begin(of);
        }
        if (offset != have || piece.sizeBytes() > of.sizeBytes() - have) {
            return Optional.empty();
        }
        if (have + piece.sizeBytes()
                > bytes.length) { // grow with the received data, so that a declared size alone allocates nothing
            bytes = Arrays.copyOf(bytes, Math.min(of.sizeBytes(), 2 * (have + piece.sizeBytes())));
        }
        System.arraycopy(piece.array(), piece.arrayOffset(), bytes, have, piece.sizeBytes());
        have += piece.sizeBytes();
        return have == of.sizeBytes() ? whole(of) : Optional.empty();
    }

    /** Returns the number of bytes received of the given snapshot. */
    int have(SnapshotId of) {
        return of.equals(id) ? have : 0;
    }

    void clear() {
        id = null;
        bytes = new byte[0];
        have = 0;
    }

    private void begin(SnapshotId of) {
        clear();
        id = of;
    }

    private Optional<Snapshot> whole(SnapshotId of) {
        Payload encoded = Payload.wrap(bytes, 0, have);
        try {
            Snapshot snapshot = SnapshotCodec.decode(encoded);
            if (SnapshotCodec.idOf(encoded).equals(of)) {
                return Optional.of(snapshot);
            }
        } catch (IllegalArgumentException damagedOnItsWay) {
            // corrupted in transit; restart the transfer
        }
        begin(of);
        return Optional.empty();
    }
}
