package io.millrace.client.internal.producer;

import java.time.Duration;

/**
 * Chooses how many records go into a transaction, so that a slow handler finishes well within the timeouts. It starts
 * with one record, and then follows the handler's measured speed. Pure, and not thread-safe.
 */
final class TransactionSizer {
    /** A handler can become this many times slower before a transaction times out. */
    private static final int SAFETY_FACTOR = 6;

    /** Limits the growth, because a few fast records say little about the next ones. */
    private static final int GROWTH_FACTOR = 4;

    private final int recordsMax;
    private final Duration budget;
    private int records = 1;

    /** The records of an aborted transaction that have yet to be processed again, and the batch limit until then. */
    private int recordsToRepeat;

    private int repeatLimit;

    /** Creates a sizer for transactions that fail after the given time. */
    TransactionSizer(int recordsMax, Duration timeout) {
        this.recordsMax = recordsMax;
        this.budget = timeout.dividedBy(SAFETY_FACTOR);
    }

    /** Returns the number of records for the next transaction, at least 1. */
    int records() {
        return recordsToRepeat > 0 ? Math.min(records, repeatLimit) : records;
    }

    /** Returns how long the processing in one transaction should take. */
    Duration budget() {
        return budget;
    }

    void onProcessed(int processed, long elapsedNanos) {
        recordsToRepeat = Math.max(0, recordsToRepeat - processed);
        double fitting = (double) processed * budget.toNanos() / Math.max(1, elapsedNanos);
        long grown = Math.max(records, (long) processed * GROWTH_FACTOR);
        records = (int) Math.max(1, Math.min(fitting, (double) Math.min(grown, recordsMax)));
    }

    /**
     * Starts again with one record, because the transaction may have timed out. If its first records were fast and the
     * later ones slow, the size would grow back and time out again. Its records are therefore repeated in smaller batches.
     */
    void onAborted(int aborted) {
        records = 1;
        recordsToRepeat = aborted;
        repeatLimit = Math.max(1, aborted / SAFETY_FACTOR);
    }
}
