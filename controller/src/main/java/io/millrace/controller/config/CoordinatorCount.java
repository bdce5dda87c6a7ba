package io.millrace.controller.config;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.TopicName;
import java.util.Set;

/**
 * The rules for the number of coordinators of a kind (docs/dev/coordinators.md#the-coordinator-runtime). That number
 * is the partition count of their internal topic. The setting {@code cluster.coordinators} matters only when the topic
 * is created.
 */
public final class CoordinatorCount {
    public static final int DEFAULT = 8;

    public static final int MAX = 128;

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
}
