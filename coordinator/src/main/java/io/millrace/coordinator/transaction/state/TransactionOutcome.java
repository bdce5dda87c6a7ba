package io.millrace.coordinator.transaction.state;

/** How a transaction ended. */
public enum TransactionOutcome {
    COMMITTED,
    ABORTED_BY_CLIENT,
    ABORTED_BY_TIMEOUT,
    ABORTED_BY_OPERATOR,
    /** Another producer took over the transactional id. */
    ABORTED_BY_FENCING
}
