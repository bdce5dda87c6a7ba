package io.millrace.raft.log;

import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.SnapshotChunk;
import io.millrace.raft.snapshot.SnapshotCodec;
import io.millrace.raft.snapshot.SnapshotId;
import java.io.IOException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The source of the snapshot chunks that a leader sends (docs/dev/partitions.md#log-compaction). If the log has a
 * compacted log, that file is verified and then kept open, so a transfer continues while the cleaner replaces the file.
 * All followers share it. Thread-safe. Only {@link #isOpen} does not block.
 */
public final class OutgoingSnapshot {
    private record Pinned(SnapshotId id, CompactedLog file, Payload snapshot) {}

    private final SegmentedLog log;
    private final LongSupplier tags;
    private volatile @Nullable Pinned pinned;

    /** Whether the end of the file was sent since the file was last verified. */
    private boolean sentEnd;

    /** The snapshot that was last verified for a transfer without a compacted log. */
    private @Nullable SnapshotId verified;

    /** @param tags the source of {@link CompactedLogId#tag} */
    public OutgoingSnapshot(SegmentedLog log, LongSupplier tags) {
        this.log = log;
        this.tags = tags;
    }

    /**
     * Reads the chunk at an offset of the transfer.
     *
     * @param position the start of the log
     * @throws EntriesUnavailableException if the log does not start at this position
     * @throws LogCorruptedException if the snapshot or the compacted log is corrupt
     */
    public synchronized SnapshotChunk read(LogPosition position, long offset, int maxBytes) throws IOException {
        Pinned source = pinned;
        if (source == null || !source.id().position().equals(position)) {
            if (log.compacted().summary().isEmpty()) {
                SnapshotChunk chunk = readSnapshotOnly(position, offset, maxBytes);
                close();
                return chunk;
            }
            Payload snapshot = log.encodedSnapshot(position);
            close();
            CompactedLog file = log.compacted().open();
            if (file == null) {
                return SnapshotChunk.ofSnapshot(snapshot, CompactedLogId.NONE, offset, maxBytes);
            }
            CompactedLogId id =
                    new CompactedLogId(tags.getAsLong(), file.summary().sizeBytes());
            source = new Pinned(SnapshotCodec.idOf(snapshot).withCompactedLog(id), file, snapshot);
            pinned = source;
            verify(file);
        } else if (offset == 0 && sentEnd) {
            verify(source.file()); // The follower may have rejected the file because it has become corrupt here.
        }
        CompactedLogId id = source.id().compactedLog();
        if (offset >= id.sizeBytes()) {
            return SnapshotChunk.ofSnapshot(source.snapshot(), id, offset, maxBytes);
        }
        sentEnd |= offset + maxBytes >= id.sizeBytes();
        return new SnapshotChunk(source.id(), offset, source.file().readRaw(offset, maxBytes));
    }

    /**
     * Reads the whole file only to verify it, and otherwise just the chunk. A follower detects later damage by the
     * checksum and starts again, which causes another verification.
     */
    private SnapshotChunk readSnapshotOnly(LogPosition position, long offset, int maxBytes) throws IOException {
        SnapshotId id = verified;
        SnapshotChunk chunk;
        if (id == null || !id.position().equals(position) || (offset == 0 && sentEnd)) {
            chunk = SnapshotChunk.ofSnapshot(log.encodedSnapshot(position), CompactedLogId.NONE, offset, maxBytes);
            verified = chunk.id();
            sentEnd = false;
        } else {
            int at = (int) Math.min(offset, id.sizeBytes());
            chunk = new SnapshotChunk(
                    id, at, log.encodedSnapshotPart(position, at, Math.min(maxBytes, id.sizeBytes() - at)));
        }
        sentEnd |= chunk.offset() + maxBytes >= chunk.id().sizeBytes();
        return chunk;
    }

    private void verify(CompactedLog file) throws IOException {
        try {
            for (long position = 0; position < file.summary().sizeBytes(); ) {
                position = file.verify(position, Integer.MAX_VALUE);
            }
            sentEnd = false;
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Returns whether a compacted log is open. It uses disk space until {@link #close}, even if it was replaced. */
    public boolean isOpen() {
        return pinned != null;
    }

    /** Closes the compacted log. A later read starts a new transfer. */
    public synchronized void close() throws IOException {
        Pinned source = pinned;
        pinned = null;
        if (source != null) {
            source.file().close();
        }
    }
}
