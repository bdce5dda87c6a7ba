package io.millrace.coordinator.transaction.state;

/** The state of a transactional id's current or latest transaction, as in Kafka. */
public enum TransactionStatus {
    EMPTY,
    ONGOING,
    PREPARE_COMMIT,
    PREPARE_ABORT,
    COMPLETE_COMMIT,
    COMPLETE_ABORT;

    /** Returns whether the outcome is decided, and markers are being written. */
    public boolean isCompleting() {
        return this == PREPARE_COMMIT || this == PREPARE_ABORT;
    }

    /** Returns whether the transaction is open or being completed. */
    public boolean isInProgress() {
        return this == ONGOING || isCompleting();
    }
}
