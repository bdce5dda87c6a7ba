package io.millrace.connectors.processing;

import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.serialization.Serde;
import io.millrace.protocol.Bytes;
import java.time.Instant;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The two outputs of {@link EventStream#aggregate}. The event time of each output is within its window. */
public final class Aggregation<K, A> {
    final String changelog;
    final TumblingWindows windows;
    private final Serde<K> keys;
    private final Serde<A> values;
    private final EventStream<K, Windowed<A>> updates;
    private final EventStream<K, Windowed<A>> results;

    Aggregation(EventStream<K, ?> input, String changelog, TumblingWindows windows, Serde<A> values) {
        this.changelog = changelog;
        this.windows = windows;
        this.keys = input.keys;
        this.values = values;
        this.updates = input.newChild();
        this.results = input.newChild();
    }

    /** Returns the current aggregates: one for each key and window that a transaction has changed. */
    public EventStream<K, Windowed<A>> updates() {
        return updates;
    }

    /** Returns the final aggregates: exactly one for each key and window, when the window closes. */
    public EventStream<K, Windowed<A>> results() {
        return results;
    }

    void add(Task task, @Nullable K key, long timeMillis, Bytes initial, UnaryOperator<A> aggregator) {
        if (key == null) {
            task.reject("An aggregation needs a key");
        } else if (!task.store(this)
                .update(
                        keys.serialize(changelog, key),
                        timeMillis,
                        stored -> values.serialize(changelog, aggregator.apply(decode(stored.orElse(initial)))))) {
            task.reject("Late event: the window of " + Instant.ofEpochMilli(timeMillis) + " is closed");
        } else {
            task.currentInput().ifPresent(input -> task.store(this).advance(input, timeMillis));
        }
    }

    void flush(Task task) {
        task.store(this)
                .flush(task.nextOffset(), emitter(task, updates), emitter(task, results))
                .forEach(change -> task.send(ProducerRecord.of(changelog, change.key(), change.value())
                        .withPartition(task.partition.partition())));
    }

    private BiConsumer<WindowStore.Slot, Bytes> emitter(Task task, EventStream<K, Windowed<A>> stream) {
        return (slot, value) -> {
            long endMillis = slot.startMillis() + windows.size().toMillis();
            stream.emit(
                    task,
                    keys.deserialize(changelog, slot.key()),
                    new Windowed<>(slot.startMillis(), endMillis, decode(value)),
                    Math.min(endMillis - 1, task.store(this).highestTimeMillis()));
        };
    }

    private A decode(Bytes stored) {
        return Objects.requireNonNull(values.deserialize(changelog, stored), "An aggregate must not be null");
    }
}
