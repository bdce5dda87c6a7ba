package io.millrace.requests.fetch;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.PartitionError;
import io.millrace.node.routing.Leader;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.RequestContext;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;

/**
 * The choice of the replica that serves a client which finds leaders itself (KIP-392). Thread-safe.
 *
 * @param redirects whether leaders on this broker send clients to followers
 */
public record ReplicaSelector(TopicLookup topics, LeaderHints leaders, BooleanSupplier redirects) {
    /**
     * How this broker serves a partition.
     *
     * @param advertised the leader and its in-sync replicas, on which this selection is based
     * @param preferred the follower from which the client should read instead
     */
    record Selection(PartitionTarget target, Leader advertised, OptionalInt preferred) {
        /** Returns the leader's broker. A follower forwards the reads that it cannot serve from its own log. */
        OptionalInt leader() {
            return advertised.broker();
        }

        int epoch() {
            return (int) advertised.term();
        }

        boolean isCurrent(LeaderView leaders) {
            return advertised.equals(leaders.leaderOf(target.key()).orElse(null));
        }
    }

    /**
     * Selects a replica. The leader accepts an older epoch, because each wake-up raises it, and readers see only
     * committed records. A follower does so only for the clients in its rack, or those of a deposed leader would never
     * look for its successor.
     *
     * @param rack present if the client can read from followers; the empty string if it has no rack
     * @throws io.millrace.errors.ApiException NO_LEADER if this broker must not serve the client
     */
    Selection select(LeaderReadApi.Source source, Optional<String> rack, RequestContext caller) {
        TopicMetadata topic = topics.topic(source.topic());
        PartitionTarget target = topics.partition(topic, source.partition());
        Leader leader = leaders.advertisedLeader(target.key()).orElse(null);
        if (leader != null && source.expectedEpoch() <= leader.term()) {
            IntPredicate isInSync = broker -> leader.inSync().contains(broker)
                    && topic.replicas(target.partition()).contains(broker);
            if (leader.broker().equals(OptionalInt.of(leaders.broker()))) {
                return new Selection(
                        target,
                        leader,
                        preferred(
                                topic,
                                target.partition(),
                                isInSync.and(broker ->
                                        leaders.endpoint(broker, caller).isPresent()),
                                rack.orElse("")));
            } else if (rack.isPresent()
                    && followerAccepts(source.expectedEpoch(), leader, rack.get())
                    && isInSync.test(leaders.broker())) {
                return new Selection(target, leader, OptionalInt.empty());
            }
        }
        throw new PartitionError.NoLeader(
                        target.topic(), target.partition(), leaders.remoteLeader(target, caller), Optional.empty())
                .asException();
    }

    private boolean followerAccepts(int epoch, Leader leader, String rack) {
        return epoch < 0 || epoch == leader.term() || (redirects.getAsBoolean() && isInRack(leaders.broker(), rack));
    }

    private OptionalInt preferred(TopicMetadata topic, int partition, IntPredicate isInSync, String rack) {
        if (rack.isEmpty() || !redirects.getAsBoolean() || isInRack(leaders.broker(), rack)) {
            return OptionalInt.empty();
        }
        return topic.replicas(partition).stream()
                .mapToInt(Integer::intValue)
                .filter(broker -> isInSync.test(broker)
                        && isInRack(broker, rack)
                        && !leaders.suspected().test(broker))
                .findFirst();
    }

    private boolean isInRack(int broker, String rack) {
        return topics.metadata().broker(broker).flatMap(known -> known.rack()).equals(Optional.of(rack));
    }
}
