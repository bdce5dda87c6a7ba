package io.millrace.node.config;

import java.time.Duration;

/**
 * The settings under {@code millrace.passivation}.
 *
 * @param idleTime how long a partition must be unused before its replicas stop
 * @param activeReplicas the number of running replicas at which no more are woken for clients; 0 derives it from the
 *     heap
 * @param eagerPartitions the number of partitions in the cluster up to which new ones start before their first write
 */
public record PassivationSettings(Duration idleTime, int activeReplicas, int eagerPartitions) {
    private static final long HEAP_BYTES_PER_ACTIVE_REPLICA = 100 << 10;

    public int activeReplicasMax() {
        return activeReplicas > 0
                ? activeReplicas
                : (int) (Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_ACTIVE_REPLICA);
    }
}
