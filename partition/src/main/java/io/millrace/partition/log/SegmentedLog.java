package io.millrace.partition.log;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.raft.Snapshot;
import io.millrace.partition.raft.SnapshotCodec;
import io.millrace.partition.raft.TermStart;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk log of one replica. See the package documentation for the format and the crash guarantees.
 *
 * <p><b>Threading.</b> Only one thread at a time may modify the log ({@link #append}, {@link #truncateFrom},
 * {@link #sync}, {@link #trimPrefix}, {@link #reset}, {@link #close}, {@link #delete}). A concurrent modification
 * throws {@link IllegalStateException}. Any number of threads may read concurrently without waiting for the writer. A
 * read that races with a truncation returns correct entries or throws {@link EntriesUnavailableException}.
 *
 * <p><b>Failures.</b> After a modification throws an {@link IOException}, all later modifications throw
 * {@link LogFailedException} until the log is reopened. Arguments are validated before anything is written, so an
 * {@link IllegalArgumentException} leaves the log unchanged.
 */
public final class SegmentedLog implements Closeable {
    private static final SecureRandom SALTS = new SecureRandom();

    private final Storage storage;
    private final LogSettings settings;
    private final OffsetReader offsets;
    private final LogRecovery recovery;
    private final LogReader reader;
    private final AtomicBoolean changing = new AtomicBoolean();

    private volatile LogView view;
    private volatile boolean closed;
    private volatile @Nullable Throwable failure;

    private SegmentWriter writer;
    private long durableIndex;
    /** Whether a flush marker has been written for the current durable index. */
    private boolean isMarked = true;
    /** The position up to which the active segment's index file covers it, or 0 if it has none. */
    private long indexedEnd;

    private SegmentedLog(Storage storage, LogSettings settings, OffsetReader offsets, LongSupplier salts)
            throws IOException {
        this.storage = storage;
        this.settings = settings;
        this.offsets = offsets;
        this.recovery = new LogRecovery(storage, settings, offsets, salts);
        LogRecovery.Recovered recovered = recovery.recover();
        this.writer = recovered.writer();
        this.view = viewOf(recovered, 0);
        this.durableIndex = view.last().index();
        this.indexedEnd = recovered.indexedEnd();
        this.reader = new LogReader(storage, settings, offsets, () -> this.view);
    }

    /**
     * Opens the log in a directory, creating it if necessary. All entries are durable when this method returns.
     *
     * @throws LogCorruptedException if durable data is corrupt
     */
    public static SegmentedLog open(Storage storage, LogSettings settings, OffsetReader offsets) throws IOException {
        return open(storage, settings, offsets, SALTS::nextLong);
    }

    /** Opens the log with a given source of segment salts, which makes simulations deterministic. */
    static SegmentedLog open(Storage storage, LogSettings settings, OffsetReader offsets, LongSupplier salts)
            throws IOException {
        return new SegmentedLog(storage, settings, offsets, salts);
    }

    /** Returns whether the directory contains a log. A log whose deletion has started does not count. */
    public static boolean isIn(Storage storage) throws IOException {
        Optional<LogReset> reset = LogReset.interrupted(storage);
        return reset.isPresent()
                ? !reset.get().isDeletion()
                : storage.list().stream().anyMatch(SegmentHeader::isFileName);
    }

    /** Deletes the log, in any state, and its directory. The log must not be open. */
    public static void delete(Storage storage) throws IOException {
        LogReset.DELETION.makeDurable(storage);
        LogReset.removeFiles(storage);
        LogReset.end(storage);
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

    /** Returns the offset of the first record, even if it has not been appended yet. */
    public long logStartOffset() {
        return view.logStartOffset();
    }

    /** Returns the offset of the next record to be appended. */
    public long nextOffset() {
        return view.nextOffset();
    }

    /** Returns the size on disk, excluding index files and preallocated space. */
    public long sizeBytes() {
        long sum = 0;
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
        changeAfter(() -> nextOffsetsOf(entries), nextOffsets -> appendChecked(entries, nextOffsets));
    }

    /**
     * Flushes all entries to disk. Call {@link #mark} afterwards unless more entries follow.
     *
     * @return the position of the last entry
     */
    public LogPosition force() throws IOException {
        LogView now = view;
        change(this::forceNow);
        return now.last();
    }

    /**
     * Writes a flush marker if the last entry has been flushed. Recovery can then distinguish corruption of that entry
     * from a torn write.
     */
    public void mark() throws IOException {
        change(this::markNow);
    }

    /** Flushes all entries and writes a flush marker. Equivalent to {@link #force} followed by {@link #mark}. */
    public LogPosition sync() throws IOException {
        LogPosition last = force();
        mark();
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
        change(() -> truncate(index));
    }

    /**
     * Starts a new segment unless the active one is empty. Only sealed segments can be removed by prefix truncation.
     */
    public void roll() throws IOException {
        change(() -> {
            if (!writer.segment().isEmpty()) {
                rollNow();
            }
        });
    }

    /**
     * Returns the position at which the log can start if the entries up to the given index are no longer needed. Only
     * whole segments are removed, and never the active one. Returns {@link #start()} if nothing can be removed.
     */
    public LogPosition trimmableTo(long index) {
        LogView now = view;
        int kept = 0;
        while (kept + 1 < now.segments().size() && now.lastIndexOf(kept) <= index) {
            kept++;
        }
        return now.segments().get(kept).header().previous();
    }

    /**
     * Durably deletes the segments that a snapshot covers. After a crash, the log has either the old or the new start.
     *
     * @param snapshot a snapshot at a position returned by {@link #trimmableTo}; ignored if a later snapshot has
     *     replaced that position
     */
    public void trimPrefix(Snapshot snapshot) throws IOException {
        change(() -> trim(snapshot));
    }

    /** Returns the snapshot that replaces the entries up to {@link #start()}, or empty if the log starts at zero. */
    public Optional<Snapshot> startSnapshot() throws IOException {
        LogPosition start = view.start();
        return start.index() == 0 ? Optional.empty() : Optional.of(SnapshotCodec.decode(encodedSnapshot(start)));
    }

    /**
     * Returns {@link #startSnapshot()} in the encoding of {@link SnapshotCodec}.
     *
     * @throws EntriesUnavailableException if the log does not currently start at this position
     */
    public Payload encodedSnapshot(LogPosition position) throws IOException {
        checkOpen();
        if (!position.equals(view.start())) {
            throw new EntriesUnavailableException("The log in " + storage + " does not start at " + position);
        }
        try {
            return SnapshotFile.read(storage, SnapshotFile.nameOf(position));
        } catch (NoSuchFileException trimmedMeanwhile) {
            throw new EntriesUnavailableException(
                    "The log in " + storage + " no longer starts at " + position);
        }
    }

    /**
     * Durably deletes all entries and restarts the log after the snapshot. A replica does this when it needs entries
     * that its peers no longer have. The operation is atomic with respect to crashes.
     */
    public void reset(Snapshot snapshot) throws IOException {
        LogPosition start = snapshot.position();
        change(() -> {
            // Publish an empty log to readers before deleting any file.
            Segment empty = new Segment(new SegmentHeader(start, snapshot.nextOffset(), 0));
            view = new LogView(List.of(empty), start, snapshot.nextOffset(), view.history() + 1);
            writer.close();
            SnapshotFile.write(storage, snapshot);
            LogReset reset = new LogReset(start, snapshot.nextOffset());
            reset.makeDurable(storage);
            LogRecovery.Recovered fresh = recovery.finish(reset);
            writer = fresh.writer();
            view = viewOf(fresh, view.history());
            durableIndex = start.index();
            indexedEnd = 0;
            reader.forgetFiles();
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

    /** Closes the files that are open only for reading. Later reads reopen them. Thread-safe. */
    public void closeReadFiles() throws IOException {
        reader.forgetFiles();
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
                change(this::settle);
            }
        } finally {
            closed = true;
            writer.close();
            reader.forgetFiles();
        }
    }

    /** Closes the log and durably deletes it together with its directory. */
    public void delete() throws IOException {
        closed = true;
        writer.close();
        reader.forgetFiles();
        delete(storage);
    }

    private interface Change<T> {
        void run(T checked) throws IOException;
    }

    private interface PlainChange {
        void run() throws IOException;
    }

    private void change(PlainChange change) throws IOException {
        changeAfter(() -> Boolean.TRUE, checked -> change.run());
    }

    /**
     * Runs a validation and then a modification. An exception from the validation is harmless, but an exception from
     * the modification marks the log as failed.
     */
    private <T> void changeAfter(Supplier<T> check, Change<T> change) throws IOException {
        if (!changing.compareAndSet(false, true)) {
            throw new IllegalStateException("concurrent modification of the log in " + storage);
        }
        try {
            checkOpen();
            Throwable earlier = failure;
            if (earlier != null) {
                throw new LogFailedException(storage, earlier);
            }
            T checked = check.get();
            try {
                change.run(checked);
            } catch (IOException | RuntimeException | Error e) {
                failure = e;
                writer.abandon();
                throw e;
            }
        } finally {
            changing.set(false);
        }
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

    private void appendChecked(List<Entry> entries, long[] nextOffsets) throws IOException {
        for (int i = 0; i < nextOffsets.length; i++) {
            Entry entry = entries.get(i);
            int frameBytes = EntryFrame.frameBytes(entry.payload());
            Segment newest = writer.segment();
            if (!newest.isEmpty() && newest.end() + frameBytes > settings.segmentBytes()) {
                writer.flush(settings);
                rollNow();
                newest = writer.segment();
            }
            writer.put(entry.type().code(), entry.index(), entry.term(), durableIndex, nextOffsets[i], entry.payload());
            newest.add(
                    entry.index(),
                    entry.term(),
                    nextOffsets[i],
                    entry.type() == EntryType.DATA ? offsets.maxTimestamp(entry.payload()) : OffsetReader.NO_TIMESTAMP,
                    frameBytes,
                    newest.growingSparse(),
                    settings.indexIntervalBytes());
        }
        writer.flush(settings);
        publish(view.segments());
    }

    private void publish(List<Segment> segments) {
        Segment newest = writer.segment();
        view = new LogView(segments, newest.last(), newest.nextOffset(), view.history());
    }

    /**
     * Rolls the active segment. It is durable before its successor is created, and the successor is durable before it
     * receives frames.
     */
    private void rollNow() throws IOException {
        Segment full = writer.segment();
        writer.cutAtEnd();
        writer.force();
        durableIndex = full.last().index();
        writeIndex(full);
        writer.close();
        writer = recovery.createSegment(full.last(), full.nextOffset());
        full.seal();
        indexedEnd = 0;
        List<Segment> segments = new ArrayList<>(view.segments());
        segments.add(writer.segment());
        publish(List.copyOf(segments));
    }

    private void writeIndex(Segment segment) throws IOException {
        segment.toIndex(segment.growingSparse()).write(storage, segment.firstIndex());
        indexedEnd = segment.end();
    }

    private void forceNow() throws IOException {
        long last = view.last().index();
        if (last > durableIndex) {
            writer.force();
            durableIndex = last;
            isMarked = false;
        }
    }

    private void markNow() throws IOException {
        if (!isMarked
                && durableIndex == view.last().index()
                && !writer.segment().isEmpty()) {
            writer.mark();
            isMarked = true;
        }
    }

    private void truncate(long index) throws IOException {
        LogView before = view;
        if (index > before.last().index()) {
            return;
        }
        int number = before.segmentOf(index);
        Segment shortened;
        Segment old = before.segments().get(number);
        StorageFile file = storage.open(old.fileName());
        SegmentWriter successor;
        try {
            SparseIndex sparse = reader.sparseOf(old, file);
            shortened = old.restartedAt(sparse.floorOfIndex(index), sparse);
            SegmentScan scan =
                    SegmentScan.run(file, shortened, shortened.growingSparse(), index, old.end(), settings, offsets);
            if (shortened.last().index() != index - 1) {
                throw new LogCorruptedException(
                        storage,
                        old.fileName(),
                        shortened.end(),
                        shortened.last().index() + 1,
                        scan.problem());
            }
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
        view = new LogView(List.copyOf(kept), shortened.last(), shortened.nextOffset(), before.history() + 1);

        // otherwise the truncation is equivalent to a crash and needs no intent file
        boolean promised = index <= durableIndex;
        if (promised) {
            LogTruncation truncation = new LogTruncation(index);
            truncation.makeDurable(storage);
            truncation.removeFiles(storage);
            indexedEnd = 0;
        }
        writer.cutAtEnd();
        writer.force();
        if (promised) {
            LogTruncation.end(storage);
        }
        durableIndex = index - 1;
        writer.mark();
        isMarked = true;
        reader.forgetFiles();
    }

    private void deleteSegment(Segment segment) throws IOException {
        storage.delete(segment.fileName());
        storage.delete(SegmentIndex.fileName(segment.firstIndex()));
        storage.syncDirectory();
    }

    private void trim(Snapshot snapshot) throws IOException {
        LogView before = view;
        int dropped = 1;
        while (dropped < before.segments().size()
                && !before.segments().get(dropped).header().previous().equals(snapshot.position())) {
            dropped++;
        }
        if (dropped == before.segments().size()) {
            return;
        }
        SnapshotFile.write(storage, snapshot);
        publish(List.copyOf(before.segments().subList(dropped, before.segments().size())));
        // Delete the oldest segment first, so that a crash never leaves a gap.
        for (int i = 0; i < dropped; i++) {
            deleteSegment(before.segments().get(i));
        }
        SnapshotFile.deleteAllBut(storage, SnapshotFile.nameOf(snapshot.position()));
        reader.forgetFiles();
    }

    private void settle() throws IOException {
        forceNow();
        markNow();
        Segment newest = writer.segment();
        if (indexedEnd < newest.end() && !newest.isEmpty()) {
            writer.cutAtEnd();
            writer.mark();
            writer.force();
            writeIndex(newest);
        }
    }

    private static LogView viewOf(LogRecovery.Recovered recovered, long history) {
        Segment newest = recovered.writer().segment();
        return new LogView(recovered.segments(), newest.last(), newest.nextOffset(), history);
    }
}
