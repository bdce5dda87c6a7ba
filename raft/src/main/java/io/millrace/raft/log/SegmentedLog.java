package io.millrace.raft.log;

import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.TermStart;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.io.Closeable;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk log of one replica. See the package documentation for the format and the crash guarantees.
 *
 * <p>This class owns the lock and tracks whether the log is closed or has failed. It delegates the work:
 * {@link SegmentAppender} appends and flushes, {@link LogTruncation} removes entries, {@link LogReader} reads them, and
 * {@link StartSnapshotStore} holds the snapshot at the start of the log.
 *
 * <p><b>Threading.</b> One writer modifies the log, with calls that block. Another thread may call {@link #appendShared},
 * which never waits for the writer. Any number of threads may read concurrently without waiting for either. A
 * read that races with a truncation returns correct entries or throws {@link EntriesUnavailableException}.
 *
 * <p><b>Failures.</b> After a modification throws an {@link IOException}, all later modifications throw
 * {@link LogFailedException} until the log is reopened. Arguments are validated before anything is written, so an
 * {@link IllegalArgumentException} leaves the log unchanged.
 */
public final class SegmentedLog implements Closeable {
    private static final SecureRandom SALTS = new SecureRandom();

    private final Storage storage;
    private final OffsetReader offsets;
    private final RedoLog.@Nullable Handle redo;
    private final SegmentAppender appender;
    private final LogTruncation truncation;
    private final LogReader reader;
    private final StartSnapshotStore snapshots;
    private final CompactedLogStore compacted;
    private final ReentrantLock lock = new ReentrantLock();

    private final RecentFsyncs recentFsyncs = new RecentFsyncs();
    private volatile boolean closed;
    private volatile @Nullable Throwable failure;

    private SegmentedLog(
            Storage storage,
            LogSettings settings,
            OffsetReader offsets,
            LongSupplier salts,
            RedoLog.@Nullable Handle redo,
            LogBound bound,
            LogIdentity identity)
            throws IOException {
        if (redo != null) {
            redo.barrier(); // Recovery may truncate the log.
        }
        // A new log replaces one that was deleted, quarantined or lost. The caller has recorded that in Raft's journal.
        // The log's end in the replica table is reset only after the barrier. Otherwise an append of the old log that
        // was still in the redo log's queue would advance it again.
        if (bound.hasEntries() && !exists(storage)) {
            bound.beforeTruncationTo(LogPosition.ZERO);
        }

        this.redo = redo;
        this.storage = storage;
        this.offsets = offsets;
        this.appender = new SegmentAppender(storage, settings, offsets, salts, redo, bound, identity);
        this.reader = new LogReader(storage, settings, offsets, appender::view);
        this.snapshots = new StartSnapshotStore(storage, appender::view);
        try {
            this.compacted = CompactedLogStore.recover(storage, appender.view(), bound);
            bound.onRecovered(storage, appender.view().last());
        } catch (IOException | RuntimeException e) {
            appender.writer().close();
            throw e;
        }
        this.truncation = new LogTruncation(storage, offsets, redo, bound, appender, reader, snapshots, compacted);
    }

    /**
     * Opens the log in a directory, creating it if necessary. All entries are durable when this method returns.
     *
     * @throws LogCorruptedException if durable data is corrupt
     */
    public static SegmentedLog open(Storage storage, LogSettings settings, OffsetReader offsets) throws IOException {
        return open(storage, settings, offsets, SALTS::nextLong);
    }

    /**
     * Opens a log of a running broker.
     *
     * @param redo lets the log share fsyncs with others, unless it is null
     * @param bound the log's row in the replica table. A shorter log still opens, but gets a {@code LossMark}.
     * @param identity is written into the active segment and all later ones. The caller must first have used {@link
     *     ClosedLog#checkIdentity}.
     * @param salts supplies a random number for each new segment
     */
    public static SegmentedLog openShared(
            Storage storage,
            LogSettings settings,
            OffsetReader offsets,
            LongSupplier salts,
            RedoLog.@Nullable Handle redo,
            LogBound bound,
            LogIdentity identity)
            throws IOException {
        return new SegmentedLog(storage, settings, offsets, salts, redo, bound, identity);
    }

    /** Opens the log with a given source of segment salts, which makes simulations deterministic. */
    static SegmentedLog open(Storage storage, LogSettings settings, OffsetReader offsets, LongSupplier salts)
            throws IOException {
        return new SegmentedLog(storage, settings, offsets, salts, null, LogBound.NONE, LogIdentity.NONE);
    }

    /** Returns whether the directory contains a log. A log whose deletion has started does not count. */
    public static boolean exists(Storage storage) throws IOException {
        List<String> files = storage.list();
        Optional<ResetIntent> reset = ResetIntent.readPending(storage, files);
        return reset.isPresent() ? !reset.get().isDeletion() : files.stream().anyMatch(SegmentHeader::isFileName);
    }

    /** Deletes the log, in any state, and its directory. The log must not be open. */
    public static void delete(Storage storage) throws IOException {
        ResetIntent.DELETION.persist(storage);
        CompactedLogStore.deleteFiles(storage); // must not outlive the intent, or a new log would adopt it
        ResetIntent.removeFiles(storage);
        ResetIntent.complete(storage);
        for (String other : storage.list()) {
            storage.delete(other); // other files in the directory are meaningless without the log
        }
        storage.deleteDirectory();
    }

    /**
     * Returns the position before the first entry. It is {@link LogPosition#ZERO} until a prefix truncation or reset.
     */
    public LogPosition start() {
        return appender.view().start();
    }

    /** Returns the index of the first entry, even if it has not been appended yet. */
    public long firstIndex() {
        return appender.view().firstIndex();
    }

    /**
     * Returns the position of the last appended entry, which may not be durable, or {@link #start()} if the log is
     * empty.
     */
    public LogPosition lastPosition() {
        return appender.view().last();
    }

    /** Returns the index up to which the entries are flushed, in their segments or in the redo log. */
    public long durableIndex() {
        return appender.durableIndex();
    }

    /** Returns the offset of the first record in the segments, even if it has not been appended yet. */
    public long logStartOffset() {
        return appender.view().logStartOffset();
    }

    /** Returns the compacted log, which holds the remaining records of a committed prefix. */
    public CompactedLogStore compacted() {
        return compacted;
    }

    /** Returns the first offset that the compacted log or, if there is none, the segments cover. */
    public long firstStoredOffset() {
        long segmentsStart =
                appender.view().logStartOffset(); // read first: a compacted log is installed before a truncation
        return compacted.summary().map(CompactedLogSummary::startOffset).orElse(segmentsStart);
    }

    /** Returns whether an entry of this log ends a transaction. */
    public boolean hasMarker(Entry entry) {
        return entry.type() == EntryType.DATA && offsets.hasMarker(entry.payload());
    }

    /** Returns the offset of the next record to be appended. */
    public long nextOffset() {
        return appender.view().nextOffset();
    }

    /** Returns the size on disk, with the compacted log, but excluding index files and preallocated space. */
    public long sizeBytes() {
        long sum = compacted.summary().map(CompactedLogSummary::sizeBytes).orElse(0L);
        for (Segment segment : appender.view().segments()) {
            sum += segment.end();
        }
        return sum;
    }

    /** Returns the segments in order, for retention decisions. The last one is the active segment. */
    public List<SegmentSummary> segments() {
        return appender.view().segments().stream().map(Segment::summary).toList();
    }

    /**
     * Returns where each term starts. The first entry of the log always counts as a start. Must be called on the writer
     * thread.
     */
    public List<TermStart> termStarts() {
        List<TermStart> all = new ArrayList<>();
        for (Segment segment : appender.view().segments()) {
            for (TermStart start : segment.termStarts()) {
                if (all.isEmpty() || all.get(all.size() - 1).term() != start.term()) {
                    all.add(start);
                }
            }
        }
        return List.copyOf(all);
    }

    /**
     * Appends entries. They are readable when this method returns, and durable after {@link #sync}.
     *
     * @throws IllegalArgumentException if their indexes, terms or offsets do not follow the last entry
     */
    public void append(List<Entry> entries) throws IOException {
        validateAndModify(() -> appender.nextOffsetsOf(entries), nextOffsets -> appender.append(entries, nextOffsets));
    }

    /**
     * An append that becomes durable in the redo log.
     *
     * @param durable completes when all entries up to {@code last} are durable. If it fails, they need {@link #flush}.
     * @param isWriteDue whether the writer should now call {@link #writeShared}
     */
    public record SharedAppend(LogPosition last, CompletableFuture<Void> durable, boolean isWriteDue) {}

    /**
     * Appends entries through the redo log, without blocking. They are readable at once, and reach their segment later.
     *
     * @return empty if the writer must append them: it is busy or has earlier entries, or the redo log does not take them
     */
    public Optional<SharedAppend> appendShared(List<Entry> entries) throws IOException {
        RedoLog.Handle shared = redo;
        long bytes = SegmentAppender.frameBytes(entries);
        if (shared == null || bytes == 0 || !shared.accepts(bytes) || !lock.tryLock()) {
            return Optional.empty();
        }
        try {
            if (!appender.canShare(entries.get(0).index(), bytes)) {
                return Optional.empty();
            }
            CompletableFuture<Void> durable = new CompletableFuture<>();
            validateAndModify(
                    () -> appender.nextOffsetsOf(entries),
                    nextOffsets -> appender.appendShared(shared, entries, nextOffsets, durable));
            boolean isWriteDue = appender.collect(bytes, shared.segmentWriteBytes());
            return Optional.of(new SharedAppend(appender.view().last(), durable, isWriteDue));
        } finally {
            lock.unlock();
        }
    }

    /** Writes the shared appends to their segment, which frees their memory. Further ones can arrive meanwhile. */
    public void writeShared() throws IOException {
        appender.writeShared();
    }

    /** Allows or forbids {@link #appendShared}. */
    public void setSharing(boolean allowed) throws IOException {
        modify(() -> appender.setSharing(allowed));
    }

    /**
     * Flushes all entries to disk. Call {@link #writeFlushMarker} afterwards unless more entries follow.
     *
     * @return the position of the last entry
     */
    public LogPosition flush() throws IOException {
        LogView current = appender.view();
        modify(appender::flush);
        return current.last();
    }

    /** Returns the times of the latest fsyncs, which the log's writer records. */
    public RecentFsyncs recentFsyncs() {
        return recentFsyncs;
    }

    /**
     * Writes a flush marker if the last entry has been flushed. Recovery can then distinguish corruption of that entry
     * from a torn write.
     */
    public void writeFlushMarker() throws IOException {
        modify(appender::writeFlushMarker);
    }

    /** Flushes all entries and writes a flush marker. Equivalent to {@link #flush} followed by {@link #writeFlushMarker}. */
    public LogPosition sync() throws IOException {
        LogPosition last = flush();
        writeFlushMarker();
        return last;
    }

    /**
     * Durably removes all entries from the given index on. Does nothing if there are none.
     *
     * @throws IllegalArgumentException if the index is before the first entry
     */
    public void truncateFrom(long index) throws IOException {
        if (index < appender.view().firstIndex()) {
            throw new IllegalArgumentException("cannot truncate from entry " + index + ": the log starts at "
                    + appender.view().firstIndex());
        }
        modify(() -> truncation.truncateFrom(index));
    }

    /**
     * Starts a new segment unless the active one is empty. Only sealed segments can be removed by prefix truncation.
     */
    public void roll() throws IOException {
        modify(() -> {
            if (!appender.writer().segment().isEmpty()) {
                appender.roll();
            }
        });
    }

    /**
     * Returns the position at which the log can start if the entries up to the given index are no longer needed. Only
     * whole segments are removed, and never the active one. Returns {@link #start()} if nothing can be removed.
     */
    public LogPosition prefixTruncationPoint(long index) {
        LogView current = appender.view();
        int kept = 0;
        while (kept + 1 < current.segments().size() && current.lastIndexOf(kept) <= index) {
            kept++;
        }
        return current.segments().get(kept).header().previous();
    }

    /**
     * Durably deletes the segments that a snapshot covers. After a crash, the log has either the old or the new start.
     * A compacted log that ends before the new start is deleted too.
     *
     * @param snapshot a snapshot at a position returned by {@link #prefixTruncationPoint}; ignored if a later snapshot has
     *     replaced that position
     */
    public void truncatePrefix(Snapshot snapshot) throws IOException {
        modify(() -> truncation.truncatePrefix(snapshot));
    }

    /** Changes the size at which a new segment is started. Only the writer may call this. */
    public void setSegmentBytes(long bytes) throws IOException {
        modify(() -> appender.setSegmentBytes(bytes));
    }

    /** Returns the snapshot that replaces the entries up to {@link #start()}, or empty if the log starts at zero. */
    public Optional<Snapshot> startSnapshot() throws IOException {
        LogPosition start = appender.view().start();
        if (start.index() == 0) {
            return Optional.empty();
        }
        checkOpen();
        return Optional.of(snapshots.load(start));
    }

    /**
     * Returns {@link #startSnapshot()} in the encoding of {@link SnapshotCodec}.
     *
     * @throws EntriesUnavailableException if the log does not currently start at this position
     */
    public Payload encodedSnapshot(LogPosition position) throws IOException {
        checkOpen();
        return snapshots.encoded(position);
    }

    /** Returns a part of {@link #encodedSnapshot} without verifying it. */
    Payload encodedSnapshotPart(LogPosition position, long offset, int sizeBytes) throws IOException {
        checkOpen();
        return snapshots.encodedPart(position, offset, sizeBytes);
    }

    /** Returns the size of the state in the snapshot that was last loaded or written, or 0. It does not block. */
    public int snapshotBytes() {
        return snapshots.stateBytes();
    }

    /**
     * Durably deletes all entries and restarts the log after the snapshot. A replica does this when it needs entries
     * that its peers no longer have. The operation is atomic with respect to crashes. A compacted log
     * that ends before the snapshot is deleted first, so install the leader's compacted log before this call.
     */
    public void reset(Snapshot snapshot) throws IOException {
        modify(() -> truncation.reset(snapshot));
    }

    /**
     * Returns the existing entries of a range, as many as fit into {@code maxBytes} of payload. The first entry is
     * returned regardless of its size.
     *
     * @throws EntriesUnavailableException if {@code from} is before the start of the log, or entries were truncated
     *     during the call
     * @throws LogCorruptedException if the data on disk is corrupt
     */
    public List<Entry> read(long from, long toInclusive, int maxBytes) throws IOException {
        checkOpen();
        return reader.read(from, toInclusive, maxBytes);
    }

    /**
     * Reads the entries with a range of offsets, up to the end of a segment. Throws as {@link #read} does.
     *
     * @param maxBytes as in {@link #read}, except that an entry that starts before the range does not count
     */
    public List<Entry> readRange(long offset, long endOffset, long toInclusive, int maxBytes) throws IOException {
        checkOpen();
        return reader.readRange(offset, endOffset, toInclusive, maxBytes);
    }

    /**
     * Returns the offset after the last record up to the given index, which must be at least {@code start().index()}.
     */
    public long nextOffsetAt(long index) throws IOException {
        checkOpen();
        return reader.nextOffsetAt(index);
    }

    /**
     * Returns the index of the entry that contains the given offset.
     *
     * @throws EntriesUnavailableException if the offset is before the start of the log
     * @throws IllegalArgumentException if the offset has not been appended yet
     */
    public long indexOfOffset(long offset) throws IOException {
        checkOpen();
        return reader.indexOfOffset(offset);
    }

    /**
     * Returns verified payloads for zero-copy sending, starting at the entry that contains the given offset.
     *
     * @param toIndex the last entry to include
     * @param maxBytes the maximum total payload size
     * @return empty if the first payload is too small to benefit, is larger than {@code maxBytes}, or is invalid
     */
    public Optional<FileSlice> slice(long offset, long toIndex, int maxBytes) throws IOException {
        checkOpen();
        return reader.slice(offset, toIndex, maxBytes);
    }

    /** Returns the index of the first entry that has a record with this timestamp or a later one. */
    public OptionalLong indexOfTimestamp(long timestampMillis) throws IOException {
        checkOpen();
        return reader.indexOfTimestamp(timestampMillis);
    }

    /** Returns whether {@link #closeReadFiles} has anything to close. Does not block. */
    public boolean hasReadFiles() {
        return reader.hasOpenFiles();
    }

    /** Closes the files that are open only for reading. Later reads reopen them. Thread-safe. */
    public void closeReadFiles() throws IOException {
        reader.closeFiles();
    }

    /**
     * Flushes all entries, releases preallocated space and closes the files. A failed log is closed without flushing.
     */
    @Override
    public void close() throws IOException {
        if (closed) {
            return;
        }
        try {
            if (failure == null) {
                modify(appender::prepareForClose);
            }
        } finally {
            closed = true;
            compacted.close();
            appender.writer().close();
            reader.close();
        }
    }

    /** Closes the files without flushing them, because the caller is about to delete them. */
    public void abandon() throws IOException {
        closed = true;
        compacted.close();
        appender.writer().close();
        reader.close();
    }

    /** Closes the log and durably deletes it together with its directory. */
    public void delete() throws IOException {
        abandon();
        delete(storage);
    }

    private interface Modification<T> {
        void run(T checked) throws IOException;
    }

    private interface PlainModification {
        void run() throws IOException;
    }

    private void modify(PlainModification change) throws IOException {
        validateAndModify(() -> Boolean.TRUE, checked -> change.run());
    }

    /**
     * Runs a validation and then a modification. An exception from the validation is harmless, but an exception from
     * the modification marks the log as failed.
     */
    private <T> void validateAndModify(Supplier<T> check, Modification<T> change) throws IOException {
        lock.lock();
        try {
            checkOpen();
            Throwable earlier = failure;
            if (earlier != null) {
                throw new LogFailedException(storage, earlier);
            }
            T checked = check.get();
            try {
                change.run(checked);
                appender.checkInvariants();
            } catch (IOException | RuntimeException | Error e) {
                failure = e;
                throw e;
            }
        } finally {
            lock.unlock();
        }
    }

    private void checkOpen() throws LogClosedException {
        if (closed) {
            throw new LogClosedException("The log in " + storage + " is closed");
        }
    }
}
