package io.millrace.coordinator.transaction.state;

/**
 * A transactional id with its current or latest transaction.
 *
 * @param openMillis how long ago the transaction began; 0 unless it is in progress
 * @param participants those of an open transaction, or those that still need a marker; empty in a list
 */
public record TransactionSummary(
        String id,
        TransactionStatus status,
        long producerId,
        short epoch,
        int timeoutMillis,
        long openMillis,
        Participants participants,
        int coordinatorBroker) {}
