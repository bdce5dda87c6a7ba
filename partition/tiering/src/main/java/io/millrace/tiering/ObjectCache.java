package io.millrace.tiering;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.millrace.objectstore.MissingObjectException;
import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.replica.remote.DamagedObjectException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;

/**
 * A bounded cache of verified and parsed parts of objects. Objects never change, so an entry cannot become stale.
 * Concurrent readers of one part share its download. Thread-safe.
 */
final class ObjectCache<V> {
    /** The approximate heap size of an entry without its value. */
    private static final int ENTRY_OVERHEAD_BYTES = 512;

    /**
     * A range of bytes in an object. A manifest's size and checksum are not known before it is read. Its part therefore
     * has no checksum, its length is only an upper limit, and the parser must verify the bytes.
     */
    record Part(String key, long position, int length, OptionalInt checksum) {
        boolean matches(byte[] bytes) {
            return checksum.isEmpty()
                    || (bytes.length == length && checksum.getAsInt() == Block.checksum(bytes, 0, length));
        }
    }

    private record Sized<V>(V value, int bytes) {}

    private final ObjectStore store;
    private final Cache<Part, Sized<V>> cache;
    private final Map<Part, CompletableFuture<?>> prefetches = new ConcurrentHashMap<>();

    ObjectCache(ObjectStore store, long bytesMax) {
        this.store = store;
        this.cache = CacheBuilder.newBuilder()
                .concurrencyLevel(1)
                .maximumWeight(bytesMax)
                .<Part, Sized<V>>weigher((part, sized) -> sized.bytes() + ENTRY_OVERHEAD_BYTES)
                .build();
    }

    /**
     * Returns a part, and downloads it unless it is cached or is being prefetched.
     *
     * @param parser throws IllegalArgumentException if the bytes are corrupt
     * @throws DamagedObjectException if the object is missing or the part is corrupt
     */
    V get(Part part, Function<byte[], V> parser) throws IOException {
        CompletableFuture<?> prefetch = prefetches.get(part);
        if (prefetch != null) {
            prefetch.join();
        }
        try {
            return cache.get(part, () -> load(part, parser)).value();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e);
        }
    }

    /**
     * Downloads adjacent parts of one object with one request. A request covers a single range, so it takes only the
     * first run of parts that are neither cached nor being prefetched. Errors are ignored, because {@link #get}
     * downloads a missing part again and reports the error then.
     */
    void prefetch(List<Part> adjacent, Function<byte[], V> parser) {
        CompletableFuture<Boolean> done = new CompletableFuture<>();
        List<Part> parts = new ArrayList<>();
        try {
            for (Part part : adjacent) {
                if (cache.getIfPresent(part) == null && prefetches.putIfAbsent(part, done) == null) {
                    parts.add(part);
                } else if (!parts.isEmpty()) {
                    break;
                }
            }
            if (parts.isEmpty()) {
                return;
            }
            List<byte[]> ranges = store.getRanges(
                    parts.get(0).key(),
                    parts.get(0).position(),
                    parts.stream().map(Part::length).toList());
            for (int i = 0; i < parts.size(); i++) {
                byte[] bytes = ranges.get(i);
                if (parts.get(i).matches(bytes)) {
                    cache.put(parts.get(i), new Sized<>(parser.apply(bytes), bytes.length));
                }
            }
        } catch (IOException e) {
            // The read that needs a part downloads it again.
        } finally {
            parts.forEach(prefetches::remove);
            done.complete(true);
        }
    }

    private Sized<V> load(Part part, Function<byte[], V> parser) throws IOException {
        try {
            byte[] bytes = store.get(part.key(), part.position(), part.length());
            if (!part.matches(bytes)) {
                throw new IllegalArgumentException(
                        "wrong checksum of the " + part.length() + " bytes at position " + part.position());
            }
            return new Sized<>(parser.apply(bytes), bytes.length);
        } catch (MissingObjectException e) {
            throw new DamagedObjectException(store.urlOf(part.key()), "is missing");
        } catch (IllegalArgumentException e) {
            throw new DamagedObjectException(store.urlOf(part.key()), "is corrupt: " + e.getMessage());
        }
    }
}
