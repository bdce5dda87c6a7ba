package io.millrace.node.lifecycle;

/** Why a broker starts the election of a group. The other members then join it. */
enum StartReason {
    /** A client waits for the partition. */
    CLIENT(128),
    /** The replica has no usable summary after the broker's start, a new assignment or a failure. */
    OPEN(64),
    /** Retention, compaction or a repair is due. */
    MAINTENANCE(16);

    /** How many such starts may be in progress. More would only compete with each other, and with the busy partitions. */
    final int concurrentMax;

    StartReason(int concurrentMax) {
        this.concurrentMax = concurrentMax;
    }
}
