package io.millrace.controller.config;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.TopicName;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The rules for the number of coordinators of a kind (docs/design/coordinators.md#the-coordinator-runtime). That number
 * is the partition count of their internal topic. The setting {@code cluster.coordinators} matters only when the topic
 * is created.
 */
public final class CoordinatorCount {
    /** The limits of a coordinator are sized for this many on one broker. */
    public static final int DEFAULT = 8;

    public static final int MAX = 128;

    /** The heap for which the limits of one coordinator of each kind are sized. */
    private static final long HEAP_BYTES_PER_COORDINATOR = 128 << 20;

    /** The topics that the setting applies to. */
    public static final Set<String> TOPICS = Set.of(
            TopicName.GROUPS,
            TopicName.TRANSACTIONS,
            TopicName.SHARES,
            TopicName.SCHEDULER,
            TopicName.SCHEDULER_PAYLOADS);

    private CoordinatorCount() {}

    /** Returns the partition count with which one of {@link #TOPICS} is created. */
    public static int ofNewTopic(String name, int configured, ClusterMetadata metadata) {
        // Each scheduler owns the payload partition with its number. That topic is created first, and possibly by a
        // controller with another setting.
        return name.equals(TopicName.SCHEDULER)
                ? metadata.topic(TopicName.SCHEDULER_PAYLOADS)
                        .map(TopicMetadata::partitionCount)
                        .orElse(configured)
                : configured;
    }

    /**
     * Returns the fraction of its memory limits that a coordinator may use. The fractions of a broker's replicas add up
     * to at most {@link #DEFAULT}, and to less if the heap is below 1 GiB. Followers count too, because a failover must
     * be able to load the existing state.
     */
    public static double limitFraction(TopicMetadata topic, int partition, long heapBytes) {
        // Rounded up, because some collectors report up to a ninth less than -Xmx.
        long affordable = Math.min(DEFAULT, (heapBytes - 1) / HEAP_BYTES_PER_COORDINATOR + 1);
        long mostReplicas = topic.replicas(partition).stream()
                .mapToLong(broker -> IntStream.range(0, topic.partitionCount())
                        .filter(other -> topic.replicas(other).contains(broker))
                        .count())
                .reduce(affordable, Math::max);
        return (double) affordable / mostReplicas;
    }
}
