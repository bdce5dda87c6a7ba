package io.millrace.raft.log.cache;

import io.millrace.common.memory.HeapBudget;
import io.millrace.raft.model.Entry;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * A read-ahead cache for consumers of old entries. The next entries are read from disk while the consumer processes the
 * previous ones. All replicas of a broker share a fixed number of slots, each holding one fetch. An unclaimed slot is
 * evicted only after many other requests, so that having more readers than slots does not cause everything to be read
 * twice.
 *
 * <p>Thread-safe.
 */
public final class ReadAheadCache {
    /** Sixteen keep a fast disk busy. A heap above 1 GiB gets more, which use up to 1/64 of it by default. */
    public static final int SLOTS = (int) Math.max(16, Math.min(128, HeapBudget.heapBytes() >> 26));

    /** The number of requests per slot after which the oldest unclaimed slot may be evicted. */
    private static final int EVICTION_AGE_PER_SLOT = 4;

    /** Larger entries are not kept, because no budget accounts for the slots. */
    static final int ENTRY_BYTES_MAX = 4 << 20;

    /** Identifies an expected read. */
    private record Key(CachedLog log, long offset) {}

    private record Slot(CompletionStage<List<Entry>> read, long requestNumber) {}

    /** The counterpart for readers that are not sequential. */
    final RangeReadCache ranges = new RangeReadCache();

    private final int slotsMax;
    private final Map<Key, Slot> slots = new LinkedHashMap<>();
    private long requestCount;

    /** @param slotsMax the number of slots; 0 disables read-ahead */
    public ReadAheadCache(int slotsMax) {
        this.slotsMax = slotsMax;
    }

    /** Removes and returns the completed or in-flight read that starts at this offset. */
    synchronized Optional<CompletionStage<List<Entry>>> take(CachedLog log, long offset) {
        return Optional.ofNullable(slots.remove(new Key(log, offset))).map(Slot::read);
    }

    /**
     * Starts a read, unless it has already started or no slot is available.
     *
     * @return the completed or in-flight read
     */
    synchronized Optional<CompletionStage<List<Entry>>> prefetch(
            CachedLog log, long offset, Supplier<CompletionStage<List<Entry>>> read) {
        requestCount++;
        Key key = new Key(log, offset);
        if (!log.isReleased() && !slots.containsKey(key) && (slots.size() < slotsMax || evictAbandoned())) {
            Slot slot = new Slot(read.get(), requestCount);
            slots.put(key, slot);
            var _ = slot.read().thenAccept(entries -> evictIfLarge(key, entries));
        }
        return Optional.ofNullable(slots.get(key)).map(Slot::read);
    }

    /** Evicts all slots of a log that is being closed. */
    synchronized void evict(CachedLog log) {
        ranges.evict(log);
        slots.keySet().removeIf(key -> key.log().equals(log));
    }

    private synchronized void evictIfLarge(Key key, List<Entry> entries) {
        if (entries.stream().anyMatch(entry -> entry.payload().sizeBytes() > ENTRY_BYTES_MAX)) {
            slots.remove(key);
        }
    }

    private boolean evictAbandoned() {
        Iterator<Slot> oldest = slots.values().iterator();
        if (!oldest.hasNext()
                || requestCount - oldest.next().requestNumber() < (long) EVICTION_AGE_PER_SLOT * slotsMax) {
            return false;
        }
        oldest.remove();
        return true;
    }
}
