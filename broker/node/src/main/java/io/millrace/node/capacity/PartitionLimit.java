package io.millrace.node.capacity;

import io.millrace.common.memory.HeapBudget;
import io.millrace.controller.api.PartitionAllowance;
import io.millrace.controller.metadata.ClusterMetadata;

/** The total of the capacity {@code partitions}, which is an estimate from this broker's heap (docs/scale.md). */
public final class PartitionLimit {
    private PartitionLimit() {}

    public static long of(ClusterMetadata cluster) {
        long replicasPerBroker = HeapBudget.METADATA.bytes() / PartitionAllowance.HEAP_BYTES_PER_PASSIVE_REPLICA;
        return replicasPerBroker
                * Math.max(
                        PartitionAllowance.REPLICATION_FACTOR,
                        cluster.activeBrokers().size())
                / PartitionAllowance.REPLICATION_FACTOR;
    }
}
