package io.millrace.node.config;

import java.time.Duration;
import java.util.Optional;

/**
 * The settings under {@code millrace.passivation}.
 *
 * @param idleTime how long a partition must be unused before its replicas stop; empty for {@code auto}
 * @param activeReplicas the number of replicas that may run at once; 0 derives it from the heap
 * @param eagerPartitions the number of partitions in the cluster up to which new ones start before their first write
 */
public record PassivationSettings(Optional<Duration> idleTime, int activeReplicas, int eagerPartitions) {
    private static final long HEAP_BYTES_PER_ACTIVE_REPLICA = 100 << 10;

    private static final Duration AUTO_IDLE_TIME = Duration.ofMinutes(5);

    /** Returns the idle time of a broker with this many replicas, or empty if it has too few to gain from passivation. */
    public Optional<Duration> idleTimeFor(int replicas) {
        return idleTime.or(() -> replicas > Math.min(eagerPartitions, activeReplicasMax())
                ? Optional.of(AUTO_IDLE_TIME)
                : Optional.empty());
    }

    public int activeReplicasMax() {
        return activeReplicas > 0
                ? activeReplicas
                : (int) (Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_ACTIVE_REPLICA);
    }
}
