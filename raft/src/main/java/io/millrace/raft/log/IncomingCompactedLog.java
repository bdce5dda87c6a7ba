package io.millrace.raft.log;

import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The receiver of a leader's compacted log on a follower (docs/dev/partitions.md#log-compaction). It appends chunks
 * to a temporary file, and installs that file once it is complete, verified and durable. Not thread-safe. All methods
 * block.
 */
public final class IncomingCompactedLog {
    /**
     * The state of a transfer.
     *
     * @param bytes the number of leading bytes received
     * @param endOffset the end offset of the file once it is installed
     */
    public record Received(long bytes, OptionalLong endOffset) {
        private static final Received NOTHING = new Received(0, OptionalLong.empty());
    }

    private static final Logger LOG = LoggerFactory.getLogger(IncomingCompactedLog.class);

    private CompactedLogId id = CompactedLogId.NONE;
    private CompactedLogStore.@Nullable PendingFile file;

    /**
     * Stores a chunk if it is the next one. Only the first chunk of another file discards the current one, so a delayed
     * message rarely undoes any progress. After an exception, the caller must call {@link #discard}.
     */
    public Received add(CompactedLogStore store, SnapshotChunk chunk) throws IOException {
        CompactedLogId sent = chunk.id().compactedLog();
        CompactedLogStore.PendingFile pending = file;
        if (pending == null || !sent.equals(id)) {
            if (chunk.offset() != 0) {
                return Received.NOTHING;
            }
            discard();
            pending = store.createPending();
            file = pending;
            id = sent;
        }
        Payload bytes = chunk.bytes();
        if (chunk.offset() == pending.sizeBytes() && bytes.sizeBytes() <= id.sizeBytes() - pending.sizeBytes()) {
            pending.append(ByteBuffer.wrap(bytes.array(), bytes.arrayOffset(), bytes.sizeBytes()));
        }
        if (pending.sizeBytes() < id.sizeBytes()) {
            return new Received(pending.sizeBytes(), OptionalLong.empty());
        }
        Received result = install(store, pending);
        discard();
        return result;
    }

    private Received install(CompactedLogStore store, CompactedLogStore.PendingFile pending) throws IOException {
        CompactedLogSummary summary;
        try {
            summary = pending.verify();
        } catch (LogCorruptedException | IllegalArgumentException | IndexOutOfBoundsException e) {
            LOG.warn("Received an invalid compacted log; restarting the transfer: {}", e.getMessage());
            return Received.NOTHING;
        }
        // The store refuses the file only if the local log already covers more offsets, which is just as good.
        var _ = store.install(pending);
        return new Received(id.sizeBytes(), OptionalLong.of(summary.endOffset()));
    }

    /** Deletes the temporary file, if there is one. */
    public void discard() throws IOException {
        CompactedLogStore.PendingFile pending = file;
        file = null;
        if (pending != null) {
            pending.close();
        }
    }
}
