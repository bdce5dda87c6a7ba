package io.millrace.broker.group.state;

import io.millrace.broker.group.assign.Assignors;
import io.millrace.broker.group.assign.Sharing;
import io.millrace.broker.routing.PartitionKey;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/** The computation of a group's target assignment from its subscriptions and the existing topics. */
final class Targets {
    private final Assignors assignors;
    private final Patterns patterns = new Patterns();

    Targets(Assignors assignors) {
        this.assignors = assignors;
    }

    /** Returns the target assignment by member id. */
    Map<String, SortedSet<PartitionKey>> of(Group group, Topics topics) {
        List<Sharing.Member> members = new ArrayList<>();
        SortedMap<PartitionKey, Set<String>> partitions = new TreeMap<>();
        group.members().forEach((id, member) -> {
            Set<Long> reads = reads(member.membership(), topics, partitions);
            String instance = member.membership().instanceId();
            members.add(new Sharing.Member(
                    id, instance.isEmpty() ? id : instance, member.membership().rack(), reads, member.target()));
        });
        return assignors.assign(assignorOf(group), new Sharing(members, partitions));
    }

    private Set<Long> reads(Membership membership, Topics topics, SortedMap<PartitionKey, Set<String>> partitions) {
        Set<Long> ids = new TreeSet<>();
        List<Topics.Topic> read = new ArrayList<>();
        if (membership.pattern().isEmpty()) {
            membership.topics().forEach(name -> topics.named(name).ifPresent(read::add));
        } else {
            topics.all().stream()
                    .filter(topic -> membership.topics().contains(topic.name())
                            || patterns.matches(membership.pattern(), topic.name()))
                    .forEach(read::add);
        }
        for (Topics.Topic topic : read) {
            ids.add(topic.id());
            for (int i = 0; i < topic.racks().size(); i++) {
                partitions.put(new PartitionKey(topic.id(), i), topic.racks().get(i));
            }
        }
        return ids;
    }

    /** Returns the assignor that most members prefer. */
    static String assignorOf(Group group) {
        SortedMap<String, Integer> votes = new TreeMap<>();
        group.members().values().stream()
                .map(member -> member.membership().assignor())
                .filter(name -> !name.isEmpty())
                .forEach(name -> votes.merge(name, 1, Integer::sum));
        return votes.entrySet().stream()
                .max(Map.Entry.<String, Integer>comparingByValue()
                        .thenComparing(Map.Entry.comparingByKey(Comparator.reverseOrder())))
                .map(Map.Entry::getKey)
                .orElse(Assignors.STICKY);
    }
}
