package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.TieringRules;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The limit on the tiered replicas of one broker. They never become passive, so a partition whose replicas did not fit
 * in memory would never get a leader.
 *
 * <p>They may take half of a broker's active replicas. The other half is for other topics, and for the replicas of
 * brokers that are drained or lost, which the controller reassigns regardless of the limit.
 */
final class TieredReplicaLimit {
    private TieredReplicaLimit() {}

    /** Returns why the command for a request must be refused, or empty if it adds no replica above the limit. */
    static Optional<String> validate(
            ControllerCommand.Request request,
            MetadataCommand command,
            ClusterMetadata metadata,
            int activeReplicasMax) {
        if (!mayAddTieredReplicas(request, command)) {
            return Optional.empty();
        }
        int limit = activeReplicasMax / 2;
        Map<Integer, Integer> before = countByBroker(metadata);
        Map<Integer, Integer> after = countByBroker(
                metadata.apply(metadata.appliedIndex() + 1, command).next());
        return after.entrySet().stream()
                .filter(broker -> broker.getValue() > Math.max(limit, before.getOrDefault(broker.getKey(), 0)))
                .findFirst()
                .map(broker -> "broker " + broker.getKey() + " would have " + broker.getValue()
                        + " tiered replicas; the limit is " + limit + ", which is half of passivation.active-replicas."
                        + " Use fewer partitions, add brokers, or raise that setting together with the heap");
    }

    private static boolean mayAddTieredReplicas(ControllerCommand.Request request, MetadataCommand command) {
        return (command instanceof MetadataCommand.CreateTopic create && TieringRules.enablesTiering(create.settings()))
                || (command instanceof MetadataCommand.AlterTopic alter
                        && TieringRules.enablesTiering(alter.settings()))
                || request instanceof ControllerCommand.SetReplicationFactor
                // A destination without brokers cancels a reassignment, which must always be possible.
                || (request instanceof ControllerCommand.ReassignPartitions reassign
                        && reassign.destinations().stream()
                                .anyMatch(to -> !to.brokers().isEmpty()));
    }

    private static Map<Integer, Integer> countByBroker(ClusterMetadata metadata) {
        Map<Integer, Integer> counts = new TreeMap<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            if (TieringRules.isTiered(topic)) {
                for (int partition = 0; partition < topic.partitionCount(); partition++) {
                    topic.targetReplicas(partition).forEach(broker -> counts.merge(broker, 1, Integer::sum));
                }
            }
        }
        return counts;
    }
}
