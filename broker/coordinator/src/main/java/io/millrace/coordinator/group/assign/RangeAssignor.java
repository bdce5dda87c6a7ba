package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * An assignor that splits each topic into contiguous ranges. Topics with the same partition count are co-partitioned:
 * partition n of each goes to the same member, which can then join them. If a topic does not divide evenly, the first
 * members get one more partition.
 */
final class RangeAssignor implements Assignor {
    @Override
    public String name() {
        return AssignorRegistry.RANGE;
    }

    @Override
    public Map<String, Set<PartitionKey>> assign(AssignmentSpec spec) {
        Map<Long, List<PartitionKey>> byTopic = new TreeMap<>();
        for (PartitionKey partition : spec.partitions().keySet()) {
            byTopic.computeIfAbsent(partition.topicId(), id -> new ArrayList<>())
                    .add(partition);
        }
        Map<Long, List<AssignmentSpec.Member>> subscribersByTopic = spec.subscribers();
        AssignmentBuilder assignment = new AssignmentBuilder(spec);
        byTopic.forEach((topic, partitions) -> {
            List<AssignmentSpec.Member> subscribers = subscribersByTopic.getOrDefault(topic, List.of());
            int next = 0;
            for (int i = 0; i < subscribers.size(); i++) {
                int count =
                        partitions.size() / subscribers.size() + (i < partitions.size() % subscribers.size() ? 1 : 0);
                for (PartitionKey partition : partitions.subList(next, next + count)) {
                    assignment.assign(partition, subscribers.get(i));
                }
                next += count;
            }
        });
        return assignment.result();
    }
}
