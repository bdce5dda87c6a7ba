package io.millrace.coordinator.transaction.state;

import io.millrace.node.capacity.Owner;

/** A record in the log of a transaction coordinator. */
public sealed interface TransactionRecord {
    /** Returns the transactional id. */
    String id();

    /** Replaces the whole state of the id. */
    record Snapshot(String id, TransactionMetadata metadata, LastUse use) implements TransactionRecord {}

    /** The principal that created an id, and the wall-clock time of the id's latest snapshot. */
    record LastUse(Owner owner, long atMillis) {
        public static final LastUse UNKNOWN = new LastUse(Owner.NONE, 0);
    }

    /** Adds participants to the open transaction. */
    record ParticipantsAdded(String id, Participants participants) implements TransactionRecord {}

    record Tombstone(String id) implements TransactionRecord {}

    /** Changes nothing. Its commit proves that the coordinator was not deposed when it wrote the record. */
    record Barrier(String id) implements TransactionRecord {}

    /** Stands in for a malformed record. A later snapshot repairs the state. */
    record Damaged(String id) implements TransactionRecord {}
}
