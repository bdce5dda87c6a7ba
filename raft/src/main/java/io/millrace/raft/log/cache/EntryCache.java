package io.millrace.raft.log.cache;

import io.millrace.common.memory.LargeArrays;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A cache of the most recent contiguous entries of one replica, so that tail reads do not touch the disk. Its size is
 * limited by a budget that it shares with other caches. Entries pinned by {@link #pinFrom} are exempt from the limits,
 * because they are not on disk yet and the disk may still hold different entries at their indexes.
 *
 * <p>One thread adds and removes entries, other caches may trigger eviction, and any number of threads may read. The
 * lock is held only to copy a few references and never during I/O. An empty cache holds no arrays.
 */
public final class EntryCache {
    /** The approximate memory overhead of an entry in addition to its payload. */
    private static final int ENTRY_OVERHEAD_BYTES = 96;

    /** An unknown next offset. It is derived from the next record that is appended. */
    public static final long UNKNOWN = -1;

    /** Enough that the first consumer of a quiet partition needs no disk read. */
    static final int KEPT_BYTES = 8 << 10;

    private static final int SLOTS_MIN = 16;
    private static final @Nullable Entry[] NO_ENTRIES = new Entry[0];
    private static final long[] NO_OFFSETS = new long[0];

    private final CacheBudget budget;
    private final OffsetReader offsets;

    /** Two ring buffers of the same power-of-two length. The entry with index i is in slot i modulo that length. */
    private @Nullable Entry[] entries = NO_ENTRIES;

    private long[] nextOffsets = NO_OFFSETS;

    private long firstIndex;
    private int count;
    private long sizeBytes;
    /** Entries from this index on are never evicted. */
    private long pinnedFrom = Long.MAX_VALUE;

    private long pinnedBytes;

    /** The offset of the first record in or after the first cached entry. */
    private long baseOffset;

    private long nextOffset;

    /**
     * Creates an empty cache.
     *
     * @param budget the budget; even the most recent entry is evicted if it alone exceeds the limit
     * @param nextOffset the offset of the first record that will be added, or {@link #UNKNOWN}
     */
    public EntryCache(CacheBudget budget, OffsetReader offsets, long nextOffset) {
        this.budget = budget;
        this.offsets = offsets;
        this.nextOffset = nextOffset;
    }

    /**
     * Adds entries that were appended to the log, evicting the oldest entries as needed.
     *
     * @throws IllegalArgumentException if they do not directly follow the cached entries
     */
    public void append(List<Entry> appended) {
        synchronized (this) {
            appended.forEach(this::append);
        }
        budget.onSizeChanged(this);
    }

    private void append(Entry entry) {
        if (count > 0 && entry.index() != firstIndex + count) {
            throw new IllegalArgumentException(
                    "entry " + entry.index() + " does not follow " + (firstIndex + count - 1));
        }
        if (entry.type() == EntryType.DATA && nextOffset == UNKNOWN) {
            initNextOffset(offsets.baseOffset(entry.payload()));
        }
        if (count == 0) {
            firstIndex = entry.index();
            baseOffset = nextOffset;
        }
        if (entry.type() == EntryType.DATA) {
            nextOffset = offsets.nextOffset(entry.payload(), nextOffset);
        }
        if (count == entries.length) {
            resize(Math.max(SLOTS_MIN, count * 2));
        }
        int slot = slotOf(entry.index());
        entries[slot] = entry;
        nextOffsets[slot] = nextOffset;
        count++;
        sizeBytes += costOf(entry);
        pinnedBytes += entry.index() >= pinnedFrom ? costOf(entry) : 0;
        shrinkTo(budget.limits().bytesPerCache());
    }

    /** Sets the offset of all cached entries. None of them has a record, or the offset would already be known. */
    private void initNextOffset(long offset) {
        nextOffset = offset;
        baseOffset = offset;
        for (long index = firstIndex; index < firstIndex + count; index++) {
            nextOffsets[slotOf(index)] = offset;
        }
    }

    /**
     * Returns entries of the range, as many as fit into {@code maxBytes} of payload but at least one. Returns empty if
     * the first entry is not cached.
     */
    public synchronized Optional<List<Entry>> read(long from, long toInclusive, int maxBytes) {
        if (!isCached(from) || toInclusive < from) {
            return Optional.empty();
        }
        long to = Math.min(toInclusive, firstIndex + count - 1);
        List<Entry> found = new ArrayList<>((int) Math.min(to - from + 1, 64));
        long remainingBytes = maxBytes;
        for (long index = from; index <= to; index++) {
            Entry entry = entryAt(index);
            remainingBytes -= entry.payload().sizeBytes();
            if (remainingBytes < 0 && !found.isEmpty()) {
                break;
            }
            found.add(entry);
        }
        return Optional.of(found);
    }

    /** Returns the index of the entry that contains the offset, or empty if that entry is not cached. */
    public synchronized OptionalLong indexOfOffset(long offset) {
        if (count == 0 || offset >= nextOffset || offset < baseOffset) {
            return OptionalLong.empty();
        }
        long low = firstIndex;
        long high = firstIndex + count - 1;
        while (low < high) { // find the first entry whose records end after the offset
            long middle = (low + high) >>> 1;
            if (nextOffsets[slotOf(middle)] > offset) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return OptionalLong.of(low);
    }

    /** Returns the offset after the last record up to the given index, or empty if that entry is not cached. */
    public synchronized OptionalLong nextOffsetAt(long index) {
        return isCached(index) && nextOffsets[slotOf(index)] != UNKNOWN
                ? OptionalLong.of(nextOffsets[slotOf(index)])
                : OptionalLong.empty();
    }

    /** Returns the index of the oldest cached entry, or empty if the cache is empty. */
    public synchronized OptionalLong firstIndex() {
        return count > 0 ? OptionalLong.of(firstIndex) : OptionalLong.empty();
    }

    /** Pins all entries from this index on, regardless of their size, and unpins earlier entries. */
    public void pinFrom(long index) {
        synchronized (this) {
            pinnedFrom = index;
            pinnedBytes = 0;
            for (long pinned = Math.max(index, firstIndex); pinned < firstIndex + count; pinned++) {
                pinnedBytes += costOf(entryAt(pinned));
            }
            shrinkTo(budget.limits().bytesPerCache());
        }
        budget.onSizeChanged(this);
    }

    /** Removes all entries, including pinned ones. */
    public void clear() {
        synchronized (this) {
            pinnedFrom = Long.MAX_VALUE;
            evictUnpinned();
        }
        budget.onSizeChanged(this);
    }

    /** Evicts the unpinned entries up to an index, except for a few small ones. */
    void evictThrough(long index) {
        synchronized (this) {
            shrinkTo(KEPT_BYTES, index);
        }
        budget.onSizeChanged(this);
    }

    /** Evicts all unpinned entries to free memory for other caches. */
    synchronized void evictUnpinned() {
        shrinkTo(0);
    }

    /**
     * Removes the entries from the given index on, mirroring a truncation of the log.
     *
     * @param newNextOffset the log's next offset after the truncation, or {@link #UNKNOWN}
     */
    public void truncateFrom(long index, long newNextOffset) {
        synchronized (this) {
            while (count > 0 && firstIndex + count - 1 >= index) {
                long last = firstIndex + count - 1;
                sizeBytes -= costOf(entryAt(last));
                pinnedBytes -= last >= pinnedFrom ? costOf(entryAt(last)) : 0;
                entries[slotOf(last)] = null;
                count--;
            }
            nextOffset = newNextOffset;
            releaseIfEmpty();
        }
        budget.onSizeChanged(this);
    }

    /** Evicts the oldest entries until the size is at most {@code bytes} or only pinned entries remain. */
    private void shrinkTo(long bytes) {
        shrinkTo(bytes, Long.MAX_VALUE);
    }

    private void shrinkTo(long bytes, long lastIndex) {
        while (count > 0 && sizeBytes > bytes && firstIndex < pinnedFrom && firstIndex <= lastIndex) {
            sizeBytes -= costOf(entryAt(firstIndex));
            baseOffset = nextOffsets[slotOf(firstIndex)];
            entries[slotOf(firstIndex)] = null;
            firstIndex++;
            count--;
        }
        releaseIfEmpty();
    }

    /** Returns the size of the entries pinned by {@link #pinFrom}. */
    public synchronized long pinnedBytes() {
        return pinnedBytes;
    }

    /** Returns the size of the cached entries, including object overhead. */
    public synchronized long sizeBytes() {
        return sizeBytes;
    }

    private boolean isCached(long index) {
        return count > 0 && index >= firstIndex && index < firstIndex + count;
    }

    private Entry entryAt(long index) {
        Entry entry = entries[slotOf(index)];
        if (entry == null || entry.index() != index) {
            throw new IllegalStateException("entry " + index + " is missing from its cache slot");
        }
        return entry;
    }

    private int slotOf(long index) {
        return (int) index & (entries.length - 1);
    }

    private void resize(int slots) {
        @Nullable Entry[] oldEntries = entries;
        long[] oldOffsets = nextOffsets;
        entries = new Entry[slots];
        nextOffsets = new long[slots];
        for (long index = firstIndex; index < firstIndex + count; index++) {
            int old = (int) index & (oldEntries.length - 1);
            entries[slotOf(index)] = oldEntries[old];
            nextOffsets[slotOf(index)] = oldOffsets[old];
        }
    }

    private void releaseIfEmpty() {
        if (count == 0) {
            entries = NO_ENTRIES;
            nextOffsets = NO_OFFSETS;
        }
    }

    private static long costOf(Entry entry) {
        long bytes = entry.payload().sizeBytes();
        return ENTRY_OVERHEAD_BYTES + bytes + LargeArrays.wasteOf(bytes);
    }
}
