package io.millrace.raft.log.storage;

/**
 * The free space level of a broker's disk. Replicas stop writing before the disk is full, because a write that fails
 * with ENOSPC is a storage fault and forces the replica to be reopened.
 */
public enum DiskSpace {
    /** No restrictions. */
    NORMAL,

    /**
     * Leaders on this broker reject new records. Followers keep replicating, because their leaders' brokers may have
     * enough space. Writes that let clients drain or delete data continue, and use the reserve.
     */
    LOW,

    /**
     * Followers also stop appending records. They neither acknowledge nor block writes, so their groups continue with
     * the other members. The writes that may use the reserve continue.
     */
    EXHAUSTED,
    /** The reserve is used up. The remaining space is kept for the journal and the cluster metadata. */
    FULL;

    public boolean hasReserve() {
        return this != FULL;
    }

    public boolean leadersAcceptRecords() {
        return this == NORMAL;
    }

    public boolean followersAcceptRecords() {
        return this == NORMAL || this == LOW;
    }
}
