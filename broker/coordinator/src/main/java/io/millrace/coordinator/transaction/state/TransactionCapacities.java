package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.TransactionError;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** The fair shares of a transaction coordinator, and each principal's idle ids. Not thread-safe. */
final class TransactionCapacities {
    /** An id is not evicted while a request of its last transaction may still be in flight or be retried. */
    static final long IDLE_MILLIS_MIN = 60_000;

    /** The heap size of an id's state and index entries, without strings. */
    private static final int ID_BYTES = 900;

    /** The table and two indexes can each have their own copy of an id. */
    private static final int ID_COPIES = 3;

    /** The heap size of a participant and of the effect that writes its marker, without a group's name. */
    private static final int PARTICIPANT_BYTES = 192;

    /** The idle ids of one owner. */
    private static final class IdleIds {
        final TimeIndex byLastUse = new TimeIndex();
        long bytes;
    }

    final Capacity ids;
    final Capacity bytes = new Capacity("transaction_bytes", () -> StateBytes.COORDINATOR_MAX, 1);
    private final TransactionTable table;
    private final Map<Owner, IdleIds> idle = new HashMap<>();

    TransactionCapacities(TransactionTable table, int idsMax) {
        this.table = table;
        this.ids = new Capacity("transactional_ids", idsMax);
        table.all().forEach((id, state) -> bytes.add(state.owner(), count(id, state, 1)));
    }

    /** Applies a record to the table, and updates the counts. */
    void apply(KeyedRecord<StoredTransactionRecord> record) {
        String id = record.key();
        TransactionMetadata before = table.get(id);
        table.apply(record);
        TransactionMetadata after = table.get(id);
        // An id never changes its owner. The pool gets only the difference, because other threads read it.
        long growth = (before == null ? 0 : count(id, before, -1)) + (after == null ? 0 : count(id, after, 1));
        TransactionMetadata state = after == null ? before : after;
        if (state != null && growth != 0) {
            bytes.add(state.owner(), growth);
        }
    }

    /** Returns the error if an owner may not create an id. */
    Optional<ApiError> checkCreation(String id, Owner owner) {
        var full = new TransactionError.TransactionLimitReached("transactional ids per coordinator", ids.limit());
        return ids.check(owner, 1, full).or(() -> checkBytes(owner, idBytes(id, owner)));
    }

    /** Returns whether an owner's idle ids take memory that its transactions and groups may need. */
    boolean hasTooManyIdle(Owner owner) {
        IdleIds own = idle.get(owner);
        return own != null && own.bytes > StateBytes.evictableMax(bytes, owner);
    }

    /** Returns the principal's id that has been idle for longest, if it may be evicted. */
    Optional<String> evictable(Owner owner, long wallMillis) {
        return Optional.ofNullable(idle.get(owner))
                .flatMap(own -> own.byLastUse.earliest())
                .filter(oldest -> wallMillis - oldest.millis() >= IDLE_MILLIS_MIN)
                .map(TimeIndex.Entry::id);
    }

    boolean hasIdle(Owner owner) {
        return idle.containsKey(owner);
    }

    Optional<ApiError> checkGrowth(TransactionMetadata state, Participants after) {
        return checkBytes(state.owner(), heapBytes(after) - heapBytes(state.participants()));
    }

    private Optional<ApiError> checkBytes(Owner owner, long growth) {
        var full = new TransactionError.TransactionLimitReached("bytes of transactions per coordinator", bytes.limit());
        return bytes.check(owner, growth, full);
    }

    private static long idBytes(String id, Owner owner) {
        return ID_BYTES + ID_COPIES * StateBytes.of(id) + StateBytes.of(owner.principal());
    }

    private static long heapBytes(Participants of) {
        return (long) PARTICIPANT_BYTES * (of.partitions().size() + of.groups().size())
                + of.groups().stream().mapToLong(StateBytes::of).sum();
    }

    /** Adds an id to the count and to the idle ids, or removes it. Returns the resulting change in bytes. */
    private long count(String id, TransactionMetadata state, long sign) {
        long change = sign * (idBytes(id, state.owner()) + heapBytes(state.participants()));
        ids.add(state.owner(), sign);
        if (!state.stored().getDamaged() && !state.isInProgress()) {
            IdleIds own = idle.computeIfAbsent(state.owner(), owner -> new IdleIds());
            own.bytes += change;
            if (sign > 0) {
                own.byLastUse.put(id, state.stored().getUsedAtMillis());
            } else {
                own.byLastUse.remove(id);
            }
            if (own.bytes == 0) {
                idle.remove(state.owner());
            }
        }
        return change;
    }
}
