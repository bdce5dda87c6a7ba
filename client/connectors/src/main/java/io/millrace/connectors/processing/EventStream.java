package io.millrace.connectors.processing;

import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.serialization.Serde;
import io.millrace.client.serialization.Serializer;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A stream of keyed events in a {@link Topology}. Each method adds a step, and several steps may read the same stream.
 * The functions get the key, which is null if the record has none, and the value. If one throws, the transaction is
 * aborted and the topology's source fails.
 */
public final class EventStream<K, V> {
    private static final long AHEAD_MILLIS_MAX = Duration.ofHours(1).toMillis();

    /** The two sides of {@link #branch}. */
    public record Branches<K, V>(EventStream<K, V> matching, EventStream<K, V> others) {}

    private interface Step<K, V> {
        void accept(Task task, @Nullable K key, V value, long timeMillis);
    }

    final Serde<K> keys;
    private final Topology topology;
    private final String inputTopic;
    private final List<Step<K, V>> steps = new ArrayList<>();

    EventStream(Topology topology, String inputTopic, Serde<K> keys) {
        this.topology = topology;
        this.inputTopic = inputTopic;
        this.keys = keys;
    }

    /** Keeps the events that match. */
    public EventStream<K, V> filter(BiPredicate<@Nullable K, V> predicate) {
        return branch(predicate).matching();
    }

    /** Sends each event to exactly one of two streams. */
    public Branches<K, V> branch(BiPredicate<@Nullable K, V> predicate) {
        EventStream<K, V> matching = newChild();
        EventStream<K, V> others = newChild();
        add((task, key, value, time) -> (predicate.test(key, value) ? matching : others).emit(task, key, value, time));
        return new Branches<>(matching, others);
    }

    /** Replaces each value with one that is not null. */
    public <R> EventStream<K, R> map(BiFunction<@Nullable K, V, R> mapper) {
        EventStream<K, R> next = newChild();
        add((task, key, value, time) -> next.emit(task, key, Objects.requireNonNull(mapper.apply(key, value)), time));
        return next;
    }

    /** Replaces each value with any number of values. */
    public <R> EventStream<K, R> flatMap(BiFunction<@Nullable K, V, Iterable<R>> mapper) {
        EventStream<K, R> next = newChild();
        add((task, key, value, time) -> mapper.apply(key, value).forEach(result -> next.emit(task, key, result, time)));
        return next;
    }

    /**
     * Takes the event time from the value instead of the record's timestamp. A time before 1970 is rejected. So is one
     * more than an hour after the timestamp, because it would close all windows.
     *
     * @param timeMillis returns milliseconds since the Unix epoch
     */
    public EventStream<K, V> withEventTime(ToLongFunction<V> timeMillis) {
        EventStream<K, V> next = newChild();
        add((task, key, value, previous) -> {
            long time = timeMillis.applyAsLong(value);
            if (time < 0 || time - previous > AHEAD_MILLIS_MAX) {
                task.reject("The event time " + time + " is negative, or more than an hour after the timestamp");
            } else {
                next.emit(task, key, value, time);
            }
        });
        return next;
    }

    /**
     * Gives each event a new key, and moves it to that key's partition of the topic {@code APP-NAME-repartition}. A
     * later window closes when every input partition has passed it or the records that it had by then are processed.
     *
     * @throws IllegalArgumentException if the name is already in use
     */
    public <G> EventStream<G, V> groupBy(
            String name, BiFunction<@Nullable K, V, G> selector, Serde<G> newKeys, Serde<V> values) {
        String topic = topology.addInternalTopic(name + "-repartition", inputTopic, "delete");
        // The event time is in a header, because retention would delete records with old timestamps before they are
        // read.
        add((task, key, value, time) ->
                task.send(record(topic, selector.apply(key, value), newKeys, values.serialize(topic, value))
                        .withHeader(Topology.TIME_HEADER, Bytes.utf8(Long.toString(time)))
                        .withHeader(Topology.ORIGIN_HEADER, Bytes.utf8(Integer.toString(task.partition.partition())))));
        return topology.stream(topic, newKeys, values);
    }

    /**
     * Aggregates the values of each key and window. All events of a key must be in one partition; otherwise call
     * {@link #groupBy} first. The state is in the topic {@code APP-NAME-changelog}. Late events are rejected.
     *
     * @param initial the aggregate of an empty window; the aggregator gets a copy
     * @throws IllegalArgumentException if the name is already in use
     */
    public <A> Aggregation<K, A> aggregate(
            String name, TumblingWindows windows, Serde<A> aggregates, A initial, BiFunction<A, V, A> aggregator) {
        String changelog = topology.addInternalTopic(name + "-changelog", inputTopic, "compact");
        Aggregation<K, A> aggregation = new Aggregation<>(this, changelog, windows, aggregates);
        Bytes empty = aggregates.serialize(changelog, initial);
        topology.plan(inputTopic).aggregations().add(aggregation);
        add((task, key, value, time) ->
                aggregation.add(task, key, time, empty, total -> aggregator.apply(total, value)));
        return aggregation;
    }

    /** Writes the events to an existing topic, with their event time as the timestamp. */
    public void to(String topic, Serializer<? super V> values) {
        add((task, key, value, time) -> task.send(
                record(topic, key, keys, values.serialize(topic, value)).withTimestamp(time)));
    }

    private static <T> ProducerRecord record(String topic, @Nullable T key, Serializer<T> serializer, Bytes value) {
        return ProducerRecord.of(topic, key == null ? null : serializer.serialize(topic, key), value);
    }

    private void add(Step<K, V> step) {
        topology.checkModifiable();
        steps.add(step);
    }

    <R> EventStream<K, R> newChild() {
        return new EventStream<>(topology, inputTopic, keys);
    }

    void emit(Task task, @Nullable K key, V value, long timeMillis) {
        steps.forEach(step -> step.accept(task, key, value, timeMillis));
    }
}
