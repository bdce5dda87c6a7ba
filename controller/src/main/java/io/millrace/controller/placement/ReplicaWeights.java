package io.millrace.controller.placement;

import io.millrace.controller.balance.PartitionId;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.Situation;
import io.millrace.controller.metadata.TopicMetadata;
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
    public static final ReplicaWeights ALIKE = new ReplicaWeights(Map.of(), Map.of(), 1);

    /**
     * Shares are computed against at least these cluster-wide totals, so that negligible load does not affect the
     * weights.
     */
    private static final double BYTES_PER_SECOND_MIN = 10 << 20;

    private static final double BYTES_KEPT_MIN = 10L << 30;

    private final Map<PartitionId, Situation.Led> led;
    private final Map<PartitionId, Double> known;
    private final double usual;

    private ReplicaWeights(Map<PartitionId, Situation.Led> led, Map<PartitionId, Double> known, double usual) {
        this.led = led;
        this.known = known;
        this.usual = usual;
    }

    public static ReplicaWeights of(Situation situation) {
        Map<PartitionId, Situation.Led> led = situation.led();
        double written = 0;
        double kept = 0;
        for (Situation.Led one : led.values()) {
            written += one.load().bytesInPerSecond();
            kept += one.load().sizeBytes();
        }
        int partitions = situation.metadata().topics().values().stream()
                .mapToInt(TopicMetadata::partitionCount)
                .sum();
        Map<PartitionId, Double> weights = new HashMap<>();
        double sum = 0;
        for (Map.Entry<PartitionId, Situation.Led> one : led.entrySet()) {
            PartitionLoad load = one.getValue().load();
            double share = (load.bytesInPerSecond() / Math.max(written, BYTES_PER_SECOND_MIN)
                            + load.sizeBytes() / Math.max(kept, BYTES_KEPT_MIN))
                    / 2;
            weights.put(one.getKey(), 1 + partitions * share);
            sum += share;
        }
        return new ReplicaWeights(led, weights, 1 + sum);
    }

    double of(PartitionId partition) {
        return known.getOrDefault(partition, 1.0);
    }

    /** Returns the write rate of each replica, or 0 if it is unknown. */
    long bytesInPerSecond(PartitionId partition) {
        Situation.Led leader = led.get(partition);
        return leader == null ? 0 : leader.load().bytesInPerSecond();
    }

    /** Returns the size of each replica, or 0 if it is unknown. */
    long sizeBytes(PartitionId partition) {
        Situation.Led leader = led.get(partition);
        return leader == null ? 0 : leader.load().sizeBytes();
    }

    /** Returns the mean weight, which is assumed for new partitions. */
    double usual() {
        return usual;
    }
}
