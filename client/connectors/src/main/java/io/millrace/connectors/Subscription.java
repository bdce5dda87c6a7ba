package io.millrace.connectors;

import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;

/** The partitions that a source reads. Immutable. */
public final class Subscription {
    private final BiConsumer<Consumer, RebalanceListener> start;

    private Subscription(BiConsumer<Consumer, RebalanceListener> start) {
        this.start = start;
    }

    /** Reads the partitions of these topics that the group assigns, from its committed offsets. */
    public static Subscription topics(String... topics) {
        List<String> names = List.of(topics);
        return new Subscription((consumer, listener) -> consumer.subscribe(names, listener));
    }

    /** Like {@link #topics}, for all topics whose whole name matches. See {@link Consumer#subscribe(Pattern)}. */
    public static Subscription pattern(Pattern pattern) {
        return new Subscription((consumer, listener) -> consumer.subscribe(pattern, listener));
    }

    /** Reads fixed partitions without joining a group. Every run, also a restart, begins at the given offsets. */
    public static Subscription assignment(Map<TopicPartition, Long> offsets) {
        Map<TopicPartition, Long> copy = Map.copyOf(offsets);
        return new Subscription((consumer, listener) -> {
            consumer.assign(copy.keySet());
            copy.forEach(consumer::seek);
            listener.onPartitionsAssigned(copy.keySet());
        });
    }

    void start(Consumer consumer, RebalanceListener listener) {
        start.accept(consumer, listener);
    }
}
