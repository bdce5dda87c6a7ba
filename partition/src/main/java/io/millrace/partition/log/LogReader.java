package io.millrace.partition.log;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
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
    private final ReadHandles handles;
    private final Supplier<LogView> current;

    LogReader(Storage storage, LogSettings settings, OffsetReader offsets, Supplier<LogView> current) {
        this.storage = storage;
        this.settings = settings;
        this.offsets = offsets;
        this.handles = new ReadHandles(storage);
        this.current = current;
    }

    private interface Reading<T> {
        T from(LogView view) throws IOException;
    }

    private interface SegmentReading<T> {
        T from(StorageFile file, SparseIndex sparse) throws IOException;
    }

    List<Entry> read(long from, long toInclusive, int maxBytes) throws IOException {
        return consistently(from, view -> {
            long to = Math.min(toInclusive, view.last().index());
            List<Entry> found = new ArrayList<>();
            long next = from;
            long budget = maxBytes;
            while (next <= to && (found.isEmpty() || budget > 0)) {
                int number = view.segmentOf(next);
                long until = Math.min(to, view.lastIndexOf(number));
                long first = next;
                long left = budget;
                budget = in(
                        view.segments().get(number),
                        (file, sparse) ->
                                collect(view.segments().get(number), file, sparse, first, until, left, found));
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
        long left = budget;
        while (frames.index() <= to) {
            require(segment, frames, frames.header() && !frames.isMark());
            if (!found.isEmpty() && frames.payloadBytes() > left) {
                break;
            }
            require(segment, frames, frames.body());
            found.add(frames.entry());
            left -= frames.payloadBytes();
            frames.advance();
        }
        return left;
    }

    long nextOffsetAt(long index) throws IOException {
        return consistently(index + 1, view -> {
            if (index == view.last().index()) {
                return view.nextOffset();
            }
            if (index > view.last().index()) {
                throw new IllegalArgumentException("entry " + index + " is beyond the end of the log at " + view.last());
            }
            Segment following = view.segments().get(view.segmentOf(index + 1));
            if (following.firstIndex() == index + 1) {
                return following.header().baseOffset();
            }
            return in(following, (file, sparse) -> {
                FrameReader frames = framesFor(following, file, sparse, index, settings.indexIntervalBytes());
                require(following, frames, frames.header() && frames.body() && !frames.isMark());
                return frames.nextOffset();
            });
        });
    }

    long indexOfOffset(long offset) throws IOException {
        return consistently(current.get().firstIndex(), view -> {
            if (offset >= view.nextOffset()) {
                throw new IllegalArgumentException(
                        "offset " + offset + " is not in the log, whose next offset is " + view.nextOffset());
            }
            if (offset < view.logStartOffset()) {
                throw new EntriesUnavailableException(
                        "Offset " + offset + " has been deleted; the log starts at " + view.logStartOffset());
            }
            int number = view.segmentOfOffset(offset);
            Segment segment = view.segments().get(number);
            return in(segment, (file, sparse) -> {
                int slot = sparse.floorOfOffset(offset);
                FrameReader frames = framesAt(segment, file, sparse, slot, settings.indexIntervalBytes());
                while (frames.index() <= view.lastIndexOf(number)) {
                    require(segment, frames, frames.header() && frames.body() && !frames.isMark());
                    if (frames.nextOffset() > offset) {
                        return frames.index();
                    }
                    frames.advance();
                }
                throw damaged(segment, frames, "no entry contains offset " + offset);
            });
        });
    }

    /**
     * Returns a slice of one segment, starting at the entry that contains the offset. It ends before an entry that
     * would exceed {@code maxBytes} or make the average payload too small.
     *
     * @return empty if there is no such slice or the first frame is invalid; a normal read then reports the error
     */
    Optional<FileSlice> slice(long offset, long toInclusive, int maxBytes) throws IOException {
        return consistently(current.get().firstIndex(), view -> {
            if (offset < view.logStartOffset() || offset >= view.nextOffset()) {
                return Optional.empty();
            }
            int number = view.segmentOfOffset(offset);
            Segment segment = view.segments().get(number);
            long until = Math.min(toInclusive, view.lastIndexOf(number));
            return in(segment, (file, sparse) -> slice(segment, file, sparse, offset, until, maxBytes));
        });
    }

    boolean has(Segment segment) {
        return current.get().segments().contains(segment);
    }

    /**
     * Opens the segment's file. Returns null if the segment has left the log, because its file name may have been
     * reused.
     */
    ReadHandles.@Nullable Handle open(Segment segment) throws IOException {
        if (!has(segment)) {
            return null;
        }
        ReadHandles.Handle handle = handles.acquire(segment);
        if (has(segment)) {
            return handle;
        }
        handles.release(handle);
        return null;
    }

    void release(ReadHandles.Handle handle) throws IOException {
        handles.release(handle);
    }

    private Optional<FileSlice> slice(
            Segment segment, StorageFile file, SparseIndex sparse, long offset, long until, int maxBytes)
            throws IOException {
        SparseIndex.Slot from = slotOrStart(segment, sparse, sparse.floorOfOffset(offset));
        ByteBuffer buffer = BufferPool.SHARED.borrow();
        try {
            FrameCheck frames =
                    new FrameCheck(file, segment.header(), from.position(), from.index(), segment.end(), buffer);
            List<FileSlice.Range> ranges = new ArrayList<>();
            long baseOffset = from.offsetBefore();
            long nextOffset = baseOffset;
            int left = maxBytes;
            while (frames.index() <= until && frames.header()) {
                boolean data = frames.type() == EntryType.DATA.code();
                boolean wanted = data && frames.nextOffset() > offset;
                int average = (maxBytes - left + frames.payloadBytes()) / (ranges.size() + 1);
                boolean full = wanted && (average < SLICED_BYTES_MIN || frames.payloadBytes() > left);
                if (full || !frames.body()) {
                    break;
                }
                if (wanted) {
                    ranges.add(new FileSlice.Range(frames.payloadPosition(), frames.payloadBytes()));
                    left -= frames.payloadBytes();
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
            BufferPool.SHARED.giveBack(buffer);
        }
    }

    OptionalLong indexOfTimestamp(long timestamp) throws IOException {
        return consistently(current.get().firstIndex(), view -> {
            for (int number = 0; number < view.segments().size(); number++) {
                Segment segment = view.segments().get(number);
                if (segment.maxTimestamp() < timestamp) {
                    continue;
                }
                long until = view.lastIndexOf(number);
                OptionalLong found = in(segment, (file, sparse) -> {
                    int slot = sparse.floorOfTimestamp(timestamp);
                    FrameReader frames = framesAt(segment, file, sparse, slot, settings.indexIntervalBytes());
                    while (frames.index() <= until) {
                        require(segment, frames, frames.header() && frames.body() && !frames.isMark());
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

    /** Closes the cached read handles. Reads in progress can finish first. */
    void forgetFiles() throws IOException {
        handles.retireAll();
    }

    /**
     * Returns the sparse index of a segment. It is taken from memory or from the index file, or else rebuilt from the
     * frames.
     */
    SparseIndex sparseOf(Segment segment, StorageFile file) throws IOException {
        SparseIndex sparse = segment.sparseIfInMemory();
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
            segment.remember(rebuilt);
            return rebuilt;
        }
        segment.remember(index.sparse());
        return index.sparse();
    }

    /** Returns a reader positioned at the given entry. Neither its frame nor the skipped frames have been verified. */
    FrameReader framesFor(Segment segment, StorageFile file, SparseIndex sparse, long index, int chunkBytes)
            throws IOException {
        FrameReader frames = framesAt(segment, file, sparse, sparse.floorOfIndex(index), chunkBytes);
        while (frames.index() < index) {
            // Skipping uses only the lengths. That is safe because the checksum of the target entry covers its index
            // and position.
            require(segment, frames, frames.header());
            frames.advance();
        }
        return frames;
    }

    private static FrameReader framesAt(
            Segment segment, StorageFile file, SparseIndex sparse, int slotNumber, int chunkBytes) {
        SparseIndex.Slot from = slotOrStart(segment, sparse, slotNumber);
        return new FrameReader(file, segment.header(), from.position(), from.index(), segment.end(), chunkBytes);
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

    private <T> T in(Segment segment, SegmentReading<T> reading) throws IOException {
        ReadHandles.Handle handle = handles.acquire(segment);
        try {
            return reading.from(handle.file(), sparseOf(segment, handle.file()));
        } finally {
            handles.release(handle);
        }
    }

    private <T> T consistently(long firstNeeded, Reading<T> reading) throws IOException {
        for (int attempt = 1; ; attempt++) {
            LogView view = current.get();
            checkNotTrimmed(firstNeeded, view);
            try {
                T result = reading.from(view);
                checkSameHistory(view);
                return result;
            } catch (ClosedByInterruptException interrupted) {
                handles.retireAll();
                throw interrupted;
            } catch (ClosedChannelException closedByAnother) {
                // Another reader was interrupted, or a truncation retired the file. Reopen it and retry.
                checkSameHistory(view);
                handles.retireAll();
                if (attempt == ATTEMPTS_MAX) {
                    throw closedByAnother;
                }
            } catch (IOException | RuntimeException e) {
                // The failure may have been caused by a concurrent truncation.
                checkSameHistory(view);
                checkNotTrimmed(firstNeeded, current.get());
                throw e;
            }
        }
    }

    private void checkSameHistory(LogView view) throws EntriesUnavailableException {
        if (current.get().history() != view.history()) {
            throw new EntriesUnavailableException("The log in " + storage + " was truncated while it was being read");
        }
    }

    private void checkNotTrimmed(long index, LogView view) throws EntriesUnavailableException {
        if (index < view.firstIndex()) {
            throw new EntriesUnavailableException("Entry " + index + " is no longer in the log in " + storage + "; the first entry is " + view.firstIndex());
        }
    }

    private void require(Segment segment, FrameReader frames, boolean good) throws LogCorruptedException {
        if (!good) {
            throw damaged(segment, frames, frames.problem());
        }
    }

    private LogCorruptedException damaged(Segment segment, FrameReader frames, String what) {
        return new LogCorruptedException(storage, segment.fileName(), frames.position(), frames.index(), what);
    }
}
