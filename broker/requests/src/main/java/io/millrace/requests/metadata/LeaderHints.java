package io.millrace.requests.metadata;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.node.routing.Leader;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import io.millrace.requests.request.RequestContext;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.IntPredicate;
import java.util.function.Supplier;

/**
 * The source of leader hints for clients. A broker that does not lead a partition forwards the request, and without a
 * hint the client would not notice the extra hop.
 *
 * @param broker the id of this broker
 * @param suspected tests whether a broker has begun to be silent
 * @param metadata returns the current metadata, and never throws
 */
public record LeaderHints(LeaderView leaders, int broker, IntPredicate suspected, Supplier<ClusterMetadata> metadata) {

    /**
     * Returns the leader to which clients may be sent. A silent one is left out before its partition elects another,
     * because a client that connects to a frozen broker waits for a whole request or handshake timeout.
     */
    public Optional<Leader> advertisedLeader(PartitionKey partition) {
        return leaders.readyLeaderOf(partition)
                .filter(leader -> leader.broker().stream().anyMatch(suspected.negate()));
    }
    /** Returns the leader if it is on another broker and accepts requests. */
    public OptionalInt remoteLeader(PartitionTarget partition) {
        return advertisedLeader(partition.key())
                .map(Leader::broker)
                .filter(leader -> !leader.equals(OptionalInt.of(broker)))
                .orElse(OptionalInt.empty());
    }

    /** Returns whether this broker is the known leader of a partition. */
    public boolean isLedHere(PartitionKey partition) {
        return leaders.leaderOf(partition)
                .filter(leader -> leader.broker().equals(OptionalInt.of(broker)))
                .isPresent();
    }

    /** Like {@link #remoteLeader(PartitionTarget)}, but only if the leader has the caller's listener. */
    public OptionalInt remoteLeader(PartitionTarget partition, RequestContext caller) {
        OptionalInt leader = remoteLeader(partition);
        return leader.isPresent() && endpoint(leader.getAsInt(), caller).isPresent() ? leader : OptionalInt.empty();
    }

    /** Returns a broker's address for this caller, or empty if the broker lacks the caller's listener. */
    public Optional<Endpoint> endpoint(int brokerId, RequestContext caller) {
        return metadata.get().broker(brokerId).flatMap(registered -> registered.endpoint(caller.listener()));
    }
}
