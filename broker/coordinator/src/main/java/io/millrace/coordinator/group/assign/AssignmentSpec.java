package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The input of an assignor.
 *
 * @param members the members, in an order that is stable across restarts of static members
 * @param partitions the partitions of all subscribed topics, each with the racks of its replicas
 */
public record AssignmentSpec(List<Member> members, SortedMap<PartitionKey, Set<String>> partitions) {
    /**
     * A member of the group.
     *
     * @param name the instance id, or the member id if there is none
     * @param rack the member's rack, or empty if it has none
     * @param topicIds the subscribed topics
     * @param current the previous target assignment, which may include partitions that no longer exist
     */
    public record Member(String id, String name, String rack, Set<Long> topicIds, Set<PartitionKey> current) {
        public Member {
            topicIds = Collections.unmodifiableSet(new HashSet<>(topicIds));
            current = Collections.unmodifiableSet(new HashSet<>(current));
        }

        public boolean subscribesTo(PartitionKey partition) {
            return topicIds.contains(partition.topicId());
        }
    }

    private static final Comparator<Member> ORDER =
            Comparator.comparing(Member::name).thenComparing(Member::id);

    public AssignmentSpec {
        List<Member> sorted = new ArrayList<>(members);
        sorted.sort(ORDER);
        members = Collections.unmodifiableList(sorted);
        partitions = Collections.unmodifiableSortedMap(new TreeMap<>(partitions));
    }

    /** Returns the subscribers of each topic, by topic id, in member order. */
    public Map<Long, List<Member>> subscribers() {
        Map<Long, List<Member>> subscribers = new HashMap<>();
        for (Member member : members) {
            member.topicIds().forEach(topic -> subscribers
                    .computeIfAbsent(topic, id -> new ArrayList<>())
                    .add(member));
        }
        return subscribers;
    }

    /** Returns whether one of the partition's replicas is in the member's rack. */
    public boolean isRackLocal(PartitionKey partition, Member member) {
        return !member.rack().isEmpty()
                && partitions.getOrDefault(partition, Set.of()).contains(member.rack());
    }
}
