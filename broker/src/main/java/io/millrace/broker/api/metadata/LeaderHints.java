package io.millrace.broker.api.metadata;

import io.millrace.broker.routing.Leader;
import io.millrace.broker.routing.LeaderView;
import io.millrace.broker.routing.PartitionTarget;
import java.util.OptionalInt;

/**
 * The source of leader hints for clients. A broker that does not lead a partition forwards the request, and without a
 * hint the client would not notice the extra hop.
 *
 * @param broker the id of this broker
 */
public record LeaderHints(LeaderView leaders, int broker) {
    /** Returns the leader if it is on another broker and accepts requests. */
    public OptionalInt remoteLeader(PartitionTarget partition) {
        return leaders.readyLeaderOf(partition.key())
                .map(Leader::broker)
                .filter(leader -> !leader.equals(OptionalInt.of(broker)))
                .orElse(OptionalInt.empty());
    }
}
