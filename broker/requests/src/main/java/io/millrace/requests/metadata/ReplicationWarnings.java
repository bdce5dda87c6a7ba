package io.millrace.requests.metadata;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Warnings about partitions with two replicas. Kafka users expect such a partition to survive the loss of a broker, but
 * a Raft majority of two is two.
 */
public final class ReplicationWarnings {
    private static final int LISTED_PARTITIONS_MAX = 3;

    private ReplicationWarnings() {}

    /** Covers the partitions that have two replicas now, or will have two after a reassignment in progress. */
    public static List<String> of(TopicMetadata topic) {
        return warnings(IntStream.range(0, topic.partitionCount())
                .filter(partition -> topic.replicas(partition).size() == 2
                        || topic.targetReplicas(partition).size() == 2)
                .mapToObj(partition -> new TopicPartition(topic.name(), partition))
                .toList());
    }

    /** Covers the partitions that have two replicas after these reassignments. */
    public static List<String> of(List<PlannedReassignment> reassignments) {
        return warnings(reassignments.stream()
                .filter(reassignment -> reassignment.to().size() == 2)
                .map(reassignment -> new TopicPartition(reassignment.topic(), reassignment.partition()))
                .toList());
    }

    private static List<String> warnings(List<TopicPartition> partitions) {
        if (partitions.isEmpty()) {
            return List.of();
        }
        int listed = Math.min(partitions.size(), LISTED_PARTITIONS_MAX);
        String names =
                partitions.stream().limit(listed).map(TopicPartition::toString).collect(Collectors.joining(", "))
                        + (listed < partitions.size() ? " and " + (partitions.size() - listed) + " more" : "");
        List<String> topics =
                partitions.stream().map(TopicPartition::topic).distinct().toList();
        String topic = topics.size() == 1 ? topics.get(0) : "TOPIC";
        return List.of(names + ": 2 replicas tolerate no broker failure, because a Raft majority needs both."
                + " To tolerate one failure, use at least 3 brokers and run"
                + " 'millrace topic reassign " + topic + " --replication-factor 3'.");
    }
}
