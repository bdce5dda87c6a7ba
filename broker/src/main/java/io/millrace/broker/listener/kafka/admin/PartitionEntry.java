package io.millrace.broker.listener.kafka.admin;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;

/** A partition as a request names it. It has not been validated. */
record PartitionEntry(String topic, int partition) implements Comparable<PartitionEntry> {
    @Override
    public int compareTo(PartitionEntry other) {
        int order = Integer.compare(partition, other.partition);
        return order != 0 ? order : topic.compareTo(other.topic);
    }

    /** Returns the distinct partitions of a request's topics, in order. */
    static <T> Set<PartitionEntry> of(
            Collection<T> topics, Function<T, String> name, Function<T, List<Integer>> partitions) {
        return topics.stream()
                .flatMap(topic ->
                        partitions.apply(topic).stream().map(number -> new PartitionEntry(name.apply(topic), number)))
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    /** Groups results, each of which is paired with its topic name, into the topics of a response. */
    static <P, T> List<T> byTopic(List<Map.Entry<String, P>> results, BiFunction<String, List<P>, T> topic) {
        Map<String, List<P>> grouped = new LinkedHashMap<>();
        results.forEach(result -> grouped.computeIfAbsent(result.getKey(), first -> new ArrayList<>())
                .add(result.getValue()));
        return grouped.entrySet().stream()
                .map(one -> topic.apply(one.getKey(), one.getValue()))
                .toList();
    }
}
