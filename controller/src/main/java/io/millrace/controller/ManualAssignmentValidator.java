package io.millrace.controller;

import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Validates a user's replica assignment for new partitions. An assignment that is merely uneven is allowed. Pure.
 *
 * <p>The rules follow Kafka's, with two differences. Kafka accepts brokers that are down if one replica of each
 * partition is up, because one in-sync replica can lead; Raft needs a majority to be up. Draining brokers, which Kafka
 * does not have, are rejected, because their replicas would be reassigned immediately.
 */
final class ManualAssignmentValidator {
    private ManualAssignmentValidator() {}

    /**
     * Returns why the assignment is invalid, or empty if it is valid.
     *
     * @param first the number of the first new partition
     * @param count the number of new partitions
     */
    static Optional<String> validate(
            List<List<Integer>> assignment,
            int first,
            int count,
            int replicationFactor,
            ClusterMetadata metadata,
            LiveBrokers live) {
        if (assignment.size() != count) {
            return Optional.of("the assignment lists " + assignment.size()
                    + (assignment.size() == 1 ? " partition, " : " partitions, ")
                    + (count == 0
                            ? "but none is being added"
                            : "but the new partitions are " + first + " to " + (first + count - 1)));
        }
        return metadata.validateAssignment(first, assignment, replicationFactor)
                .or(() -> IntStream.range(0, count)
                        .mapToObj(i -> validateAvailability(first + i, assignment.get(i), metadata, live))
                        .flatMap(Optional::stream)
                        .findFirst());
    }

    private static Optional<String> validateAvailability(
            int partition, List<Integer> brokers, ClusterMetadata metadata, LiveBrokers live) {
        Optional<Integer> draining = brokers.stream()
                .filter(broker -> metadata.stateOf(broker) == BrokerState.DRAINING)
                .findFirst();
        if (draining.isPresent()) {
            return Optional.of("partition " + partition + ": broker " + draining.get() + " is draining");
        }
        long reachable = brokers.stream().filter(live::contains).count();
        return reachable > brokers.size() / 2
                ? Optional.empty()
                : Optional.of("partition " + partition + " could not elect a leader: only " + reachable + " of brokers "
                        + brokers + " can be reached");
    }

    /** Returns whether the topic's last partitions were created with exactly this assignment. */
    static boolean matchesLastPartitions(List<List<Integer>> assignment, TopicMetadata topic) {
        int first = topic.partitionCount() - assignment.size();
        return first >= 0
                && IntStream.range(0, assignment.size())
                        .allMatch(i -> topic.bootstrapReplicas(first + i).equals(assignment.get(i)));
    }
}
