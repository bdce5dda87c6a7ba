package io.millrace.tiering;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.millrace.partition.replica.remote.DamagedObjectException;
import io.millrace.store.MissingObjectException;
import io.millrace.store.ObjectStore;
import java.io.IOException;
import java.util.OptionalInt;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;

/**
 * A bounded cache of verified parts of objects. Objects never change, so nothing in it can be stale. Concurrent readers
 * of one part share its download. Thread-safe.
 */
final class ObjectCache<V> {
    /** About the memory of a key and its bookkeeping. */
    private static final int ENTRY_OVERHEAD_BYTES = 512;

    /** A range of an object. Without a checksum, the length is only a limit, and the parser verifies the bytes. */
    record Part(String key, long position, int length, OptionalInt checksum) {}

    private record Sized<V>(V value, int bytes) {}

    private final ObjectStore store;
    private final Cache<Part, Sized<V>> cache;

    ObjectCache(ObjectStore store, long bytesMax) {
        this.store = store;
        this.cache = CacheBuilder.newBuilder()
                .concurrencyLevel(1)
                .maximumWeight(bytesMax)
                .<Part, Sized<V>>weigher((part, sized) -> sized.bytes() + ENTRY_OVERHEAD_BYTES)
                .build();
    }

    /** @param parser throws IllegalArgumentException if the bytes are corrupt */
    V get(Part part, Function<byte[], V> parser) throws IOException {
        try {
            return cache.get(part, () -> load(part, parser)).value();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e);
        }
    }

    private Sized<V> load(Part part, Function<byte[], V> parser) throws IOException {
        try {
            byte[] bytes = store.get(part.key(), part.position(), part.length());
            if (part.checksum().isPresent()
                    && (bytes.length != part.length()
                            || part.checksum().getAsInt() != Block.checksum(bytes, 0, bytes.length))) {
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
