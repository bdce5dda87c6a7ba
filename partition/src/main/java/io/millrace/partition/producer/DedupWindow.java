package io.millrace.partition.producer;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.UUID;

/**
 * The content hashes of a partition's latest records, which let a leader detect duplicates.
 *
 * <p>Like the {@link ProducerTable}, it is a deterministic function of the log and is updated on append, not on commit.
 * Truncated entries are rolled back. Old records are evicted when the entries that expire them are committed. Time
 * comes from the digests in the log; only a leader's lookup uses the time of its proposal.
 *
 * <p>The hashes are kept in a ring buffer indexed by offset. It holds every record from the first hashed one on,
 * without gaps. Hash buckets chain through the ring from the newest record to the oldest:
 *
 * <pre>
 * buckets   ┌──────────────────────┐         the slot of an offset is its low bits
 *           │                      ▼
 * ring   [ a ] [ b ] [ c ] [ a ] [ d ]       32 bytes per record, at most tripled by spare capacity
 *          ▲_________________│ older
 * </pre>
 *
 * <p>If a header identifies the records, the window is <em>sparse</em>: it holds only the records that have a hash, and
 * stores the offset of each. The ring is therefore indexed by <em>position</em>. That is a record's offset in a dense
 * window, and a local counter in a sparse one.
 */
final class DedupWindow {
    /** A placeholder that is in no chain and so never matches. */
    private static final ContentHash UNKNOWN = ContentHash.NONE;

    private static final int CAPACITY_MIN = 16;
    /** The null link. Links are slot numbers plus one. */
    private static final int NONE = 0;

    /** Random, so that a producer cannot search for records that share a bucket. No result depends on it. */
    private static final long BUCKET_MULTIPLIER = UUID.randomUUID().getLeastSignificantBits() | 1;

    static final int RECORD_BYTES = 3 * 8;

    /**
     * The heap of a record: 32 bytes and the average spare capacity of the ring, twice. The second is the copy for a
     * snapshot, which all replicas can take at the same time.
     */
    private static final int RECORD_HEAP_BYTES = 2 * 48;

    /** Like {@link #RECORD_HEAP_BYTES}, with 8 more bytes for the offset. */
    private static final int SPARSE_RECORD_HEAP_BYTES = 2 * 60;

    /** The heap of a record that is not in the log yet: its hash, its entry in a map, and its part of the digest. */
    static final int PROPOSED_HEAP_BYTES = 128;

    /** The next position and the time after the entry at {@code index}, and the offset before which it evicts. */
    private record Mark(long index, long end, long millis, long evictionOffset) {}

    private final DedupBounds bounds;
    private final boolean isSparse;
    /** The offset of each record. Empty unless the window is sparse. */
    private long[] offsets;

    private long[] high;
    private long[] low;
    private long[] millis;
    /** The link to the next older record in the same bucket. */
    private int[] older;
    /** The link to the newest record in each bucket. */
    private int[] buckets;

    private long first;
    private long end;
    private long committedEnd;
    /** One mark per uncommitted entry. */
    private final ArrayDeque<Mark> uncommitted = new ArrayDeque<>();
    /** The offsets of records that the leader has proposed but that are not in the log yet. */
    private final Map<ContentHash, Long> proposed = new HashMap<>();

    DedupWindow(DedupBounds bounds) {
        this(bounds, bounds.header().isPresent());
    }

    private DedupWindow(DedupBounds bounds, boolean isSparse) {
        this.bounds = bounds;
        this.isSparse = isSparse;
        this.offsets = new long[isSparse ? CAPACITY_MIN : 0];
        this.high = new long[CAPACITY_MIN];
        this.low = new long[CAPACITY_MIN];
        this.millis = new long[CAPACITY_MIN];
        this.older = new int[CAPACITY_MIN];
        this.buckets = new int[CAPACITY_MIN];
    }

    /**
     * Returns the offset of an identical record within the window.
     *
     * @param nextOffset the offset that the new record would get
     * @param nowMillis the time of the proposal
     */
    OptionalLong find(ContentHash hash, long nextOffset, long nowMillis) {
        Long proposedAt = proposed.get(hash);
        if (proposedAt != null) {
            // The proposed records of a sparse window have no position yet, so they do not count toward its size.
            return isSparse || nextOffset - proposedAt <= bounds.records()
                    ? OptionalLong.of(proposedAt)
                    : OptionalLong.empty();
        }
        OptionalLong found = latestPosition(hash);
        if (found.isEmpty() || (isSparse ? end : nextOffset) - found.getAsLong() > bounds.records()) {
            return OptionalLong.empty();
        }
        // A record stamped far in the future is also outside the window, because the clock was wrong then.
        return Math.abs(nowMillis - millis[slot(found.getAsLong())]) <= bounds.millis()
                ? OptionalLong.of(offsetOf(found.getAsLong()))
                : OptionalLong.empty();
    }

    /** Returns the offset of the newest known record with this hash, ignoring the window limits. */
    OptionalLong latest(ContentHash hash) {
        Long proposedAt = proposed.get(hash);
        if (proposedAt != null) {
            return OptionalLong.of(proposedAt);
        }
        OptionalLong found = latestPosition(hash);
        return found.isPresent() ? OptionalLong.of(offsetOf(found.getAsLong())) : found;
    }

    private OptionalLong latestPosition(ContentHash hash) {
        for (int slot = buckets[bucket(hash)]; slot != NONE; slot = older[slot - 1]) {
            if (high[slot - 1] == hash.high() && low[slot - 1] == hash.low()) {
                return OptionalLong.of(positionAt(slot - 1));
            }
        }
        return OptionalLong.empty();
    }

    /** Records a proposed record and the offset it gets if it reaches the log. */
    void propose(ContentHash hash, long offset) {
        if (!hash.equals(UNKNOWN)) {
            proposed.put(hash, offset);
        }
    }

    void abandonProposed() {
        proposed.clear();
    }

    /** Applies an uncommitted entry. An entry without hashes only advances the time. */
    void onAppended(long index, long atMillis, long baseOffset, List<ContentHash> hashes) {
        if (!hashes.isEmpty() && !isSparse) {
            if (first == end) {
                first = baseOffset;
                end = baseOffset;
                committedEnd = baseOffset;
            }
            requireEnd(baseOffset);
        }
        long offset = baseOffset;
        for (ContentHash hash : hashes) {
            proposed.remove(hash, offset);
            add(hash, offset++, atMillis);
        }
        mark(index, atMillis);
    }

    /** Applies an entry whose records have no hashes. They never match, and count only in a dense window. */
    void onAppendedUnhashed(long index, long baseOffset, int count) {
        long atMillis = 0;
        while (count == 0 && first < end) { // The ring cannot span the gaps of an import, so it starts again.
            removeEarliest();
        }
        if (isSparse) {
            mark(index, atMillis);
            return;
        }
        if (first == end) {
            first = baseOffset + count;
            end = first;
        } else {
            requireEnd(baseOffset);
            atMillis = millis[slot(end - 1)]; // their time is unknown too, so reuse the previous one
            for (int i = 0; i < count; i++) {
                add(UNKNOWN, baseOffset + i, atMillis);
            }
        }
        mark(index, atMillis);
    }

    /** The end of an empty window is not recorded, because a truncation can leave it beyond the end of the log. */
    private void mark(long index, long atMillis) {
        uncommitted.add(new Mark(index, first == end ? 0 : end, atMillis, Eviction.NO_OFFSET));
    }

    /** Applies an uncommitted {@link Eviction} entry, which takes effect when it is committed. */
    void onEviction(long index, long offset) {
        uncommitted.add(new Mark(index, first == end ? 0 : end, 0, offset));
    }

    /** Returns an estimate of the heap that the records take. */
    long heapBytes() {
        return recordHeapBytes() * size() + (long) PROPOSED_HEAP_BYTES * proposed.size();
    }

    /** Returns the part of {@link #heapBytes} that an eviction at this offset would free. */
    long evictableBytes(long offset) {
        long from = first;
        long to = end;
        while (from < to) { // a binary search for the first record that stays
            long middle = from + (to - from) / 2;
            if (offsetOf(middle) < offset) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        return recordHeapBytes() * (from - first);
    }

    private long recordHeapBytes() {
        return isSparse ? SPARSE_RECORD_HEAP_BYTES : RECORD_HEAP_BYTES;
    }

    boolean isSparse() {
        return isSparse;
    }

    boolean isFull() {
        return size() >= bounds.records();
    }

    private void requireEnd(long baseOffset) {
        if (baseOffset != end) {
            throw new IllegalStateException(
                    "broken invariant: records start at offset " + baseOffset + ", expected " + end);
        }
    }

    void onTruncated(long fromIndex) {
        while (!uncommitted.isEmpty() && uncommitted.getLast().index() >= fromIndex) {
            uncommitted.removeLast();
        }
        long until =
                uncommitted.isEmpty() ? committedEnd : uncommitted.getLast().end();
        while (end > Math.max(first, until)) {
            removeLatest();
        }
    }

    void onCommitted(long index) {
        while (!uncommitted.isEmpty() && uncommitted.getFirst().index() <= index) {
            Mark mark = uncommitted.removeFirst();
            committedEnd = mark.end();
            while (first < committedEnd && (isUnknown(slot(first)) || isTooOld(mark))) {
                removeEarliest();
            }
        }
        if (high.length > CAPACITY_MIN && size() < high.length / 3) {
            resize(Math.max(CAPACITY_MIN, 2 * Integer.highestOneBit(size())));
        }
    }

    private boolean isTooOld(Mark now) {
        return offsetOf(first) < now.evictionOffset()
                || now.end() - first > bounds.records()
                || now.millis() - millis[slot(first)] > bounds.millis();
    }

    int size() {
        return (int) (end - first);
    }

    /** Returns a copy as of the last committed entry. */
    DedupWindow committedCopy() {
        DedupWindow copy = new DedupWindow(bounds, isSparse);
        copy.offsets = offsets.clone();
        copy.high = high.clone();
        copy.low = low.clone();
        copy.millis = millis.clone();
        copy.older = older.clone();
        copy.buckets = buckets.clone();
        copy.first = first;
        copy.end = end;
        copy.committedEnd = committedEnd;
        copy.onTruncated(Long.MIN_VALUE);
        return copy;
    }

    int sizeInBytes() {
        return DedupBounds.BYTES + 4 + RECORD_BYTES * size() + 8 * (isSparse ? size() : 1);
    }

    void writeTo(ByteWriter to) {
        bounds.writeTo(to);
        if (!isSparse) {
            to.put(size() == 0 ? 0 : first, 8); // An empty window's start depends on past truncations.
        }
        to.put(size(), 4);
        for (long position = first; position < end; position++) {
            to.put(high[slot(position)], 8);
            to.put(low[slot(position)], 8);
            if (isSparse) {
                to.put(offsetOf(position), 8);
            }
            to.put(millis[slot(position)], 8);
        }
    }

    /** Reads the window data that follows the bounds. The result is sparse if the data or the bounds are. */
    static DedupWindow readFrom(ByteReader from, DedupBounds bounds, boolean isStoredSparse) {
        DedupWindow window =
                new DedupWindow(bounds, isStoredSparse || bounds.header().isPresent());
        long nextOffset = isStoredSparse ? 0 : from.get(8);
        window.first = nextOffset;
        window.end = nextOffset;
        for (long remaining = from.count(RECORD_BYTES); remaining > 0; remaining--) {
            ContentHash hash = new ContentHash(from.get(8), from.get(8));
            long offset = isStoredSparse ? from.get(8) : nextOffset++;
            window.add(hash, offset, from.get(8));
        }
        window.committedEnd = window.end;
        return window;
    }

    // Ring buffer

    private void add(ContentHash hash, long offset, long atMillis) {
        if (isSparse && hash.equals(UNKNOWN)) {
            return;
        }
        if (size() == high.length) {
            resize(Math.multiplyExact(2, high.length));
        }
        int slot = slot(end++);
        high[slot] = hash.high();
        low[slot] = hash.low();
        millis[slot] = atMillis;
        if (isSparse) {
            offsets[slot] = offset;
        }
        chain(slot);
    }

    private boolean isUnknown(int slot) {
        return high[slot] == UNKNOWN.high() && low[slot] == UNKNOWN.low();
    }

    private void chain(int slot) {
        if (isUnknown(slot)) {
            return;
        }
        int bucket = bucket(new ContentHash(high[slot], low[slot]));
        older[slot] = buckets[bucket];
        buckets[bucket] = slot + 1;
    }

    /** Removes the newest record, which is always the head of its chain. */
    private void removeLatest() {
        int slot = slot(--end);
        if (isUnknown(slot)) {
            return;
        }
        buckets[bucket(new ContentHash(high[slot], low[slot]))] = older[slot];
    }

    /** Removes the oldest record, which is always the tail of its chain. */
    private void removeEarliest() {
        int slot = slot(first++);
        if (isUnknown(slot)) {
            return;
        }
        int bucket = bucket(new ContentHash(high[slot], low[slot]));
        if (buckets[bucket] == slot + 1) {
            buckets[bucket] = NONE;
            return;
        }
        int before = buckets[bucket] - 1;
        while (older[before] != slot + 1) {
            before = older[before] - 1;
        }
        older[before] = NONE;
    }

    private void resize(int capacity) {
        DedupWindow resized = new DedupWindow(bounds, isSparse);
        resized.offsets = new long[isSparse ? capacity : 0];
        resized.high = new long[capacity];
        resized.low = new long[capacity];
        resized.millis = new long[capacity];
        resized.older = new int[capacity];
        resized.buckets = new int[capacity];
        resized.first = first;
        resized.end = first;
        for (long position = first; position < end; position++) {
            int slot = slot(position);
            resized.add(new ContentHash(high[slot], low[slot]), offsetOf(position), millis[slot]);
        }
        offsets = resized.offsets;
        high = resized.high;
        low = resized.low;
        millis = resized.millis;
        older = resized.older;
        buckets = resized.buckets;
    }

    private int slot(long position) {
        return (int) (position & (high.length - 1));
    }

    private long offsetOf(long position) {
        return isSparse ? offsets[slot(position)] : position;
    }

    /** Returns the position of the record in an occupied slot. */
    private long positionAt(int slot) {
        return first + (slot - first & (high.length - 1));
    }

    private int bucket(ContentHash hash) {
        return (int) ((hash.low() * BUCKET_MULTIPLIER) >>> Integer.SIZE) & (buckets.length - 1);
    }
}
