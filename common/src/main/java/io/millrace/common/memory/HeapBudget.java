package io.millrace.common.memory;

/**
 * The parts into which a broker divides its heap (docs/reference/limits.md#heap-budgets). The memory that clients can
 * make a broker keep counts against one of them. Together with {@link #IDLE_BYTES}, they fit into a heap of 256 MiB or
 * more. Snapshots and parsing take memory for a short time, and rely on the fact that not all budgets are full at once.
 */
public enum HeapBudget {
    /** Requests from their arrival until their response is ready, apart from the records of admitted writes. */
    REQUESTS(6.25),
    /** The records of writes that have been admitted or that wait for a quota. */
    WRITES(6.25),
    /** Responses that are being built or have not been sent. */
    RESPONSES(6.25),
    /** Client connections with their streams, sessions, subscriptions and waiting reads. */
    CONNECTIONS(8),
    /** The frames from other brokers that wait for their replicas. */
    REPLICATION_RECEIVE(4),
    /** The frames that wait to be sent to other brokers. */
    REPLICATION_SEND(4),
    /** The latest log entries, including those that wait for the disk. */
    LOG_CACHE(5),
    /** The entries that are only in the redo log. */
    REDO_LOG(3),
    /** The key table of compaction. */
    COMPACTION(1),
    /** The objects that are being uploaded, and the cache of downloads. */
    TIERED_STORAGE(7),
    /** The state of all coordinators that have a replica on the broker. */
    COORDINATOR_STATE(16),
    /** The queues of coordinators, the records that they read and write, and the caches of schemas and filters. */
    COORDINATOR_WORK(4),
    /** Sequence numbers, deduplication windows and the transactions of partitions. */
    PRODUCER_STATE(10),
    /** The metadata of topics, and the passive replicas. */
    METADATA(6),
    /** The running replicas. They can stop at any time, so they also borrow what some other budgets do not use. */
    ACTIVE_REPLICAS(2);

    /** The live heap of a broker without clients and topics. */
    public static final long IDLE_BYTES = 27 << 20;

    /** The heap that a client connection takes without its streams, or with one small Kafka request. */
    public static final int CONNECTION_BYTES = 16 << 10;

    private final double percent;

    HeapBudget(double percent) {
        this.percent = percent;
    }

    /** Returns the maximum heap size of this process. */
    public static long heapBytes() {
        return Runtime.getRuntime().maxMemory();
    }

    public double percent() {
        return percent;
    }

    /** Returns the size of this budget in this process. */
    public long bytes() {
        return bytesOf(heapBytes());
    }

    /** Returns the size of this budget in a heap of the given size. */
    public long bytesOf(long heapBytes) {
        return (long) (heapBytes * percent / 100);
    }
}
