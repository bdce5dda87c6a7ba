package io.millrace.node.routing;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;

/**
 * A partition reassignment in progress.
 *
 * @param from the current replicas
 * @param to the target replicas, with the preferred leader first
 * @param blockedReason a human-readable reason why the reassignment is blocked; empty if none is known
 */
public record ActiveReassignment(
        String topic,
        int partition,
        List<Integer> from,
        List<Integer> to,
        ReassignmentCause cause,
        String blockedReason) {
    public ActiveReassignment {
        from = List.copyOf(from);
        to = List.copyOf(to);
    }

    /** Returns all reassignments in progress, ordered by topic and partition. */
    public static List<ActiveReassignment> all(ClusterMetadata metadata, LeaderView leaders) {
        List<ActiveReassignment> all = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            topic.reassignments()
                    .forEach((partition, known) -> known.target()
                            .ifPresent(target -> all.add(new ActiveReassignment(
                                    topic.name(),
                                    partition,
                                    topic.replicas(partition),
                                    target,
                                    known.cause(),
                                    blockedReason(topic, partition, leaders)))));
        }
        return all;
    }

    /**
     * Returns why a partition cannot be reassigned now, or an empty string. Every step of a reassignment needs a
     * leader.
     */
    public static String blockedReason(TopicMetadata topic, int partition, LeaderView leaders) {
        boolean isLed = leaders.leaderOf(new PartitionKey(topic.id(), partition))
                .map(Leader::readyRef)
                .isPresent();
        return isLed
                ? ""
                : topic.name() + "-" + partition
                        + " has no leader: it cannot be reassigned until a majority of its replicas, on brokers "
                        + topic.replicas(partition) + ", elects one";
    }
}
