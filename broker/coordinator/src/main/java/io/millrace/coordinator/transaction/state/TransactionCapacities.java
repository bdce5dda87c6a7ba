package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.runtime.StateKind;
import io.millrace.errors.ApiError;
import io.millrace.errors.TransactionError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The heap of a transaction coordinator. Ids and transactions in progress are different kinds of state, so a producer
 * can begin a transaction when new ids are refused. Both count for the creator of the id. Not thread-safe.
 */
final class TransactionCapacities {
    /** The heap size of an idle id's encoded state and of its index entries, without its name and owner. */
    private static final int ID_BYTES = 120;

    /** What the decoded state and the indexes of a transaction in progress add, without strings. */
    private static final int OPEN_BYTES = 600;

    /** The table and the indexes can have their own copies of the id of a transaction in progress. */
    private static final int OPEN_ID_COPIES = 3;

    /** The heap size of a participant and of the effect that writes its marker, without a group's name. */
    private static final int PARTICIPANT_BYTES = 192;

    final Capacity ids = StateKind.TRANSACTIONAL_ID.newCapacity();
    final Capacity open = StateKind.OPEN_TRANSACTION.newCapacity();

    /** Charges a change of an id. Null stands for an id that does not exist. */
    void onChanged(String id, @Nullable TransactionMetadata before, @Nullable TransactionMetadata after) {
        TransactionMetadata state = after == null ? before : after;
        if (state == null) {
            return;
        }
        // An id never changes its owner. The pool gets only the differences, because other threads read it.
        if (before == null || after == null) {
            ids.add(state.owner(), (after == null ? -1 : 1) * idBytes(id, state.owner()));
        }
        long growth = openBytes(id, after) - openBytes(id, before);
        if (growth != 0) {
            open.add(state.owner(), growth);
        }
    }

    /** Returns the error if an owner may not create an id. */
    Optional<ApiError> checkCreation(String id, Owner owner) {
        return check(ids, owner, idBytes(id, owner));
    }

    /** Returns whether a new id fits only after an eviction. Waiting for the other brokers' reports would not help. */
    boolean needsEviction(String id, Owner owner) {
        return ids.shortfall(owner, idBytes(id, owner)) > 0;
    }

    /** Returns the error if an id may not have an open transaction with these participants. */
    Optional<ApiError> checkGrowth(String id, TransactionMetadata state, Participants after) {
        return check(open, state.owner(), baseBytes(id, state) + heapBytes(after) - openBytes(id, state));
    }

    private static Optional<ApiError> check(Capacity capacity, Owner owner, long growth) {
        return capacity.check(
                owner, growth, new TransactionError.TransactionLimitReached(capacity.name(), capacity.used()));
    }

    private static long idBytes(String id, Owner owner) {
        return (long) ID_BYTES
                + id.getBytes(StandardCharsets.UTF_8).length
                + owner.principal().getBytes(StandardCharsets.UTF_8).length;
    }

    private static long openBytes(String id, @Nullable TransactionMetadata state) {
        return state == null ? 0 : (state.isIdle() ? 0 : baseBytes(id, state)) + heapBytes(state.participants());
    }

    private static long baseBytes(String id, TransactionMetadata state) {
        return OPEN_BYTES
                + OPEN_ID_COPIES * StateBytes.of(id)
                + StateBytes.of(state.stored().getOwner());
    }

    private static long heapBytes(Participants of) {
        return (long) PARTICIPANT_BYTES * (of.partitions().size() + of.groups().size())
                + of.groups().stream().mapToLong(StateBytes::of).sum();
    }
}
