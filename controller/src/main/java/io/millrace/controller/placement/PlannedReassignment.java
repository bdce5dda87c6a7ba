package io.millrace.controller.placement;

import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import java.util.List;

/**
 * A planned reassignment of one partition.
 *
 * @param from the current replicas, or the previous target
 * @param to the target replicas, the preferred leader first
 * @param reason a human-readable reason
 */
public record PlannedReassignment(
        String topic,
        long topicId,
        int partition,
        List<Integer> from,
        List<Integer> to,
        ReassignmentCause cause,
        String reason) {
    public PlannedReassignment {
        from = List.copyOf(from);
        to = List.copyOf(to);
    }

    public MetadataCommand.PartitionTarget toTarget() {
        return new MetadataCommand.PartitionTarget(topic, topicId, partition, to, cause);
    }

    /** Returns a description such as {@code orders-0 from 1,2,3 to 1,2,4: broker 3 is draining}. */
    @Override
    public String toString() {
        return topic + "-" + partition + " from " + ids(from) + " to " + ids(to) + ": " + reason;
    }

    /** Formats broker ids, for example {@code 1,2,4}. */
    public static String ids(List<Integer> brokers) {
        return brokers.toString().replaceAll("[\\[\\] ]", "");
    }
}
