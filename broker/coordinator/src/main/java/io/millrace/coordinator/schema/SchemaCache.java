package io.millrace.coordinator.schema;

import io.millrace.coordinator.schema.SchemaLookup.Entry;
import io.millrace.coordinator.schema.SchemaSource.SchemaKey;
import java.lang.ref.SoftReference;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A cache of parsed schemas and registrations that drops the least recently used ones. A small part of it is strongly
 * referenced, and counts against a heap budget. The rest is behind a soft reference, which the garbage collector clears
 * when the heap is short. Thread-safe.
 */
final class SchemaCache {
    static final int ENTRY_BYTES = 128;

    private static final class Entries {
        final Map<SchemaKey, Entry> byKey = new LinkedHashMap<>(16, 0.75f, true);
        final long bytesMax;
        long bytes;

        Entries(long bytesMax) {
            this.bytesMax = bytesMax;
        }

        void put(SchemaKey key, Entry entry) {
            remove(key);
            byKey.put(key, entry);
            bytes += weight(key, entry);
            while (bytes > bytesMax) {
                remove(byKey.keySet().iterator().next());
            }
        }

        void remove(SchemaKey key) {
            Entry removed = byKey.remove(key);
            bytes -= removed == null ? 0 : weight(key, removed);
        }

        /**
         * Counts an entry with at most three quarters of the limit, so that even the largest schema fits together with
         * its registrations. Otherwise, every request would parse that schema again.
         */
        long weight(SchemaKey key, Entry entry) {
            return ENTRY_BYTES + 2L * key.subject().length() + Math.min(entry.sizeBytes(), bytesMax / 4 * 3);
        }
    }

    private final Entries certain;
    private final long bytesMax;

    /** All entries, including those in {@link #certain}. */
    private SoftReference<Entries> all;

    /** @param certainBytesMax the heap that the cache keeps when memory is short */
    SchemaCache(long certainBytesMax, long bytesMax) {
        this.certain = new Entries(certainBytesMax);
        this.bytesMax = bytesMax;
        this.all = new SoftReference<>(new Entries(bytesMax));
    }

    synchronized Optional<Entry> get(SchemaKey key) {
        Entry kept = certain.byKey.get(key);
        Entry entry = all().byKey.get(key);
        if (kept == null && entry != null) {
            keep(key, entry);
        }
        return Optional.ofNullable(kept != null ? kept : entry);
    }

    synchronized void put(SchemaKey key, Entry entry) {
        all().put(key, entry);
        certain.remove(key);
        keep(key, entry);
    }

    private void keep(SchemaKey key, Entry entry) {
        if (entry.sizeBytes() <= certain.bytesMax / 4 * 3) {
            certain.put(key, entry);
        }
    }

    synchronized void remove(SchemaKey key) {
        certain.remove(key);
        all().remove(key);
    }

    synchronized List<SchemaKey> keys() {
        Set<SchemaKey> keys = new HashSet<>(certain.byKey.keySet());
        keys.addAll(all().byKey.keySet());
        return List.copyOf(keys);
    }

    /** Does what the garbage collector does when the heap is short. For tests. */
    synchronized void shrink() {
        all.clear();
    }

    private Entries all() {
        Entries entries = all.get();
        if (entries == null) {
            entries = new Entries(bytesMax);
            all = new SoftReference<>(entries);
        }
        return entries;
    }
}
