package io.millrace.requests.admin;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ClusterReassignmentPlanner;
import io.millrace.node.routing.ActiveReassignment;
import io.millrace.node.routing.LeaderView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/** Human-readable reasons why the drain of a broker cannot complete. */
final class DrainBlockers {
    private static final String HIDDEN = "a partition of a topic that the caller may not describe is blocked";

    private final ClusterMetadata metadata;
    private final LeaderView leaders;
    /** The reason why each partition cannot be reassigned, by partition name. */
    private final Map<String, String> blocked = new HashMap<>();

    /**
     * Computes the reasons.
     *
     * @param alive the reachable brokers
     */
    DrainBlockers(ClusterMetadata metadata, LeaderView leaders, Set<Integer> alive) {
        this.metadata = metadata;
        this.leaders = leaders;
        if (!metadata.draining().isEmpty()) {
            ClusterReassignmentPlanner.plan(metadata, alive, Set.of(), Set.of())
                    .blocked()
                    .forEach(one -> blocked.put(one.partition(), one.reason()));
        }
    }

    /**
     * Describes the first blocked partition and counts the others. Returns empty if none is blocked or the broker is
     * not draining.
     */
    Optional<String> of(int broker, Predicate<String> visibleTopics) {
        if (!metadata.draining().contains(broker)) {
            return Optional.empty();
        }
        List<String> found = new ArrayList<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                if (topic.hasReplicaOn(broker, partition)) {
                    blockedReason(topic, partition)
                            .map(reason -> visibleTopics.test(topic.name()) ? reason : HIDDEN)
                            .ifPresent(found::add);
                }
            }
        }
        int more = found.size() - 1;
        return found.stream().findFirst().map(first -> first + (more > 0 ? "; and " + more + " more" : ""));
    }

    private Optional<String> blockedReason(TopicMetadata topic, int partition) {
        String withoutLeader = ActiveReassignment.blockedReason(topic, partition, leaders);
        String name = topic.name() + "-" + partition;
        return withoutLeader.isEmpty()
                ? Optional.ofNullable(blocked.get(name)).map(reason -> name + ": " + reason)
                : Optional.of(withoutLeader);
    }
}
