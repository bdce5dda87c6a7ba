package io.millrace.partition.replica;

import io.millrace.partition.log.FileSlice;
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
final class CheckedSlices {
    /** Covers 1 GiB at the default response size, plus the same amount of read-ahead. */
    static final int PLACES = 1024;

    /**
     * After this time a slice is validated again. It may have left the page cache, and the disk may return different
     * bytes.
     */
    static final long GOOD_FOR_MILLIS = 30_000;

    /** A read of up to {@code maxBytes}, starting at {@code offset}. */
    record Wish(CachedLog log, long offset, int maxBytes) {}

    private record Place(CompletionStage<Optional<FileSlice>> slice, long sinceMillis) {
        boolean isGood(long nowMillis) {
            return nowMillis - sinceMillis <= GOOD_FOR_MILLIS;
        }
    }

    /** Evicts the least recently used entry. */
    private static final class Places extends LinkedHashMap<Wish, Place> {
        private static final long serialVersionUID = 1;

        private final int max;

        Places(int max) {
            super(16, 0.75f, true);
            this.max = max;
        }

        @Override
        protected boolean removeEldestEntry(Map.Entry<Wish, Place> eldest) {
            return size() > max;
        }
    }

    /**
     * Slices that no reader has requested yet. They are kept separately, so that a fast reader does not evict what
     * slower readers need next.
     */
    private final Places ahead;

    private final Places taken;

    /** @param capacity the size of each of the two maps */
    CheckedSlices(int places) {
        this.ahead = new Places(places);
        this.taken = new Places(places);
    }

    /**
     * Returns a validated slice.
     *
     * @param check validates the slice on a cache miss
     */
    CompletionStage<Optional<FileSlice>> take(
            Wish wish, long nowMillis, Supplier<CompletionStage<Optional<FileSlice>>> check) {
        CompletionStage<Optional<FileSlice>> slice = place(taken, wish, nowMillis, check);
        return slice.whenComplete((found, failure) -> {
                    if (failure != null
                            || !found.map(known -> isLasting(known, wish.maxBytes()))
                                    .orElse(false)) {
                        forget(wish, slice);
                    }
                })
                .thenApply(found -> found.map(FileSlice::again));
    }

    /** Validates a slice ahead of an expected read. */
    CompletionStage<Optional<FileSlice>> lookAhead(
            Wish wish, long nowMillis, Supplier<CompletionStage<Optional<FileSlice>>> check) {
        return place(ahead, wish, nowMillis, check);
    }

    /** @param target the map to store the slice in, unless it was already requested */
    private synchronized CompletionStage<Optional<FileSlice>> place(
            Places kind, Wish wish, long nowMillis, Supplier<CompletionStage<Optional<FileSlice>>> check) {
        Place known = taken.get(wish);
        if (known != null && known.isGood(nowMillis)) {
            return known.slice();
        }
        Place begun = ahead.remove(wish);
        Place place = begun != null && begun.isGood(nowMillis) ? begun : new Place(check.get(), nowMillis);
        if (!wish.log().hasEnded()) {
            kind.put(wish, place);
        }
        return place.slice();
    }

    /** Returns whether a slice is worth caching. A short slice is not, because more data may have arrived since. */
    private static boolean isLasting(FileSlice slice, int maxBytes) {
        return slice.sizeBytes() >= maxBytes / 2 && slice.canBeOpened();
    }

    private synchronized void forget(Wish wish, CompletionStage<Optional<FileSlice>> slice) {
        Place place = taken.get(wish);
        if (place != null && place.slice() == slice) {
            taken.remove(wish);
        }
    }

    /** Evicts all slices of a log that is being closed. */
    synchronized void forget(CachedLog log) {
        ahead.keySet().removeIf(wish -> wish.log() == log);
        taken.keySet().removeIf(wish -> wish.log() == log);
    }
}
