package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;

/**
 * Partitions that are to be on other brokers, or would be.
 *
 * @param brokers all that are registered
 * @param warnings human-readable warnings, for example about partitions that get two replicas, which tolerate no
 *     failure
 */
public record MovePlan(List<Move> moves, List<ReplicaPlan.BrokerShare> brokers, List<String> warnings) {
    /** Takes copies. */
    public MovePlan {
        moves = List.copyOf(moves);
        brokers = List.copyOf(brokers);
        warnings = List.copyOf(warnings);
    }

    /**
     * One of them.
     *
     * @param from the brokers that hold it, or were to
     * @param to those that shall, the preferred leader first
     * @param reason for people
     */
    public record Move(TopicPartition partition, List<Integer> from, List<Integer> to, String reason) {
        /** Takes copies. */
        public Move {
            from = List.copyOf(from);
            to = List.copyOf(to);
        }
    }
}
