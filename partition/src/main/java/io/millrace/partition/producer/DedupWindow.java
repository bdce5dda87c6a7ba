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
 * <p>A {@link HashSequence} holds every record from the first hashed one on, without gaps. Hash buckets chain through a
 * ring of links, from the newest record to the oldest:
 *
 * <pre>
 * buckets   ┌──────────────────────┐         the slot of a position is its low bits
 *           │                      ▼
 * ring   [ a ] [ b ] [ c ] [ a ] [ d ]
 *          ▲_________________│ older
 * </pre>
 *
 * <p>If a header identifies the records, the window is <em>sparse</em>: it holds only the records that have a hash. A
 * record's <em>position</em> is its offset in a dense window, and a local counter in a sparse one.
 */
final class DedupWindow {
    /** A placeholder that is in no chain and so never matches. */
    private static final ContentHash UNKNOWN = ContentHash.NONE;

    /** The time of an entry that has no digest. */
    private static final long NO_TIME = 0;

    private static final int CAPACITY_MIN = 16;
    /** The null link. Links are slot numbers plus one. */
    private static final int NONE = 0;

    /** Random, so that a producer cannot search for records that share a bucket. No result depends on it. */
    private static final long BUCKET_MULTIPLIER = UUID.randomUUID().getLeastSignificantBits() | 1;

    static final int RECORD_BYTES = 3 * 8;

    /**
     * The heap of a record, with the average spare capacity of its arrays and its part of a snapshot's copy, which all
     * replicas can take at the same time.
     */
    private static final int RECORD_HEAP_BYTES = 64;

    /** The heap of a record that is not in the log yet: its hash, its entry in a map, and its part of the digest. */
    static final int PROPOSED_HEAP_BYTES = 128;

    /** The next position and the time after the entry at {@code index}, and the offset before which it evicts. */
    private record Mark(long index, long end, long millis, long evictionOffset) {}

    private final DedupBounds bounds;
    private final boolean isSparse;
    private HashSequence records = new HashSequence();

    /** The link to the next older record in the same bucket. */
    private int[] older;
    /** The link to the newest record in each bucket. */
    private int[] buckets;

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
            return isSparse || !bounds.forgetsAfter(nextOffset - proposedAt)
                    ? OptionalLong.of(proposedAt)
                    : OptionalLong.empty();
        }
        OptionalLong found = latestPosition(hash);
        return found.isPresent()
                        && !bounds.forgetsAfter((isSparse ? records.end() : nextOffset) - found.getAsLong())
                        && isRecent(found.getAsLong(), nowMillis)
                ? OptionalLong.of(records.offset(found.getAsLong()))
                : OptionalLong.empty();
    }

    /** A record stamped far in the future is also outside the window, because the clock was wrong then. */
    private boolean isRecent(long position, long nowMillis) {
        return Math.abs(nowMillis - records.millis(position)) <= bounds.millis();
    }

    /** Returns whether a request must wait, because it has a new record, and the window cannot forget an old one. */
    boolean refuses(List<ContentHash> hashes, long nextOffset, long nowMillis) {
        long free = (long) bounds.records() - proposed.size();
        return bounds.isPromised()
                && (free <= 0 || (size() >= free && isRecent(records.end() - free, nowMillis)))
                && hashes.stream()
                        .anyMatch(hash -> !hash.equals(UNKNOWN)
                                && find(hash, nextOffset, nowMillis).isEmpty());
    }

    /** Returns the offset from which the hashes must not be evicted, or {@link Long#MAX_VALUE} if all may be. */
    long promisedOffset(long nowMillis) {
        for (long position = records.first(); bounds.isPromised() && position < records.end(); position++) {
            if (isRecent(position, nowMillis)) {
                return records.offset(position);
            }
        }
        return Long.MAX_VALUE;
    }

    boolean hasRecordsBefore(long offset) {
        return size() > 0 && records.offset(records.first()) < offset;
    }

    /** Returns the offset of the newest known record with this hash, ignoring the window limits. */
    OptionalLong latest(ContentHash hash) {
        Long proposedAt = proposed.get(hash);
        if (proposedAt != null) {
            return OptionalLong.of(proposedAt);
        }
        OptionalLong found = latestPosition(hash);
        return found.isPresent() ? OptionalLong.of(records.offset(found.getAsLong())) : found;
    }

    private OptionalLong latestPosition(ContentHash hash) {
        for (int slot = buckets[bucket(hash)]; slot != NONE; slot = older[slot - 1]) {
            if (records.hash(positionAt(slot - 1)).equals(hash)) {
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
            if (size() == 0) {
                records.restartAt(baseOffset);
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
        long atMillis = NO_TIME;
        while (count == 0 && size() > 0) { // The window cannot span the gaps of an import, so it starts again.
            removeEarliest();
        }
        if (isSparse) {
            mark(index, atMillis);
            return;
        }
        if (size() == 0) {
            records.restartAt(baseOffset + count);
        } else {
            requireEnd(baseOffset);
            atMillis = records.millis(records.end() - 1); // their time is unknown too, so reuse the previous one
            for (int i = 0; i < count; i++) {
                add(UNKNOWN, baseOffset + i, atMillis);
            }
        }
        mark(index, atMillis);
    }

    /** The end of an empty window is not recorded, because a truncation can leave it beyond the end of the log. */
    private void mark(long index, long atMillis) {
        uncommitted.add(new Mark(index, size() == 0 ? 0 : records.end(), atMillis, Eviction.NO_OFFSET));
    }

    /** Applies an uncommitted {@link Eviction} entry, which takes effect when it is committed. */
    void onEviction(long index, long offset) {
        uncommitted.add(new Mark(index, size() == 0 ? 0 : records.end(), NO_TIME, offset));
    }

    /** Returns an estimate of the heap that the records take. */
    long heapBytes() {
        return (long) RECORD_HEAP_BYTES * size() + (long) PROPOSED_HEAP_BYTES * proposed.size();
    }

    /** Returns the part of {@link #heapBytes} that an eviction at this offset would free. */
    long evictableBytes(long offset) {
        long from = records.first();
        long to = records.end();
        while (from < to) { // a binary search for the first record that stays
            long middle = from + (to - from) / 2;
            if (records.offset(middle) < offset) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        return RECORD_HEAP_BYTES * (from - records.first());
    }

    boolean isSparse() {
        return isSparse;
    }

    /** Returns whether each new record displaces an old one. */
    boolean isFull() {
        return bounds.forgetsAfter(size() + 1L);
    }

    private void requireEnd(long baseOffset) {
        if (baseOffset != records.end()) {
            throw new IllegalStateException(
                    "broken invariant: records start at offset " + baseOffset + ", expected " + records.end());
        }
    }

    void onTruncated(long fromIndex) {
        while (!uncommitted.isEmpty() && uncommitted.getLast().index() >= fromIndex) {
            uncommitted.removeLast();
        }
        long until =
                uncommitted.isEmpty() ? committedEnd : uncommitted.getLast().end();
        while (records.end() > Math.max(records.first(), until)) {
            removeLatest();
        }
    }

    void onCommitted(long index) {
        while (!uncommitted.isEmpty() && uncommitted.getFirst().index() <= index) {
            Mark mark = uncommitted.removeFirst();
            committedEnd = mark.end();
            while (records.first() < committedEnd
                    && (records.hash(records.first()).equals(UNKNOWN) || isTooOld(mark))) {
                removeEarliest();
            }
        }
        if (older.length > CAPACITY_MIN && size() < older.length / 3) {
            resize(Math.max(CAPACITY_MIN, 2 * Integer.highestOneBit(size())));
        }
    }

    private boolean isTooOld(Mark now) {
        long ageMillis = now.millis() - records.millis(records.first());
        // No number of records displaces a promised one, so one from a wrong clock would keep all later ones.
        boolean isFromTheFuture = bounds.isPromised() && now.millis() != NO_TIME && -ageMillis > bounds.millis();
        return hasRecordsBefore(now.evictionOffset())
                || bounds.forgetsAfter(now.end() - records.first())
                || ageMillis > bounds.millis()
                || isFromTheFuture;
    }

    int size() {
        return records.size();
    }

    /** Returns a copy as of the last committed entry. */
    DedupWindow committedCopy() {
        DedupWindow copy = new DedupWindow(bounds, isSparse);
        long end = Math.clamp(committedEnd, records.first(), records.end());
        copy.records = records.copyBefore(end);
        copy.older = older.clone();
        copy.buckets = buckets.clone();
        copy.committedEnd = committedEnd;
        for (long position = records.end() - 1; position >= end; position--) {
            copy.unchainNewest(records.hash(position), position);
        }
        return copy;
    }

    int sizeInBytes() {
        return DedupBounds.BYTES + 4 + RECORD_BYTES * size() + 8 * (isSparse ? size() : 1);
    }

    void writeTo(ByteWriter to) {
        bounds.writeTo(to);
        if (!isSparse) {
            to.put(size() == 0 ? 0 : records.first(), 8); // An empty window's start depends on past truncations.
        }
        to.put(size(), 4);
        for (long position = records.first(); position < records.end(); position++) {
            ContentHash hash = records.hash(position);
            to.put(hash.high(), 8);
            to.put(hash.low(), 8);
            if (isSparse) {
                to.put(records.offset(position), 8);
            }
            to.put(records.millis(position), 8);
        }
    }

    /** Reads the window data that follows the bounds. The result is sparse if the data or the bounds are. */
    static DedupWindow readFrom(ByteReader from, DedupBounds bounds, boolean isStoredSparse) {
        DedupWindow window =
                new DedupWindow(bounds, isStoredSparse || bounds.header().isPresent());
        long nextOffset = isStoredSparse ? 0 : from.get(8);
        window.records.restartAt(nextOffset);
        for (long remaining = from.count(RECORD_BYTES); remaining > 0; remaining--) {
            ContentHash hash = new ContentHash(from.get(8), from.get(8));
            long offset = isStoredSparse ? from.get(8) : nextOffset++;
            window.add(hash, offset, from.get(8));
        }
        window.committedEnd = window.records.end();
        return window;
    }

    // Hash chains

    private void add(ContentHash hash, long offset, long atMillis) {
        if (isSparse && hash.equals(UNKNOWN)) {
            return;
        }
        if (size() == older.length) {
            resize(Math.multiplyExact(2, older.length));
        }
        records.add(hash, offset, atMillis);
        chain(hash, records.end() - 1);
    }

    private void chain(ContentHash hash, long position) {
        if (!hash.equals(UNKNOWN)) {
            older[slot(position)] = buckets[bucket(hash)];
            buckets[bucket(hash)] = slot(position) + 1;
        }
    }

    private void removeLatest() {
        unchainNewest(records.hash(records.end() - 1), records.end() - 1);
        records.removeLast();
    }

    /** The newest record is always the head of its chain. */
    private void unchainNewest(ContentHash hash, long position) {
        if (!hash.equals(UNKNOWN)) {
            buckets[bucket(hash)] = older[slot(position)];
        }
    }

    /** Removes the oldest record, which is always the tail of its chain. */
    private void removeEarliest() {
        int slot = slot(records.first());
        ContentHash hash = records.hash(records.first());
        records.removeFirst();
        if (hash.equals(UNKNOWN)) {
            return;
        }
        int bucket = bucket(hash);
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
        older = new int[capacity];
        buckets = new int[capacity];
        for (long position = records.first(); position < records.end(); position++) {
            chain(records.hash(position), position);
        }
    }

    private int slot(long position) {
        return (int) (position & (older.length - 1));
    }

    /** Returns the position of the record in an occupied slot. */
    private long positionAt(int slot) {
        return records.first() + (slot - records.first() & (older.length - 1));
    }

    private int bucket(ContentHash hash) {
        return (int) ((hash.low() * BUCKET_MULTIPLIER) >>> Integer.SIZE) & (buckets.length - 1);
    }
}
