package io.millrace.raft.log;

import io.millrace.raft.log.segment.FrameReader;
import io.millrace.raft.log.segment.FrameVerifier;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.segment.SegmentScan;
import io.millrace.raft.log.segment.SparseIndex;
import io.millrace.raft.log.storage.BufferPool;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The read path of a {@link SegmentedLog}. It needs no lock: each call works on one {@link LogView} and checks
 * afterwards that the view is still valid.
 */
final class LogReader {
    private static final int ATTEMPTS_MAX = 3;
    private static final int READ_AHEAD_BYTES_MAX = 1 << 20;

    /** The minimum average payload size for zero-copy sending. Below it, sendfile costs more than a normal read. */
    private static final int SLICED_BYTES_MIN = 16 << 10;

    private final Storage storage;
    private final LogSettings settings;
    private final OffsetReader offsets;
    private final ReadHandleCache handles;
    private final Supplier<LogView> current;

    LogReader(Storage storage, LogSettings settings, OffsetReader offsets, Supplier<LogView> current) {
        this.storage = storage;
        this.settings = settings;
        this.offsets = offsets;
        this.handles = new ReadHandleCache(storage);
        this.current = current;
    }

    private interface ViewRead<T> {
        T from(LogView view) throws IOException;
    }

    private interface SegmentRead<T> {
        T from(StorageFile file, SparseIndex sparse) throws IOException;
    }

    List<Entry> read(long from, long toInclusive, int maxBytes) throws IOException {
        return readConsistently(from, view -> {
            long to = Math.min(toInclusive, view.last().index());
            List<Entry> found = new ArrayList<>();
            long next = from;
            long budget = maxBytes;
            while (next <= to && (found.isEmpty() || budget > 0)) {
                int number = view.segmentOf(next);
                long until = Math.min(to, view.lastIndexOf(number));
                long first = next;
                long remaining = budget;
                budget = readSegment(
                        view.segments().get(number),
                        (file, sparse) ->
                                collect(view.segments().get(number), file, sparse, first, until, remaining, found));
                long reached = from + found.size();
                if (reached <= until) {
                    break; // the byte budget is exhausted
                }
                next = reached;
            }
            return found;
        });
    }

    /** Adds entries from one segment within the byte budget, and returns the remaining budget. */
    private long collect(
            Segment segment, StorageFile file, SparseIndex sparse, long from, long to, long budget, List<Entry> found)
            throws IOException {
        int ahead = (int) Math.max(0, Math.min(budget, READ_AHEAD_BYTES_MAX));
        FrameReader frames = framesFor(segment, file, sparse, from, settings.indexIntervalBytes() + ahead);
        long remaining = budget;
        while (frames.index() <= to) {
            require(segment, frames, frames.readHeader() && !frames.isFlushMarker());
            if (!found.isEmpty() && frames.payloadBytes() > remaining) {
                break;
            }
            readEntry(segment, frames);
            found.add(frames.entry());
            remaining -= frames.payloadBytes();
            frames.advance();
        }
        return remaining;
    }

    /** See {@link SegmentedLog#readRange}. It finds and reads the entries in one pass. */
    List<Entry> readRange(long offset, long endOffset, long toInclusive, int maxBytes) throws IOException {
        return readConsistently(current.get().firstIndex(), view -> {
            if (offset >= view.nextOffset()) {
                return List.of();
            }
            int number = segmentOfOffset(view, offset);
            Segment segment = view.segments().get(number);
            long until = Math.min(toInclusive, view.lastIndexOf(number));
            return readSegment(segment, (file, sparse) -> {
                FrameReader frames = seek(segment, file, sparse, offset, view.lastIndexOf(number));
                if (frames.index() > until) {
                    return List.of();
                }
                Entry first = frames.entry();
                List<Entry> found = new ArrayList<>(List.of(first));
                long remaining = maxBytes - (offsets.baseOffset(first.payload()) < offset ? 0L : frames.payloadBytes());
                while (frames.index() < until && frames.nextOffset() < endOffset) {
                    frames.advance();
                    require(segment, frames, frames.readHeader() && !frames.isFlushMarker());
                    remaining -= frames.payloadBytes();
                    if (remaining < 0) {
                        break;
                    }
                    readEntry(segment, frames);
                    found.add(frames.entry());
                }
                return found;
            });
        });
    }

    long nextOffsetAt(long index) throws IOException {
        return readConsistently(index + 1, view -> {
            if (index == view.last().index()) {
                return view.nextOffset();
            }
            if (index > view.last().index()) {
                throw new IllegalArgumentException(
                        "entry " + index + " is beyond the end of the log at " + view.last());
            }
            Segment following = view.segments().get(view.segmentOf(index + 1));
            if (following.firstIndex() == index + 1) {
                return following.header().baseOffset();
            }
            return readSegment(following, (file, sparse) -> {
                FrameReader frames = framesFor(following, file, sparse, index, settings.indexIntervalBytes());
                require(following, frames, frames.readHeader() && !frames.isFlushMarker());
                readEntry(following, frames);
                return frames.nextOffset();
            });
        });
    }

    long indexOfOffset(long offset) throws IOException {
        return readConsistently(current.get().firstIndex(), view -> {
            int number = segmentOfOffset(view, offset);
            Segment segment = view.segments().get(number);
            long last = view.lastIndexOf(number);
            return readSegment(
                    segment,
                    (file, sparse) -> seek(segment, file, sparse, offset, last).index());
        });
    }

    private static int segmentOfOffset(LogView view, long offset) throws EntriesUnavailableException {
        if (offset >= view.nextOffset()) {
            throw new IllegalArgumentException(
                    "offset " + offset + " is not in the log, whose next offset is " + view.nextOffset());
        }
        if (offset < view.logStartOffset()) {
            throw new EntriesUnavailableException(
                    "Offset " + offset + " has been deleted; the log starts at " + view.logStartOffset());
        }
        return view.segmentOfOffset(offset);
    }

    /** Returns a reader that has read the entry with this offset. */
    private FrameReader seek(Segment segment, StorageFile file, SparseIndex sparse, long offset, long lastIndex)
            throws IOException {
        int slot = sparse.floorOfOffset(offset);
        FrameReader frames = framesAt(segment, file, sparse, slot, settings.indexIntervalBytes());
        while (frames.index() <= lastIndex) {
            require(segment, frames, frames.readHeader() && !frames.isFlushMarker());
            readEntry(segment, frames);
            if (frames.nextOffset() > offset) {
                return frames;
            }
            frames.advance();
        }
        throw corrupted(segment, frames, "no entry contains offset " + offset);
    }

    /**
     * Returns a slice of one segment, starting at the entry that contains the offset. It ends before an entry that
     * would exceed {@code maxBytes} or make the average payload too small.
     *
     * @return empty if there is no such slice or the first frame is invalid; a normal read then reports the error
     */
    Optional<FileSlice> slice(long offset, long toInclusive, int maxBytes) throws IOException {
        return readConsistently(current.get().firstIndex(), view -> {
            if (offset < view.logStartOffset() || offset >= view.nextOffset()) {
                return Optional.empty();
            }
            int number = view.segmentOfOffset(offset);
            Segment segment = view.segments().get(number);
            long until = Math.min(toInclusive, view.lastIndexOf(number));
            return readSegment(segment, (file, sparse) -> slice(segment, file, sparse, offset, until, maxBytes));
        });
    }

    boolean contains(Segment segment) {
        return current.get().segments().contains(segment);
    }

    /**
     * Opens the segment's file. Returns null if the segment has left the log, because its file name may have been
     * reused.
     */
    ReadHandleCache.@Nullable Handle open(Segment segment) throws IOException {
        if (!contains(segment)) {
            return null;
        }
        ReadHandleCache.Handle handle = handles.acquire(segment);
        if (contains(segment)) {
            return handle;
        }
        handles.release(handle);
        return null;
    }

    void release(ReadHandleCache.Handle handle) throws IOException {
        handles.release(handle);
    }

    private Optional<FileSlice> slice(
            Segment segment, StorageFile file, SparseIndex sparse, long offset, long until, int maxBytes)
            throws IOException {
        SparseIndex.Slot from = slotOrStart(segment, sparse, sparse.floorOfOffset(offset));
        ByteBuffer buffer = BufferPool.SHARED.acquire();
        try {
            long end = Math.min(segment.end(), segment.unwritten().start()); // sendfile needs the bytes in the file
            FrameVerifier frames =
                    new FrameVerifier(file, segment.header(), from.position(), from.index(), end, buffer);
            List<FileSlice.Range> ranges = new ArrayList<>();
            long baseOffset = from.offsetBefore();
            long nextOffset = baseOffset;
            int remaining = maxBytes;
            while (frames.index() <= until && frames.readHeader()) {
                boolean data = frames.type() == EntryType.DATA.code();
                boolean wanted = data && frames.nextOffset() > offset;
                int average = (maxBytes - remaining + frames.payloadBytes()) / (ranges.size() + 1);
                boolean full = wanted && (average < SLICED_BYTES_MIN || frames.payloadBytes() > remaining);
                if (full || !frames.verifyBody() || frames.term() != segment.termOf(frames.index())) {
                    break;
                }
                if (wanted) {
                    ranges.add(new FileSlice.Range(frames.payloadPosition(), frames.payloadBytes()));
                    remaining -= frames.payloadBytes();
                } else if (ranges.isEmpty()) {
                    baseOffset = frames.nextOffset();
                }
                nextOffset = frames.nextOffset();
                frames.advance();
            }
            return ranges.isEmpty()
                    ? Optional.empty()
                    : Optional.of(new FileSlice(this, segment, ranges, baseOffset, nextOffset));
        } finally {
            BufferPool.SHARED.release(buffer);
        }
    }

    OptionalLong indexOfTimestamp(long timestamp) throws IOException {
        return readConsistently(current.get().firstIndex(), view -> {
            for (int number = 0; number < view.segments().size(); number++) {
                Segment segment = view.segments().get(number);
                if (segment.maxTimestamp() < timestamp) {
                    continue;
                }
                long until = view.lastIndexOf(number);
                OptionalLong found = readSegment(segment, (file, sparse) -> {
                    int slot = sparse.floorOfTimestamp(timestamp);
                    FrameReader frames = framesAt(segment, file, sparse, slot, settings.indexIntervalBytes());
                    while (frames.index() <= until) {
                        require(segment, frames, frames.readHeader() && !frames.isFlushMarker());
                        readEntry(segment, frames);
                        if (frames.maxTimestamp(offsets) >= timestamp) {
                            return OptionalLong.of(frames.index());
                        }
                        frames.advance();
                    }
                    return OptionalLong.empty();
                });
                if (found.isPresent()) {
                    return found;
                }
            }
            return OptionalLong.empty();
        });
    }

    boolean hasOpenFiles() {
        return !handles.isEmpty();
    }

    /** Like {@link #closeFiles}, but caches no handle afterwards. */
    void close() throws IOException {
        handles.close();
    }

    /** Closes the cached read handles. Reads in progress can finish first. */
    void closeFiles() throws IOException {
        handles.retireAll();
    }

    /**
     * Returns the sparse index of a segment. It is taken from memory or from the index file, or else rebuilt from the
     * frames.
     */
    SparseIndex sparseOf(Segment segment, StorageFile file) throws IOException {
        SparseIndex sparse = segment.cachedSparseIndex();
        if (sparse != null) {
            return sparse;
        }
        SegmentIndex index = SegmentIndex.read(storage, segment.header());
        if (index == null || index.end() != segment.end()) {
            Segment scanned = new Segment(segment.header());
            SparseIndex rebuilt = new SparseIndex();
            SegmentScan scan = SegmentScan.run(
                    file, scanned, rebuilt, segment.last().index() + 1, segment.end(), settings, offsets);
            if (scanned.end() != segment.end()) {
                throw new LogCorruptedException(
                        storage,
                        segment.fileName(),
                        scanned.end(),
                        scanned.last().index() + 1,
                        scan.problem());
            }
            segment.cacheSparseIndex(rebuilt);
            return rebuilt;
        }
        segment.cacheSparseIndex(index.sparse());
        return index.sparse();
    }

    /** Returns a reader positioned at the given entry. Neither its frame nor the skipped frames have been verified. */
    FrameReader framesFor(Segment segment, StorageFile file, SparseIndex sparse, long index, int chunkBytes)
            throws IOException {
        FrameReader frames = framesAt(segment, file, sparse, sparse.floorOfIndex(index), chunkBytes);
        while (frames.index() < index) {
            // Skipping uses only the lengths. That is safe because the checksum of the target entry covers its index
            // and position.
            require(segment, frames, frames.readHeader());
            frames.advance();
        }
        return frames;
    }

    private static FrameReader framesAt(
            Segment segment, StorageFile file, SparseIndex sparse, int slotNumber, int chunkBytes) {
        SparseIndex.Slot from = slotOrStart(segment, sparse, slotNumber);
        return new FrameReader(
                segment.unwritten().after(file),
                segment.header(),
                from.position(),
                from.index(),
                segment.end(),
                chunkBytes);
    }

    /** Returns the slot, or the start of the segment if the slot number is -1. */
    private static SparseIndex.Slot slotOrStart(Segment segment, SparseIndex sparse, int slotNumber) {
        return slotNumber < 0
                ? new SparseIndex.Slot(
                        segment.firstIndex(),
                        segment.header().baseOffset(),
                        OffsetReader.NO_TIMESTAMP,
                        SegmentHeader.BYTES)
                : sparse.slot(slotNumber);
    }

    private <T> T readSegment(Segment segment, SegmentRead<T> read) throws IOException {
        ReadHandleCache.Handle handle = handles.acquire(segment);
        try {
            return read.from(handle.file(), sparseOf(segment, handle.file()));
        } finally {
            handles.release(handle);
        }
    }

    private <T> T readConsistently(long firstNeeded, ViewRead<T> read) throws IOException {
        for (int attempt = 1; ; attempt++) {
            LogView view = current.get();
            checkNotBeforeStart(firstNeeded, view);
            try {
                T result = read.from(view);
                checkSameEpoch(view);
                return result;
            } catch (ClosedByInterruptException interrupted) {
                handles.retireAll();
                throw interrupted;
            } catch (ClosedChannelException closedByAnother) {
                // Another reader was interrupted, or a truncation retired the file. Reopen it and retry.
                checkSameEpoch(view);
                handles.retireAll();
                if (attempt == ATTEMPTS_MAX) {
                    throw closedByAnother;
                }
            } catch (IOException | RuntimeException e) {
                // The failure may have been caused by a concurrent truncation.
                checkSameEpoch(view);
                checkNotBeforeStart(firstNeeded, current.get());
                throw e;
            }
        }
    }

    private void checkSameEpoch(LogView view) throws EntriesUnavailableException {
        if (current.get().truncationEpoch() != view.truncationEpoch()) {
            throw new EntriesUnavailableException("The log in " + storage + " was truncated while it was being read");
        }
    }

    private void checkNotBeforeStart(long index, LogView view) throws EntriesUnavailableException {
        if (index < view.firstIndex()) {
            throw new EntriesUnavailableException("Entry " + index + " is no longer in the log in " + storage
                    + "; the first entry is " + view.firstIndex());
        }
    }

    /**
     * Reads and verifies the frame whose header has been read. A valid checksum is not enough. An older copy of the
     * segment can have entries that were truncated since, and opening the log trusts the newer index file.
     */
    private void readEntry(Segment segment, FrameReader frames) throws IOException {
        require(segment, frames, frames.readBody());
        long expected = segment.termOf(frames.index());
        if (frames.term() != expected) {
            throw corrupted(segment, frames, "a frame of term " + frames.term() + " instead of " + expected);
        }
    }

    private void require(Segment segment, FrameReader frames, boolean valid) throws LogCorruptedException {
        if (!valid) {
            throw corrupted(segment, frames, frames.problem());
        }
    }

    private LogCorruptedException corrupted(Segment segment, FrameReader frames, String detail) {
        return new LogCorruptedException(storage, segment.fileName(), frames.position(), frames.index(), detail);
    }
}
