package io.millrace.raft.log.cache;

import io.millrace.raft.log.FileSlice;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * A broker-wide cache of file slices that were recently validated or are being validated. It serves read-ahead for
 * consumers of old entries, and readers that fetch the same range shortly after each other, such as several consumer
 * groups. The data itself stays in the page cache.
 *
 * <p>Thread-safe.
 */
public final class ValidatedSliceCache {
    /** Covers 1 GiB at the default response size, plus the same amount of read-ahead. */
    static final int CAPACITY = 1024;

    /**
     * After this time a slice is validated again. It may have left the page cache, and the disk may return different
     * bytes.
     */
    static final long TTL_MILLIS = 30_000;

    /** A read of up to {@code maxBytes}, starting at {@code offset}. */
    record Key(CachedLog log, long offset, int maxBytes) {}

    private record CachedSlice(CompletionStage<Optional<FileSlice>> slice, long sinceMillis) {
        boolean isFresh(long nowMillis) {
            return nowMillis - sinceMillis <= TTL_MILLIS;
        }
    }

    /** Evicts the least recently used entry. */
    private static final class LruMap extends LinkedHashMap<Key, CachedSlice> {
        private static final long serialVersionUID = 1;

        private final int max;

        LruMap(int max) {
            super(16, 0.75f, true);
            this.max = max;
        }

        @Override
        protected boolean removeEldestEntry(Map.Entry<Key, CachedSlice> eldest) {
            return size() > max;
        }
    }

    /**
     * Slices that no reader has requested yet. They are kept separately, so that a fast reader does not evict what
     * slower readers need next.
     */
    private final LruMap prefetched;

    private final LruMap requested;

    /** @param capacity the size of each of the two maps */
    public ValidatedSliceCache(int capacity) {
        this.prefetched = new LruMap(capacity);
        this.requested = new LruMap(capacity);
    }

    /**
     * Returns a validated slice.
     *
     * @param check validates the slice on a cache miss
     */
    CompletionStage<Optional<FileSlice>> get(
            Key key, long nowMillis, Supplier<CompletionStage<Optional<FileSlice>>> check) {
        CompletionStage<Optional<FileSlice>> slice = getOrLoad(requested, key, nowMillis, check);
        return slice.whenComplete((found, failure) -> {
                    if (failure != null
                            || !found.map(known -> isCacheable(known, key.maxBytes()))
                                    .orElse(false)) {
                        evict(key, slice);
                    }
                })
                .thenApply(found -> found.map(FileSlice::duplicate));
    }

    /** Validates a slice ahead of an expected read. */
    CompletionStage<Optional<FileSlice>> prefetch(
            Key key, long nowMillis, Supplier<CompletionStage<Optional<FileSlice>>> check) {
        return getOrLoad(prefetched, key, nowMillis, check);
    }

    /** @param target the map to store the slice in, unless it was already requested */
    private synchronized CompletionStage<Optional<FileSlice>> getOrLoad(
            LruMap target, Key key, long nowMillis, Supplier<CompletionStage<Optional<FileSlice>>> check) {
        CachedSlice known = requested.get(key);
        if (known != null && known.isFresh(nowMillis)) {
            return known.slice();
        }
        CachedSlice prefetchedEntry = prefetched.remove(key);
        CachedSlice entry = prefetchedEntry != null && prefetchedEntry.isFresh(nowMillis)
                ? prefetchedEntry
                : new CachedSlice(check.get(), nowMillis);
        if (!key.log().isReleased()) {
            target.put(key, entry);
        }
        return entry.slice();
    }

    /** Returns whether a slice is worth caching. A short slice is not, because more data may have arrived since. */
    private static boolean isCacheable(FileSlice slice, int maxBytes) {
        return slice.sizeBytes() >= maxBytes / 2 && slice.canBeOpened();
    }

    @SuppressWarnings("ReferenceEquality") // The future identifies the request.
    private synchronized void evict(Key key, CompletionStage<Optional<FileSlice>> slice) {
        CachedSlice entry = requested.get(key);
        if (entry != null && entry.slice() == slice) {
            requested.remove(key);
        }
    }

    /** Evicts all slices of a log that is being closed. */
    synchronized void evict(CachedLog log) {
        prefetched.keySet().removeIf(key -> key.log() == log);
        requested.keySet().removeIf(key -> key.log() == log);
    }
}
