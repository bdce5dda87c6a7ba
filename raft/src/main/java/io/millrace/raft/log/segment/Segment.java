package io.millrace.raft.log.segment;

import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.TermStart;
import java.lang.ref.SoftReference;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory state of one segment. Only the log's writer modifies it. Readers use the header, the sparse index and
 * {@link #end()}, and never read beyond the view that the log has published.
 */
public final class Segment {
    private final SegmentHeader header;
    private final String fileName;

    /** Changed under its own lock, which readers take in {@link #termOf}. */
    private final List<TermStart> termStarts = new ArrayList<>(1);

    private final UnwrittenFrames unwritten = new UnwrittenFrames();
    private volatile long end = SegmentHeader.BYTES;
    private volatile long maxTimestamp = OffsetReader.NO_TIMESTAMP;
    private volatile LogPosition last;
    private volatile long nextOffset;

    /** A strong reference while the segment is active. The index of a sealed segment can be reloaded from its file. */
    private volatile @Nullable SparseIndex activeIndex = new SparseIndex();

    private volatile SoftReference<SparseIndex> sealedIndex = new SoftReference<>(null);

    public Segment(SegmentHeader header) {
        this.header = header;
        this.fileName = header.fileName();
        this.last = header.previous();
        this.nextOffset = header.baseOffset();
    }

    /** Adds the frame that starts at {@link #end()} to the segment. */
    public void add(
            long index,
            long term,
            long nextOffsetAfter,
            long timestamp,
            int frameBytes,
            SparseIndex sparse,
            int intervalBytes) {
        long position = end;
        int slots = sparse.count();
        if (slots == 0 || position - sparse.slot(slots - 1).position() >= intervalBytes) {
            sparse.add(index, nextOffset, maxTimestamp, position);
        }
        if (termStarts.isEmpty() || termStarts.get(termStarts.size() - 1).term() != term) {
            synchronized (termStarts) {
                termStarts.add(new TermStart(term, index));
            }
        }
        last = new LogPosition(index, term);
        nextOffset = nextOffsetAfter;
        maxTimestamp = Math.max(maxTimestamp, timestamp);
        end = position + frameBytes;
    }

    /** Restores the state that an index file describes, which may cover only a prefix of the segment. */
    public void restore(SegmentIndex index) {
        termStarts.clear();
        termStarts.addAll(index.termStarts());
        last = index.last();
        nextOffset = index.nextOffset();
        maxTimestamp = index.maxTimestamp();
        end = index.end();
        activeIndex = index.sparse();
    }

    /**
     * Returns the state of the segment just before the frame at the given slot of {@code sparse}, so that a scan can
     * resume there.
     */
    public Segment prefixBefore(int slotNumber, SparseIndex sparse) {
        Segment prefix = new Segment(header);
        if (slotNumber < 0) {
            return prefix;
        }
        SparseIndex.Slot slot = sparse.slot(slotNumber);
        for (TermStart start : termStarts) {
            if (start.firstIndex() < slot.index()) {
                prefix.termStarts.add(start);
                prefix.last = new LogPosition(slot.index() - 1, start.term());
            }
        }
        prefix.nextOffset = slot.offsetBefore();
        prefix.maxTimestamp = slot.maxTimestampBefore();
        prefix.end = slot.position();
        prefix.activeIndex = sparse.prefix(slotNumber);
        return prefix;
    }

    public SegmentIndex toIndex(SparseIndex sparse) {
        return new SegmentIndex(header.salt(), end, last, nextOffset, maxTimestamp, List.copyOf(termStarts), sparse);
    }

    public void seal() {
        SparseIndex sparse = cachedSparseIndex();
        activeIndex = null;
        if (sparse != null) {
            cacheSparseIndex(sparse);
        }
    }

    public void cacheSparseIndex(SparseIndex sparse) {
        sealedIndex = new SoftReference<>(sparse);
    }

    /** Returns the sparse index of the segment, which must not be sealed. */
    public SparseIndex activeSparseIndex() {
        SparseIndex sparse = activeIndex;
        if (sparse == null) {
            throw new IllegalStateException(fileName + " is sealed");
        }
        return sparse;
    }

    public @Nullable SparseIndex cachedSparseIndex() {
        SparseIndex sparse = activeIndex;
        return sparse == null ? sealedIndex.get() : sparse;
    }

    public SegmentHeader header() {
        return header;
    }

    public UnwrittenFrames unwritten() {
        return unwritten;
    }

    public String fileName() {
        return fileName;
    }

    public long firstIndex() {
        return header.firstIndex();
    }

    /** Returns the position of the next frame. */
    public long end() {
        return end;
    }

    public LogPosition last() {
        return last;
    }

    public boolean isEmpty() {
        return end == SegmentHeader.BYTES;
    }

    public long nextOffset() {
        return nextOffset;
    }

    public long maxTimestamp() {
        return maxTimestamp;
    }

    /** Returns where each term starts in this segment. The first entry always counts as a start. */
    public List<TermStart> termStarts() {
        return termStarts;
    }

    /** Returns the term of an entry of this segment. Thread-safe. */
    public long termOf(long index) {
        synchronized (termStarts) {
            int low = 0;
            for (int high = termStarts.size() - 1; low < high; ) {
                int middle = (low + high + 1) >>> 1;
                if (termStarts.get(middle).firstIndex() <= index) {
                    low = middle;
                } else {
                    high = middle - 1;
                }
            }
            return termStarts.get(low).term();
        }
    }

    public SegmentSummary summary() {
        return new SegmentSummary(firstIndex(), last.index(), header.baseOffset(), nextOffset, end, maxTimestamp);
    }
}
