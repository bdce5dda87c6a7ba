package io.millrace.raft.log;

import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.segment.EntryFrame;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.segment.SegmentScan;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.log.segment.SegmentWriter;
import io.millrace.raft.log.segment.SparseIndex;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.TermStart;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk log of one replica. See the package documentation for the format and the crash guarantees.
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
    private LogSettings settings;
    private final OffsetReader offsets;
    private final LogRecovery recovery;
    private final LogReader reader;
    private final RedoLog.@Nullable Handle redo;
    private final LogBound bound;
    private final CompactedLogStore compacted;
    private final ReentrantLock lock = new ReentrantLock();

    private volatile LogView view;

    private volatile int snapshotBytes;

    private final RecentFsyncs recentFsyncs = new RecentFsyncs();
    private volatile boolean closed;
    private volatile @Nullable Throwable failure;

    private SegmentWriter writer;

    /** The redo log's thread raises it without the lock. */
    private final AtomicLong durableIndex = new AtomicLong();

    /** Whether {@link #appendShared} may be used. */
    private boolean sharing = true;

    /** The size of the shared appends since the last one that asked for {@link #writeShared}. */
    private long collectedBytes;

    /** The size of the frames that were appended since the last flush, except through the redo log. */
    private long unflushedBytes;

    /** Whether a flush marker follows the last entry. */
    private boolean hasFlushMarker = true;
    /** The position up to which the active segment's index file covers it, or 0 if it has none. */
    private long indexedEnd;

    SegmentedLog(
            Storage storage,
            LogSettings settings,
            OffsetReader offsets,
            LongSupplier salts,
            RedoLog.@Nullable Handle redo,
            LogBound bound)
            throws IOException {
        if (redo != null) {
            redo.barrier(); // Recovery may truncate the log.
        }
        // A new log replaces one that was deleted, quarantined or lost, which the caller has journaled. This follows
        // the
        // barrier, because an append of the old log that was still in the redo log's queue would raise the row again.
        if (bound.hasEntries() && !exists(storage)) {
            bound.beforeTruncationTo(LogPosition.ZERO);
        }

        this.redo = redo;
        this.bound = bound;
        this.storage = storage;
        this.settings = settings;
        this.offsets = offsets;
        this.recovery = new LogRecovery(storage, settings, offsets, salts);
        LogRecovery.Recovered recovered = recovery.recover();
        this.writer = recovered.writer();
        this.view = viewOf(recovered, 0);
        durableIndex.set(view.last().index());
        this.indexedEnd = recovered.indexedEnd();
        this.reader = new LogReader(storage, settings, offsets, () -> this.view);
        try {
            this.compacted = CompactedLogStore.recover(storage, view, bound);
            bound.onRecovered(storage, view.last());
        } catch (IOException | RuntimeException e) {
            writer.close();
            throw e;
        }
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
     */
    public static SegmentedLog openShared(
            Storage storage, LogSettings settings, OffsetReader offsets, RedoLog.@Nullable Handle redo, LogBound bound)
            throws IOException {
        return new SegmentedLog(storage, settings, offsets, SALTS::nextLong, redo, bound);
    }

    /** Opens the log with a given source of segment salts, which makes simulations deterministic. */
    static SegmentedLog open(Storage storage, LogSettings settings, OffsetReader offsets, LongSupplier salts)
            throws IOException {
        return new SegmentedLog(storage, settings, offsets, salts, null, LogBound.NONE);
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
        return view.start();
    }

    /** Returns the index of the first entry, even if it has not been appended yet. */
    public long firstIndex() {
        return view.firstIndex();
    }

    /**
     * Returns the position of the last appended entry, which may not be durable, or {@link #start()} if the log is
     * empty.
     */
    public LogPosition lastPosition() {
        return view.last();
    }

    /** Returns the index up to which the entries are flushed, in their segments or in the redo log. */
    public long durableIndex() {
        return durableIndex.get();
    }

    /** Returns the offset of the first record in the segments, even if it has not been appended yet. */
    public long logStartOffset() {
        return view.logStartOffset();
    }

    /** Returns the compacted log, which holds the remaining records of a committed prefix. */
    public CompactedLogStore compacted() {
        return compacted;
    }

    /** Returns the first offset that the compacted log or, if there is none, the segments cover. */
    public long firstStoredOffset() {
        long segmentsStart = view.logStartOffset(); // read first: a compacted log is installed before a truncation
        return compacted.summary().map(CompactedLogSummary::startOffset).orElse(segmentsStart);
    }

    /** Returns whether an entry of this log ends a transaction. */
    public boolean hasMarker(Entry entry) {
        return entry.type() == EntryType.DATA && offsets.hasMarker(entry.payload());
    }

    /** Returns the offset of the next record to be appended. */
    public long nextOffset() {
        return view.nextOffset();
    }

    /** Returns the size on disk, with the compacted log, but excluding index files and preallocated space. */
    public long sizeBytes() {
        long sum = compacted.summary().map(CompactedLogSummary::sizeBytes).orElse(0L);
        for (Segment segment : view.segments()) {
            sum += segment.end();
        }
        return sum;
    }

    /** Returns the segments in order, for retention decisions. The last one is the active segment. */
    public List<SegmentSummary> segments() {
        return view.segments().stream().map(Segment::summary).toList();
    }

    /**
     * Returns where each term starts. The first entry of the log always counts as a start. Must be called on the writer
     * thread.
     */
    public List<TermStart> termStarts() {
        List<TermStart> all = new ArrayList<>();
        for (Segment segment : view.segments()) {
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
        validateAndModify(() -> nextOffsetsOf(entries), nextOffsets -> {
            long bytes = frameBytes(entries);
            unflushedBytes += bytes;
            collectedBytes = 0;
            addFrames(entries, nextOffsets);
            writer.write();
            // Preallocation only helps further fsyncs of this segment.
            if (bytes > 0 && (redo == null || !redo.accepts(bytes))) {
                writer.preallocate(bytes, settings);
            }
            publish(view.segments());
        });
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
        long bytes = frameBytes(entries);
        if (shared == null || bytes == 0 || !shared.accepts(bytes) || !lock.tryLock()) {
            return Optional.empty();
        }
        try {
            long position = writer.segment().end();
            long previousIndex = view.last().index();
            if (!sharing
                    || unflushedBytes > 0
                    || entries.get(0).index() != previousIndex + 1
                    || position + bytes > settings.segmentBytes()) {
                return Optional.empty();
            }
            LogPosition last = entries.get(entries.size() - 1).position();
            CompletableFuture<Void> durable = new CompletableFuture<>();
            validateAndModify(() -> nextOffsetsOf(entries), nextOffsets -> {
                List<Payload> frames = addFrames(entries, nextOffsets);
                publish(view.segments());
                shared.append(writer, position, frames, () -> onLogged(previousIndex, last), durable);
            });
            boolean isWriteDue = collectedBytes + bytes >= shared.segmentWriteBytes();
            collectedBytes = isWriteDue ? 0 : collectedBytes + bytes;
            return Optional.of(new SharedAppend(view.last(), durable, isWriteDue));
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns whether a shared append that has reached the redo log is durable, which needs all earlier ones to be.
     * Runs in the order of the appends, and never after a truncation of their entries, whose barrier waits for it.
     */
    private boolean onLogged(long previousIndex, LogPosition last) {
        if (durableIndex.get() < previousIndex) {
            return false;
        }
        durableIndex.accumulateAndGet(last.index(), Math::max);
        bound.onLogged(last);
        return true;
    }

    /** Writes the shared appends to their segment, which frees their memory. Further ones can arrive meanwhile. */
    public void writeShared() throws IOException {
        writer.write();
    }

    /** Allows or forbids {@link #appendShared}. */
    public void setSharing(boolean allowed) throws IOException {
        modify(() -> sharing = allowed);
    }

    private static long frameBytes(List<Entry> entries) {
        long bytes = 0;
        for (Entry entry : entries) {
            bytes += EntryFrame.frameBytes(entry.payload());
        }
        return bytes;
    }

    /**
     * Flushes all entries to disk. Call {@link #writeFlushMarker} afterwards unless more entries follow.
     *
     * @return the position of the last entry
     */
    public LogPosition flush() throws IOException {
        LogView current = view;
        modify(this::doFlush);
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
        modify(this::doWriteFlushMarker);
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
        if (index < view.firstIndex()) {
            throw new IllegalArgumentException(
                    "cannot truncate from entry " + index + ": the log starts at " + view.firstIndex());
        }
        modify(() -> doTruncateFrom(index));
    }

    /**
     * Starts a new segment unless the active one is empty. Only sealed segments can be removed by prefix truncation.
     */
    public void roll() throws IOException {
        modify(() -> {
            if (!writer.segment().isEmpty()) {
                doRoll();
            }
        });
    }

    /**
     * Returns the position at which the log can start if the entries up to the given index are no longer needed. Only
     * whole segments are removed, and never the active one. Returns {@link #start()} if nothing can be removed.
     */
    public LogPosition prefixTruncationPoint(long index) {
        LogView current = view;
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
        modify(() -> doTruncatePrefix(snapshot));
    }

    /** Changes the size at which a new segment is started. Only the writer may call this. */
    public void setSegmentBytes(long bytes) throws IOException {
        modify(() -> settings = settings.withSegmentBytes(bytes));
    }

    /** Returns the snapshot that replaces the entries up to {@link #start()}, or empty if the log starts at zero. */
    public Optional<Snapshot> startSnapshot() throws IOException {
        LogPosition start = view.start();
        if (start.index() == 0) {
            return Optional.empty();
        }
        Snapshot snapshot = SnapshotCodec.decode(encodedSnapshot(start));
        snapshotBytes = snapshot.state().sizeBytes();
        return Optional.of(snapshot);
    }

    /**
     * Returns {@link #startSnapshot()} in the encoding of {@link SnapshotCodec}.
     *
     * @throws EntriesUnavailableException if the log does not currently start at this position
     */
    public Payload encodedSnapshot(LogPosition position) throws IOException {
        return readSnapshot(position, name -> SnapshotFile.read(storage, name));
    }

    /** Returns a part of {@link #encodedSnapshot} without verifying it. */
    Payload encodedSnapshotPart(LogPosition position, long offset, int sizeBytes) throws IOException {
        return readSnapshot(position, name -> SnapshotFile.readPart(storage, name, offset, sizeBytes));
    }

    /** Returns the size of the state in the snapshot that was last loaded or written, or 0. It does not block. */
    public int snapshotBytes() {
        return snapshotBytes;
    }

    private interface SnapshotRead {
        Payload from(String fileName) throws IOException;
    }

    private Payload readSnapshot(LogPosition position, SnapshotRead read) throws IOException {
        checkOpen();
        if (!position.equals(view.start())) {
            throw new EntriesUnavailableException("The log in " + storage + " does not start at " + position);
        }
        try {
            return read.from(SnapshotFile.nameOf(position));
        } catch (NoSuchFileException deletedConcurrently) {
            throw new EntriesUnavailableException("The log in " + storage + " no longer starts at " + position);
        }
    }

    /**
     * Durably deletes all entries and restarts the log after the snapshot. A replica does this when it needs entries
     * that its peers no longer have. The operation is atomic with respect to crashes. A compacted log
     * that ends before the snapshot is deleted first, so install the leader's compacted log before this call.
     */
    public void reset(Snapshot snapshot) throws IOException {
        LogPosition start = snapshot.position();
        modify(() -> {
            cancelRedoRecords();
            bound.beforeTruncationTo(start);
            compacted.beforeRaftLogStartsAt(snapshot.nextOffset());
            // Publish an empty log to readers before deleting any file.
            Segment empty = new Segment(new SegmentHeader(start, snapshot.nextOffset(), 0));
            view = new LogView(List.of(empty), start, snapshot.nextOffset(), view.truncationEpoch() + 1);
            writer.close();
            snapshotBytes = snapshot.state().sizeBytes();
            SnapshotFile.write(storage, snapshot);
            ResetIntent reset = new ResetIntent(start, snapshot.nextOffset());
            reset.persist(storage);
            LogRecovery.Recovered fresh = recovery.completeReset(reset);
            writer = fresh.writer();
            view = viewOf(fresh, view.truncationEpoch());
            durableIndex.set(start.index());
            bound.onFlushed(start);
            indexedEnd = 0;
            reader.closeFiles();
        });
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
                modify(this::prepareForClose);
            }
        } finally {
            closed = true;
            compacted.close();
            writer.close();
            reader.closeFiles();
        }
    }

    /** Closes the files without flushing them, because the caller is about to delete them. */
    public void abandon() throws IOException {
        closed = true;
        compacted.close();
        writer.close();
        reader.closeFiles();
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
                checkInvariants();
            } catch (IOException | RuntimeException | Error e) {
                failure = e;

                throw e;
            }
        } finally {
            lock.unlock();
        }
    }

    /** Runs after every modification, so it must take constant time. */
    private void checkInvariants() {
        LogView current = view;
        Segment active = writer.segment();
        Invariant.check(
                current.last().equals(active.last()) && current.nextOffset() == active.nextOffset(),
                "readers of the log in %s do not see its last entry",
                storage);
        Invariant.check(
                current.start().index() <= durableIndex.get()
                        && durableIndex.get() <= current.last().index(),
                "the durable index of the log in %s is outside the log",
                storage);
        Invariant.check(
                durableIndex.get() >= active.header().previous().index(),
                "a sealed segment of the log in %s is not durable",
                storage);
    }

    private void checkOpen() throws LogClosedException {
        if (closed) {
            throw new LogClosedException("The log in " + storage + " is closed");
        }
    }

    /** Validates the entries and returns the next offset after each of them. */
    private long[] nextOffsetsOf(List<Entry> entries) {
        LogPosition previous = view.last();
        long[] nextOffsets = new long[entries.size()];
        long next = view.nextOffset();
        for (int i = 0; i < nextOffsets.length; i++) {
            Entry entry = entries.get(i);
            if (entry.index() != previous.index() + 1 || entry.term() < previous.term()) {
                throw new IllegalArgumentException("entry " + entry.position() + " does not follow " + previous);
            }
            if (entry.type() == EntryType.DATA) {
                next = offsets.nextOffset(entry.payload(), next);
            }
            nextOffsets[i] = next;
            previous = entry.position();
        }
        return nextOffsets;
    }

    /** Returns the headers and payloads of the new frames. */
    private List<Payload> addFrames(List<Entry> entries, long[] nextOffsets) throws IOException {
        List<Payload> frames = new ArrayList<>(2 * nextOffsets.length);
        for (int i = 0; i < nextOffsets.length; i++) {
            Entry entry = entries.get(i);
            int frameBytes = EntryFrame.frameBytes(entry.payload());
            Segment active = writer.segment();
            if (!active.isEmpty() && active.end() + frameBytes > settings.segmentBytes()) {

                doRoll();
                active = writer.segment();
            }
            frames.add(writer.put(
                    entry.type().code(),
                    entry.index(),
                    entry.term(),
                    durableIndex.get(),
                    nextOffsets[i],
                    entry.payload()));
            frames.add(entry.payload());
            hasFlushMarker = false;
            active.add(
                    entry.index(),
                    entry.term(),
                    nextOffsets[i],
                    entry.type() == EntryType.DATA ? offsets.maxTimestamp(entry.payload()) : OffsetReader.NO_TIMESTAMP,
                    frameBytes,
                    active.activeSparseIndex(),
                    settings.indexIntervalBytes());
        }
        return frames;
    }

    private void publish(List<Segment> segments) {
        Segment active = writer.segment();
        view = new LogView(segments, active.last(), active.nextOffset(), view.truncationEpoch());
    }

    /**
     * Rolls the active segment. It is durable before its successor is created, and the successor is durable before it
     * receives frames.
     */
    private void doRoll() throws IOException {
        Segment sealed = writer.segment();
        writer.truncateToEnd();
        writer.fsync();
        durableIndex.set(sealed.last().index());
        bound.onFlushed(sealed.last());
        writeIndex(sealed);
        writer.close();
        writer = recovery.createSegment(sealed.last(), sealed.nextOffset());
        sealed.seal();
        indexedEnd = 0;
        List<Segment> segments = new ArrayList<>(view.segments());
        segments.add(writer.segment());
        publish(List.copyOf(segments));
    }

    private void writeIndex(Segment segment) throws IOException {
        segment.toIndex(segment.activeSparseIndex()).write(storage, segment.firstIndex());
        indexedEnd = segment.end();
    }

    private void doFlush() throws IOException {
        long last = view.last().index();
        if (last > durableIndex.get()) {
            if (redo == null) {
                writer.fsync();
            } else {
                redo.fsync(writer, unflushedBytes);
            }
            durableIndex.set(last);
        }
        bound.onFlushed(view.last());
        unflushedBytes = 0;
    }

    private void doWriteFlushMarker() throws IOException {
        if (!hasFlushMarker
                && durableIndex.get() == view.last().index()
                && !writer.segment().isEmpty()) {
            writer.writeFlushMarker();
            hasFlushMarker = true;
        }
    }

    private void doTruncateFrom(long index) throws IOException {
        LogView before = view;
        if (index > before.last().index()) {
            return;
        }
        cancelRedoRecords();
        int number = before.segmentOf(index);
        Segment shortened;
        Segment old = before.segments().get(number);
        StorageFile file = storage.open(old.fileName());
        SegmentWriter successor;
        try {
            SparseIndex sparse = reader.sparseOf(old, file);
            shortened = old.prefixBefore(sparse.floorOfIndex(index), sparse);
            SegmentScan scan = SegmentScan.run(
                    file, shortened, shortened.activeSparseIndex(), index, old.end(), settings, offsets);
            if (shortened.last().index() != index - 1) {
                throw new LogCorruptedException(
                        storage,
                        old.fileName(),
                        shortened.end(),
                        shortened.last().index() + 1,
                        scan.problem());
            }
            bound.beforeTruncationTo(shortened.last());
            successor = new SegmentWriter(file, shortened, file.size());
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
        // New reads stop at the truncation point. Reads in progress notice the changed truncation epoch when they
        // finish.
        List<Segment> kept = new ArrayList<>(before.segments().subList(0, number));
        kept.add(shortened);
        writer.close();
        writer = successor;
        view = new LogView(List.copyOf(kept), shortened.last(), shortened.nextOffset(), before.truncationEpoch() + 1);

        // otherwise the truncation is equivalent to a crash and needs no intent file
        boolean wasDurable = index <= durableIndex.get();
        if (wasDurable) {
            TruncationIntent truncation = new TruncationIntent(index);
            truncation.persist(storage);
            truncation.removeFiles(storage);
            indexedEnd = 0;
        }
        Invariant.check(redo == null || !redo.hasRecords(), "a replay of the redo log could undo a truncation");
        writer.discardTail();
        writer.fsync();
        if (wasDurable) {
            TruncationIntent.complete(storage);
        }
        durableIndex.set(index - 1);
        bound.onFlushed(shortened.last());
        writer.writeFlushMarker();
        hasFlushMarker = true;
        reader.closeFiles();
    }

    /** Must precede the replacement of the writer, which would also forget an fsync that failed in a checkpoint. */
    private void cancelRedoRecords() throws IOException {
        if (redo != null) {
            redo.barrier();
            writer.checkNotFailed();
        }
    }

    private void deleteSegment(Segment segment) throws IOException {
        storage.delete(segment.fileName());
        storage.delete(SegmentIndex.fileName(segment.firstIndex()));
        storage.syncDirectory();
    }

    private void doTruncatePrefix(Snapshot snapshot) throws IOException {
        LogView before = view;
        int dropped = 1;
        while (dropped < before.segments().size()
                && !before.segments().get(dropped).header().previous().equals(snapshot.position())) {
            dropped++;
        }
        if (dropped == before.segments().size()) {
            return;
        }
        long baseOffset = before.segments().get(dropped).header().baseOffset();
        Invariant.check(
                snapshot.nextOffset() == baseOffset,
                "the snapshot ends at offset %s, but the remaining log starts at %s",
                snapshot.nextOffset(),
                baseOffset);
        compacted.beforeRaftLogStartsAt(snapshot.nextOffset());
        snapshotBytes = snapshot.state().sizeBytes();
        SnapshotFile.write(storage, snapshot);
        publish(List.copyOf(before.segments().subList(dropped, before.segments().size())));
        // Delete the oldest segment first, so that a crash never leaves a gap.
        for (int i = 0; i < dropped; i++) {
            deleteSegment(before.segments().get(i));
        }
        SnapshotFile.deleteAllExcept(storage, SnapshotFile.nameOf(snapshot.position()));
        reader.closeFiles();
    }

    private void prepareForClose() throws IOException {
        sharing = false;
        doFlush();
        doWriteFlushMarker();
        Segment active = writer.segment();
        if (indexedEnd < active.end() && !active.isEmpty()) {
            writer.truncateToEnd();
            writer.writeFlushMarker();
            writer.fsync();
            writeIndex(active);
        }
    }

    private static LogView viewOf(LogRecovery.Recovered recovered, long truncationEpoch) {
        Segment active = recovered.writer().segment();
        return new LogView(recovered.segments(), active.last(), active.nextOffset(), truncationEpoch);
    }
}
