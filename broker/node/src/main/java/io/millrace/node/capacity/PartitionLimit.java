package io.millrace.node.capacity;

/** The total of the capacity {@code partitions}, which is an estimate from this broker's heap (docs/scale.md). */
public final class PartitionLimit {
    private static final long REPLICAS_PER_BROKER = Runtime.getRuntime().maxMemory() / (80 << 10);
    private static final int REPLICATION_FACTOR = 3;

    private PartitionLimit() {}

    public static long of(int brokers) {
        return REPLICAS_PER_BROKER * Math.max(REPLICATION_FACTOR, brokers) / REPLICATION_FACTOR;
    }
}
