package io.millrace.node.capacity;

import io.millrace.controller.metadata.ClusterMetadata;

/** The total of the capacity {@code partitions}, which is an estimate from this broker's heap (docs/scale.md). */
public final class PartitionLimit {
    /** Passive replicas may take about a fifth of the heap. */
    private static final long HEAP_BYTES_PER_PASSIVE_REPLICA = 9 << 10;

    private static final int REPLICATION_FACTOR = 3;

    private PartitionLimit() {}

    public static long of(ClusterMetadata cluster) {
        long replicasPerBroker = Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_PASSIVE_REPLICA;
        return replicasPerBroker
                * Math.max(REPLICATION_FACTOR, cluster.activeBrokers().size())
                / REPLICATION_FACTOR;
    }
}
