package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.millrace.protocol.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;

/**
 * The per-topic counters. A limited number of topics get their own series, and later ones share one. A deleted topic
 * frees its slot for the next topic that is used.
 */
final class TopicMeters {
    static final String OTHER = "_other";

    /** The counters of one topic, or of all topics without their own series. */
    static final class Counters {
        final LongAdder produceRequests = new LongAdder();
        final LongAdder produceRecords = new LongAdder();
        final LongAdder produceBytes = new LongAdder();
        final LongAdder fetchRequests = new LongAdder();
        final LongAdder fetchRecords = new LongAdder();
        final LongAdder fetchBytes = new LongAdder();
        private List<Meter> meters = List.of();
    }

    private final MeterRegistry registry;
    private final int topicsMax;
    private final Map<String, Counters> byTopic = new ConcurrentHashMap<>();
    private final Counters others = new Counters();

    /** The traffic of deleted topics, so that the totals never fall. */
    private final Counters retired = new Counters();

    TopicMeters(MeterRegistry registry, int topicsMax) {
        this.registry = registry;
        this.topicsMax = topicsMax;
        register(OTHER, others);
    }

    int topicsMax() {
        return topicsMax;
    }

    Counters of(String topic) {
        Counters counters = byTopic.get(topic);
        return counters != null ? counters : byTopic.size() < topicsMax ? create(topic) : others;
    }

    /** Returns whether this topic has its own series. */
    boolean hasOwnSeries(String topic) {
        return byTopic.containsKey(topic);
    }

    private synchronized Counters create(String topic) {
        Counters existing = byTopic.get(topic);
        if (existing != null) {
            return existing;
        } else if (byTopic.size() >= topicsMax || topic.equals(OTHER)) {
            return others;
        }
        Counters counters = new Counters();
        register(topic, counters);
        byTopic.put(topic, counters);
        return counters;
    }

    /** Removes the series of all topics other than the given ones. */
    synchronized void retain(Set<String> topics) {
        byTopic.entrySet().removeIf(entry -> {
            boolean deleted = !topics.contains(entry.getKey());
            if (deleted) {
                entry.getValue().meters.forEach(registry::remove);
            }
            if (deleted && !TopicName.isInternal(entry.getKey())) {
                retired.produceRecords.add(entry.getValue().produceRecords.sum());
                retired.produceBytes.add(entry.getValue().produceBytes.sum());
                retired.fetchRecords.add(entry.getValue().fetchRecords.sum());
                retired.fetchBytes.add(entry.getValue().fetchBytes.sum());
            }
            return deleted;
        });
    }

    private void register(String topic, Counters counters) {
        counters.meters = List.of(
                counter(
                        topic,
                        "millrace.produce.requests",
                        "Produce requests acknowledged through this broker.",
                        counters.produceRequests),
                counter(
                        topic,
                        "millrace.produce.records",
                        "Records acknowledged through this broker.",
                        counters.produceRecords),
                counter(
                        topic,
                        "millrace.produce.bytes",
                        "Bytes of record batches acknowledged through this broker.",
                        counters.produceBytes),
                counter(
                        topic,
                        "millrace.fetch.requests",
                        "Partition fetches completed through this broker. A Kafka fetch skips idle partitions.",
                        counters.fetchRequests),
                counter(topic, "millrace.fetch.records", "Records fetched through this broker.", counters.fetchRecords),
                counter(
                        topic,
                        "millrace.fetch.bytes",
                        "Bytes of record batches fetched through this broker.",
                        counters.fetchBytes));
    }

    private Meter counter(String topic, String name, String description, LongAdder adder) {
        return FunctionCounter.builder(name, adder, LongAdder::sum)
                .description(description)
                .tags(Tags.of("topic", topic))
                .register(registry);
    }

    /** Returns the sum of a record or byte counter over the users' topics, including deleted ones. */
    synchronized long total(Function<Counters, LongAdder> counter) {
        return counter.apply(others).sum()
                + counter.apply(retired).sum()
                + byTopic.entrySet().stream()
                        .filter(topic -> !TopicName.isInternal(topic.getKey()))
                        .mapToLong(topic -> counter.apply(topic.getValue()).sum())
                        .sum();
    }
}
