package io.millrace.coordinator.transaction.state;

import io.millrace.node.capacity.Owner;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The idle transactional ids of each owner, ordered by the time since which they are idle. One entry for each id serves
 * both expiry and eviction. Not thread-safe.
 */
final class IdleIds {
    /** An id in the form of {@link PackedIds}, and the start of its idle period. */
    static final class Entry {
        private final long millis;
        private final byte[] packed;

        private Entry(long millis, byte[] packed) {
            this.millis = millis;
            this.packed = packed;
        }

        long millis() {
            return millis;
        }

        String id() {
            return PackedIds.idOf(packed);
        }
    }

    private static final Comparator<Entry> ORDER =
            Comparator.comparingLong(Entry::millis).thenComparing(entry -> entry.packed, PackedIds::compare);

    private final Map<Owner, CompactSortedSet<Entry>> byOwner = new HashMap<>();
    /** The first entry of each set in {@link #byOwner}. */
    private final NavigableSet<Entry> oldest = new TreeSet<>(ORDER);

    /** @param packed the array from {@link TransactionTable#packed}, so that the id is in memory only once */
    void add(Owner owner, byte[] packed, long sinceMillis) {
        CompactSortedSet<Entry> own = byOwner.computeIfAbsent(owner, first -> new CompactSortedSet<>(ORDER));
        if (!own.isEmpty()) {
            oldest.remove(own.first());
        }
        own.put(new Entry(sinceMillis, packed));
        oldest.add(own.first());
    }

    /** Does nothing unless the id was added with this time. */
    void remove(Owner owner, String id, long sinceMillis) {
        CompactSortedSet<Entry> own = byOwner.get(owner);
        Entry entry = new Entry(sinceMillis, PackedIds.pack(id));
        if (own == null || !own.remove(entry) || !oldest.remove(entry)) {
            return;
        } else if (own.isEmpty()) {
            byOwner.remove(owner);
        } else {
            oldest.add(own.first());
        }
    }

    boolean contains(Owner owner, String id, long sinceMillis) {
        CompactSortedSet<Entry> own = byOwner.get(owner);
        return own != null && own.find(new Entry(sinceMillis, PackedIds.pack(id))) != null;
    }

    Optional<Entry> oldest() {
        return oldest.isEmpty() ? Optional.empty() : Optional.of(oldest.first());
    }

    Optional<Entry> oldestOf(Owner owner) {
        return Optional.ofNullable(byOwner.get(owner)).map(CompactSortedSet::first);
    }
}
