package io.millrace.controller.placement;

import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.Map;

/**
 * The weight of each replica for placement and balancing. A replica weighs 1, plus a term for its partition's reported
 * share of the cluster's write rate and stored bytes, each counting half. That term averages up to 1 over all
 * partitions. Consumer traffic is excluded, because it falls on the leader wherever the replicas are. An idle cluster
 * is therefore balanced by replica count, and load matters more as it grows.
 */
public final class ReplicaWeights {
    /** Equal weights, for use when no load is known. */
    public static final ReplicaWeights UNIFORM = new ReplicaWeights(Map.of(), Map.of(), 1);

    /**
     * Shares are computed against at least these cluster-wide totals, so that negligible load does not affect the
     * weights.
     */
    private static final double BYTES_PER_SECOND_MIN = 10 << 20;

    private static final double BYTES_STORED_MIN = 10L << 30;

    private final Map<PartitionKey, BalancerInput.LeaderReport> reports;
    private final Map<PartitionKey, Double> byPartition;
    private final double mean;

    private ReplicaWeights(
            Map<PartitionKey, BalancerInput.LeaderReport> reports, Map<PartitionKey, Double> byPartition, double mean) {
        this.reports = reports;
        this.byPartition = byPartition;
        this.mean = mean;
    }

    public static ReplicaWeights of(BalancerInput input) {
        Map<PartitionKey, BalancerInput.LeaderReport> reports = input.leaders();
        double written = 0;
        double stored = 0;
        for (BalancerInput.LeaderReport one : reports.values()) {
            written += one.load().bytesInPerSecond();
            stored += one.load().sizeBytes();
        }
        int partitions = input.metadata().topics().values().stream()
                .mapToInt(TopicMetadata::partitionCount)
                .sum();
        Map<PartitionKey, Double> weights = new HashMap<>();
        double sum = 0;
        for (Map.Entry<PartitionKey, BalancerInput.LeaderReport> one : reports.entrySet()) {
            PartitionLoad load = one.getValue().load();
            double share = (load.bytesInPerSecond() / Math.max(written, BYTES_PER_SECOND_MIN)
                            + load.sizeBytes() / Math.max(stored, BYTES_STORED_MIN))
                    / 2;
            weights.put(one.getKey(), 1 + partitions * share);
            sum += share;
        }
        return new ReplicaWeights(reports, weights, 1 + sum);
    }

    double of(PartitionKey partition) {
        return byPartition.getOrDefault(partition, 1.0);
    }

    /** Returns the write rate of each replica, or 0 if it is unknown. */
    long bytesInPerSecond(PartitionKey partition) {
        BalancerInput.LeaderReport leader = reports.get(partition);
        return leader == null ? 0 : leader.load().bytesInPerSecond();
    }

    /** Returns the size of each replica, or 0 if it is unknown. */
    long sizeBytes(PartitionKey partition) {
        BalancerInput.LeaderReport leader = reports.get(partition);
        return leader == null ? 0 : leader.load().sizeBytes();
    }

    /** Returns the mean weight, which is assumed for new partitions. */
    double mean() {
        return mean;
    }
}
