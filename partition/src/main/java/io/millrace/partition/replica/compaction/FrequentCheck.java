package io.millrace.partition.replica.compaction;

import io.millrace.partition.routing.ReplicaMessage;
import java.time.Duration;

/**
 * An additional check of retention and compaction, as frequent as Kafka's cleaner. Only replicas with compaction or a
 * short {@code segment.ms} subscribe to it, so that other idle replicas cost nothing.
 */
public record FrequentCheck(CompactionCheck check) implements ReplicaMessage {
    public static final Duration INTERVAL = Duration.ofSeconds(15);
    public static final Duration SEGMENT_AGE_MAX = Duration.ofHours(1);
}
