package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.TransactionError;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** The fair shares of a transaction coordinator, and each principal's idle ids. Not thread-safe. */
final class TransactionCapacities {
    /** An id is not evicted while a request of its last transaction may still be in flight or be retried. */
    static final long IDLE_MILLIS_MIN = 60_000;

    private static final int PARTICIPANTS_MAX = 250_000;

    final Capacity ids;
    final Capacity participants = new Capacity("transaction_participants", PARTICIPANTS_MAX);

    private final TransactionTable table;
    private final Map<Owner, TimeIndex> idle = new HashMap<>();

    TransactionCapacities(TransactionTable table, int idsMax) {
        this.table = table;
        this.ids = new Capacity("transactional_ids", idsMax);
        table.all().keySet().forEach(id -> charge(id, 1));
    }

    /** Applies a record to the table, and updates the counts. */
    void apply(KeyedRecord<StoredTransactionRecord> record) {
        charge(record.key(), -1);
        table.apply(record);
        charge(record.key(), 1);
    }

    /** Returns the principal's id that has been idle for longest, if it may be evicted. */
    Optional<String> evictable(Owner owner, long wallMillis) {
        return Optional.ofNullable(idle.get(owner))
                .flatMap(TimeIndex::earliest)
                .filter(oldest -> wallMillis - oldest.millis() >= IDLE_MILLIS_MIN)
                .map(TimeIndex.Entry::id);
    }

    boolean hasIdle(Owner owner) {
        return idle.containsKey(owner);
    }

    Optional<ApiError> checkGrowth(TransactionMetadata state, Participants after) {
        var full = new TransactionError.TransactionLimitReached(
                "participants per coordinator", (int) participants.limit());
        return participants.check(state.owner(), weight(after) - weight(state.participants()), full);
    }

    /** A group's name takes more heap than a partition's key. */
    private static long weight(Participants of) {
        return of.partitions().size() + 4L * of.groups().size();
    }

    private void charge(String id, long sign) {
        TransactionMetadata state = table.get(id);
        if (state == null) {
            return;
        }
        ids.add(state.owner(), sign);
        participants.add(state.owner(), sign * weight(state.participants()));
        TimeIndex own = idle.computeIfAbsent(state.owner(), owner -> new TimeIndex());
        own.remove(id);
        if (sign > 0 && !state.stored().getDamaged() && !state.isInProgress()) {
            own.put(id, state.stored().getUsedAtMillis());
        } else if (own.size() == 0) {
            idle.remove(state.owner());
        }
    }
}
