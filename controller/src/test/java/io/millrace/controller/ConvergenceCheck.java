package io.millrace.controller;

import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ClusterReassignmentPlanner;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/** Finds the differences from the expected final state, once faults and requests have stopped. */
final class ConvergenceCheck {
    /** The replica placement according to the Raft groups' own logs. */
    interface Groups {
        /** Returns the brokers that host the partition, or none while its membership is changing. */
        Set<Integer> brokersOf(TopicMetadata topic, int partition);
    }

    private ConvergenceCheck() {}

    static List<String> problems(ClusterMetadata metadata, LiveBrokers live, Groups groups) {
        List<String> all = new ArrayList<>();
        NavigableSet<String> blocked = new TreeSet<>();
        ClusterReassignmentPlanner.plan(metadata, live.ids(), Set.of(), Set.of())
                .blocked()
                .forEach(one -> blocked.add(one.partition()));
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                String name = topic.name() + "-" + partition;
                Set<Integer> brokers = groups.brokersOf(topic, partition);
                if (topic.target(partition).isPresent()) {
                    all.add(name + " is being reassigned: " + topic.reassignment(partition));
                } else if (!brokers.equals(Set.copyOf(topic.replicas(partition)))) {
                    all.add(name + " is assigned to " + topic.replicas(partition) + ", but its group is on " + brokers);
                } else if (!blocked.contains(name)
                        && topic.replicas(partition).stream()
                                .anyMatch(broker -> metadata.stateOf(broker) == BrokerState.DRAINING)) {
                    all.add(name + " is on a draining broker: " + topic.replicas(partition));
                }
            }
        }
        return all;
    }
}
