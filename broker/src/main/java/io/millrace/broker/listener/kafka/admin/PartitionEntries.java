package io.millrace.broker.listener.kafka.admin;

import io.millrace.requests.request.NamedPartition;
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

/** Conversions between the lists of topics in Kafka's messages and lists of partitions. */
final class PartitionEntries {
    private PartitionEntries() {}

    /** Returns the distinct partitions of a request's topics, in order. */
    static <T> Set<NamedPartition> of(
            Collection<T> topics, Function<T, String> name, Function<T, List<Integer>> partitions) {
        return topics.stream()
                .flatMap(topic ->
                        partitions.apply(topic).stream().map(number -> new NamedPartition(name.apply(topic), number)))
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
