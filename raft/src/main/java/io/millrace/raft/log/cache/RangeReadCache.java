package io.millrace.raft.log.cache;

import io.millrace.raft.model.Entry;
import java.util.ArrayDeque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * The large entries that reads of offset ranges have recently loaded, for all replicas of a broker. A checksum covers a
 * whole entry, so each consumer of a share group would otherwise load all of it for its own few records. The entries are
 * committed, so they cannot become stale. Thread-safe.
 */
final class RangeReadCache {
    static final int BYTES_MAX = 16 << 20;

    /** Loading a smaller entry again is cheap. This also keeps the linear search short. */
    static final int ENTRY_BYTES_MIN = 64 << 10;

    record Item(CachedLog log, long baseOffset, long nextOffset, Entry entry) {
        int heapBytes() {
            return entry.payload().array().length;
        }
    }

    /** Most recently used first. */
    private final ArrayDeque<Item> items = new ArrayDeque<>();

    private long heapBytes;

    /** Returns the entry that contains this offset. */
    synchronized @Nullable Item find(CachedLog log, long offset) {
        for (Iterator<Item> rest = items.iterator(); rest.hasNext(); ) {
            Item item = rest.next();
            if (item.log().equals(log) && item.baseOffset() <= offset && offset < item.nextOffset()) {
                rest.remove();
                items.addFirst(item);
                return item;
            }
        }
        return null;
    }

    synchronized void add(Item item) {
        if (item.heapBytes() <= BYTES_MAX / 4
                && !item.log().isReleased()
                && find(item.log(), item.baseOffset()) == null) {
            items.addFirst(item);
            heapBytes += item.heapBytes();
            while (heapBytes > BYTES_MAX) {
                heapBytes -= items.removeLast().heapBytes();
            }
        }
    }

    synchronized void evict(CachedLog log) {
        items.removeIf(item -> item.log().equals(log));
        heapBytes = items.stream().mapToLong(Item::heapBytes).sum();
    }
}
