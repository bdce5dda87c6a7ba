package io.millrace.raft.log.cache;

import io.millrace.raft.log.CompactedLogSummary;
import io.millrace.raft.log.FileSlice;
import io.millrace.raft.log.RecentFsyncs;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.snapshot.Snapshot;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * A thread-safe, non-blocking read view of a replica's log. Callers must request only entries that are known to have
 * been appended. A stage fails with {@link java.io.IOException} on a disk error or corruption.
 */
public interface ReplicaLog {

    /**
     * Reads entries in order from {@code fromIndex} up to {@code toIndex}, limited to {@code maxBytes} but at least one
     * entry. The stage is already complete if the entries are cached.
     */
    CompletionStage<List<Entry>> read(long fromIndex, long toIndex, int maxBytes);

    /**
     * Reads entries in order from the one that contains this offset up to {@code toIndex}, limited to {@code maxBytes}
     * but at least one entry. The stage is already complete if the entries are cached.
     */
    CompletionStage<List<Entry>> readFromOffset(long offset, long toIndex, int maxBytes);

    /** Like {@link #readFromOffset}, but only for the entry with the offset. It prepares no cache for further reads. */
    default CompletionStage<List<Entry>> peek(long offset, long toIndex) {
        return readFromOffset(offset, toIndex, 1);
    }

    /** Like {@link #readFromOffset}, but returns no entries unless the first one is cached. */
    default List<Entry> readCached(long offset, long toIndex, int maxBytes) {
        return List.of();
    }

    /** Like {@link #readFromOffset}, without read-ahead, for a caller that needs no records from an offset on. */
    default CompletionStage<List<Entry>> readRange(long offset, long endOffset, long toIndex, int maxBytes) {
        return readFromOffset(offset, toIndex, maxBytes);
    }

    /**
     * Returns the file regions that hold the entries from this offset on, for a zero-copy send, if they are large
     * enough to be worth it.
     *
     * @param maxBytes a strict limit, which also applies to the first entry
     * @return empty if the caller should read the entries instead, for example because they are cached or fail
     *     validation
     */
    default CompletionStage<Optional<FileSlice>> sliceFromOffset(long offset, long toIndex, int maxBytes) {
        return CompletableFuture.completedFuture(Optional.empty());
    }

    /**
     * Finds the first record with this timestamp or a later one in the entries up to {@code toIndex}. The segment
     * indexes limit the work to reading a few kilobytes and decoding one batch.
     */
    CompletionStage<Optional<OffsetAndTimestamp>> findTimestamp(long timestampMillis, long toIndex, Executor executor);

    /**
     * Returns the summary of the compacted log (docs/dev/partitions.md#log-compaction), or empty if there is none.
     */
    default Optional<CompactedLogSummary> compacted() {
        return Optional.empty();
    }

    /** Returns the offset below which records must be read from the compacted log, or 0 if there is none. */
    default long compactedEndOffset() {
        return compacted().map(CompactedLogSummary::endOffset).orElse(0L);
    }

    /** Reads batches as {@code CompactedLog.read} does. The result is empty if there is no compacted log. */
    default CompletionStage<Payload> readCompacted(long offset, long limitOffset, int maxBytes) {
        return CompletableFuture.completedFuture(Payload.EMPTY);
    }

    /** Finds the first record of the compacted log in a range of offsets with this timestamp or a later one. */
    default CompletionStage<Optional<OffsetAndTimestamp>> findCompactedTimestamp(
            long timestampMillis, long fromOffset, long limitOffset, Executor executor) {
        return CompletableFuture.completedFuture(Optional.empty());
    }

    /**
     * The files of a log, for the cleaner. They may lag behind the log, and then still hold overwritten entries.
     *
     * @param stableIndex the index up to which the files hold committed entries
     */
    record StableFiles(SegmentedLog log, long stableIndex) {}

    /** Returns the files, or empty while they are being replaced by a snapshot. */
    default Optional<StableFiles> stableFiles(long commitIndex) {
        return Optional.empty();
    }

    /** Returns the snapshot that precedes the first entry, or empty if the log was never truncated. */
    CompletionStage<Optional<Snapshot>> startSnapshot();

    /** Returns the offset after the last record at or before this index. */
    CompletionStage<Long> nextOffsetAt(long index);

    /**
     * Returns whether so much data is waiting to be flushed that appends should pause. {@link RaftEvent.CaughtUp}
     * signals when to resume. Without this, a leader with a slow or stuck disk would keep committing through its
     * followers until it ran out of memory.
     */
    boolean isBehind();

    /** Returns the times of the log's latest fsyncs. */
    RecentFsyncs recentFsyncs();

    /** Returns the index of the first entry, or of the next one if the log is empty. */
    long firstIndex();

    /** Returns the offset of the first record in the entries. The compacted log may have earlier ones. */
    long startOffset();

    /** Returns the first offset of the entries, or of the compacted log if they continue it. */
    default long firstStoredOffset() {
        long entriesStart = startOffset(); // read first: a compacted log is installed before a truncation
        return compacted()
                .filter(file -> file.endOffset() >= entriesStart)
                .map(CompactedLogSummary::startOffset)
                .orElse(entriesStart);
    }

    /** Returns the size on disk. */
    long sizeBytes();

    /** Returns the size of the state in {@link #startSnapshot}, or 0. {@link #sizeBytes} does not include it. */
    int snapshotBytes();

    /** Returns the segments in order. The last one is the active segment. */
    List<SegmentSummary> segments();
}
