package io.millrace.raft.log.cache;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The memory budget shared by the {@link EntryCache}s of one broker. When it is exceeded, the least recently modified
 * caches are evicted, and their readers fall back to the segment files.
 *
 * <p>Thread-safe. This class calls into caches while holding its own lock, so a cache must not call it while holding
 * the cache's lock.
 */
public final class CacheBudget {
    /**
     * The size limits.
     *
     * @param bytesPerCache the limit for the cache of one log
     * @param bytes the limit for all caches together
     */
    public record Limits(long bytesPerCache, long bytes) {
        public Limits {
            if (bytesPerCache < 0 || bytes < 0) {
                throw new IllegalArgumentException("cache limits must not be negative: " + bytesPerCache
                        + " bytes per cache, " + bytes + " in total");
            }
        }
    }

    /** Entries that are not on disk yet may use this much even of a smaller budget, so that writes can overlap. */
    private static final long UNFLUSHED_BYTES_MIN = 8 << 20;

    private final Limits limits;

    /** The last known size of each cache, least recently modified first. */
    private final Map<EntryCache, Long> sizes = new LinkedHashMap<>(16, 0.75f, true);

    private long sizeBytes;
    private volatile boolean full;

    public CacheBudget(Limits limits) {
        this.limits = limits;
    }

    Limits limits() {
        return limits;
    }

    /** Records that the size of a cache has changed, and evicts unpinned entries while the budget is exceeded. */
    synchronized void onSizeChanged(EntryCache cache) {
        updateSize(cache);
        for (int remaining = sizes.size(); remaining > 0 && sizeBytes > limits.bytes(); remaining--) {
            Iterator<EntryCache> leastRecentlyChanged = sizes.keySet().iterator();
            EntryCache other = leastRecentlyChanged.next();
            other.evictUnpinned();
            updateSize(other);
        }
        full = sizeBytes > unflushedBytesMax();
    }

    /** Returns the limit for the entries that wait for the disk. */
    public long unflushedBytesMax() {
        return Math.max(limits.bytes(), UNFLUSHED_BYTES_MIN);
    }

    /** Returns whether the entries that wait for the disk exceed the budget. No log should accept more then. */
    public boolean isFull() {
        return full;
    }

    private void updateSize(EntryCache cache) {
        long size = cache.sizeBytes();
        Long before = size == 0 ? sizes.remove(cache) : sizes.put(cache, size);
        sizeBytes += size - (before == null ? 0 : before);
    }

    /** Returns the total size of all caches. */
    public synchronized long sizeBytes() {
        return sizeBytes;
    }
}
