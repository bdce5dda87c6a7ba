package io.millrace.client.consumer;

/** Which records of transactions a read returns. Records written outside a transaction are always returned. */
public enum IsolationLevel {
    /**
     * Only records of committed transactions. A partition ends at its last stable offset, which is the first offset of
     * its oldest open transaction.
     */
    READ_COMMITTED,
    /** All records up to the high watermark, including those of open and aborted transactions. */
    READ_UNCOMMITTED
}
