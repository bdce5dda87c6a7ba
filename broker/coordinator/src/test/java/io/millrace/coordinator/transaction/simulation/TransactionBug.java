package io.millrace.coordinator.transaction.simulation;

/** Bugs that can be planted around the production classes. The simulation must detect each of them. */
enum TransactionBug {
    NONE,
    /** The transaction coordinator responds before its decision is committed. */
    RESPONDS_BEFORE_COMMIT,
    /** The transaction coordinator sends markers before its decision is committed. */
    SENDS_MARKERS_BEFORE_COMMIT,
    /** A new transaction coordinator does not send the markers of decided transactions again. */
    FORGETS_MARKERS_IN_FAILOVER,
    /** A deposed transaction coordinator reports that a transaction is an orphan. */
    REPORTS_ORPHANS_WHEN_DEPOSED,
    /** Open transactions never time out. */
    IGNORES_TIMEOUTS,
    /** A partition accepts a write whose transaction has ended: Kafka's hanging transaction. */
    ACCEPTS_LATE_WRITES,
    /** A partition appends a marker again, which ends a later transaction. */
    APPENDS_LATE_MARKERS,
    /** A partition acknowledges a batch that it has already appended before that batch is committed. */
    ACKNOWLEDGES_UNCOMMITTED_DUPLICATES,
    /** A committed read continues to the high watermark. */
    READS_PAST_STABLE_OFFSET,
    /** A replica's snapshot omits the producer state. */
    FORGETS_TRANSACTIONS_IN_SNAPSHOTS,
    /** A group treats offsets whose transaction has ended as part of the next one. */
    ACCEPTS_LATE_OFFSETS,
    /** A checkpoint of a group omits its pending offsets. */
    FORGETS_PENDING_OFFSETS_IN_CHECKPOINTS,
    /** A deposed group coordinator returns stable offsets. */
    READS_OFFSETS_WHEN_DEPOSED
}
