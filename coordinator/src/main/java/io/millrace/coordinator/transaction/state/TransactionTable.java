package io.millrace.coordinator.transaction.state;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The state of a coordinator's transactional ids, as a function of its log. Not thread-safe. */
public final class TransactionTable {
    private static final TransactionMetadata UNKNOWN =
            TransactionMetadata.initial(new ProducerIdentity(-1, (short) 0), 0);

    private final NavigableMap<String, TransactionMetadata> byId = new TreeMap<>();
    private final Map<String, TransactionRecord.LastUse> uses = new HashMap<>();

    public void apply(TransactionRecord record) {
        String id = record.id();
        if (record instanceof TransactionRecord.Snapshot snapshot) {
            byId.put(id, snapshot.metadata());
            uses.put(id, snapshot.use());
        } else if (record instanceof TransactionRecord.ParticipantsAdded added) {
            // A truncated log may start with this record. A checkpoint of the id then follows.
            byId.computeIfPresent(
                    id,
                    (key, before) -> before.with(before.transaction()
                            .withParticipants(
                                    before.transaction().participants().plus(added.participants()))));
        } else if (record instanceof TransactionRecord.Tombstone) {
            byId.remove(id);
            uses.remove(id);
        } else if (record instanceof TransactionRecord.Damaged) {
            byId.put(id, byId.getOrDefault(id, UNKNOWN).asDamaged());
        }
    }

    /** Returns a read-only view, by transactional id. */
    public NavigableMap<String, TransactionMetadata> all() {
        return Collections.unmodifiableNavigableMap(byId);
    }

    @Nullable TransactionMetadata get(String id) {
        return byId.get(id);
    }

    TransactionRecord.LastUse lastUse(String id) {
        return uses.getOrDefault(id, TransactionRecord.LastUse.UNKNOWN);
    }
}
