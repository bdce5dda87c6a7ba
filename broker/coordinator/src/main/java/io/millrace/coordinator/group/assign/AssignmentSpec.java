package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.Iterator;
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
            topicIds = TopicIds.copyOf(topicIds);
            current = Collections.unmodifiableSet(new HashSet<>(current));
        }

        public boolean subscribesTo(PartitionKey partition) {
            return topicIds.contains(partition.topicId());
        }
    }

    /** An immutable set of topic ids. The assignors visit it only once for all members that share the instance. */
    public static final class TopicIds extends AbstractSet<Long> {
        private final Set<Long> ids;

        private TopicIds(Set<Long> ids) {
            this.ids = Collections.unmodifiableSet(new HashSet<>(ids));
        }

        /** Returns a copy, or the argument itself if it is already an instance of this class. */
        public static TopicIds copyOf(Set<Long> ids) {
            return ids instanceof TopicIds shared ? shared : new TopicIds(ids);
        }

        @Override
        public boolean contains(Object id) {
            return ids.contains(id);
        }

        @Override
        public Iterator<Long> iterator() {
            return ids.iterator();
        }

        @Override
        public int size() {
            return ids.size();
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

    /**
     * Returns the subscribers of each topic, by topic id, in member order. Topics with the same subscribers share one
     * unmodifiable list.
     */
    public Map<Long, List<Member>> subscribers() {
        List<List<Member>> alike = membersBySubscription();
        Map<Long, List<Integer>> subscriptionsByTopic = new HashMap<>();
        for (int i = 0; i < alike.size(); i++) {
            for (Long topic : alike.get(i).get(0).topicIds()) {
                subscriptionsByTopic
                        .computeIfAbsent(topic, id -> new ArrayList<>())
                        .add(i);
            }
        }
        Map<List<Integer>, List<Member>> lists = new HashMap<>();
        Map<Long, List<Member>> subscribers = new HashMap<>();
        subscriptionsByTopic.forEach((topic, subscriptions) -> subscribers.put(
                topic,
                lists.computeIfAbsent(
                        subscriptions,
                        first -> subscriptions.stream()
                                .flatMap(i -> alike.get(i).stream())
                                .sorted(ORDER)
                                .toList())));
        return subscribers;
    }

    /** Groups the members that share an instance of {@link TopicIds}. */
    private List<List<Member>> membersBySubscription() {
        IdentityHashMap<Set<Long>, List<Member>> bySubscription = new IdentityHashMap<>();
        List<List<Member>> alike = new ArrayList<>();
        for (Member member : members) {
            List<Member> same = bySubscription.computeIfAbsent(member.topicIds(), first -> new ArrayList<>());
            if (same.isEmpty()) {
                alike.add(same);
            }
            same.add(member);
        }
        return alike;
    }

    /** Returns whether one of the partition's replicas is in the member's rack. */
    public boolean isRackLocal(PartitionKey partition, Member member) {
        return !member.rack().isEmpty()
                && partitions.getOrDefault(partition, Set.of()).contains(member.rack());
    }
}
