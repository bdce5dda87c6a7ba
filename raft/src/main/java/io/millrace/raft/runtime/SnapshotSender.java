package io.millrace.raft.runtime;

import io.millrace.raft.log.CompactedLogSummary;
import io.millrace.raft.log.OutgoingSnapshot;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.message.Output;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The leader's side of snapshot transfers. It reads chunks without blocking the caller, and decides how long the
 * compacted log and the entries after it are kept for followers (docs/dev/partitions.md#log-compaction).
 */
public final class SnapshotSender {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotSender.class);

    /** The size of the entries that may be kept for a follower, in addition to twice the compacted log. */
    private static final long RETAINED_BYTES_BASE = 256 << 20;

    private final SegmentedLog log;
    private final Executor blocking;
    private final OutgoingSnapshot outgoing;

    /** @param tags the source of random ids for the compacted logs that are sent */
    public SnapshotSender(SegmentedLog log, Executor blocking, LongSupplier tags) {
        this.log = log;
        this.blocking = blocking;
        this.outgoing = new OutgoingSnapshot(log, tags);
    }

    /** Reads a chunk. The stage fails as {@link OutgoingSnapshot#read} does. */
    public CompletionStage<SnapshotChunk> read(Output.SendSnapshot request, int maxBytes) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return outgoing.read(request.position(), request.offset(), maxBytes);
                    } catch (IOException e) {
                        throw new CompletionException(e);
                    }
                },
                blocking);
    }

    /**
     * Returns how far the prefix should be truncated now. Without a compacted log a snapshot is small or rarely
     * replaced, so nothing is kept for followers.
     *
     * @param index the requested index
     * @param replicatedIndex see {@link io.millrace.raft.core.RaftCore#replicatedIndex}
     */
    public long truncationLimit(long index, long replicatedIndex) {
        Optional<CompactedLogSummary> compacted = log.compacted().summary();
        if (compacted.isEmpty() || replicatedIndex >= index) {
            return index;
        }
        long retainedBytes = log.segments().stream()
                .filter(segment -> segment.lastIndex() > replicatedIndex && segment.lastIndex() <= index)
                .mapToLong(SegmentSummary::sizeBytes)
                .sum();
        return retainedBytes <= RETAINED_BYTES_BASE + 2 * compacted.get().sizeBytes() ? replicatedIndex : index;
    }

    /** Closes the compacted log if no responsive follower needs the snapshot, and returns whether it stays open. */
    public boolean closeIfUnused(long replicatedIndex) {
        if (replicatedIndex < log.start().index()) {
            return outgoing.isOpen();
        }
        close();
        return false;
    }

    /** Closes the compacted log in the background. */
    public void close() {
        if (outgoing.isOpen()) {
            blocking.execute(() -> {
                try {
                    outgoing.close();
                } catch (IOException e) {
                    LOG.warn("Cannot close the compacted log that was being sent", e);
                }
            });
        }
    }
}
