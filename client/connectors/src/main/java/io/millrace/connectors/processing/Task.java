package io.millrace.connectors.processing;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The processing of one input partition. It collects its output, and performs no I/O. Not thread-safe. */
final class Task {
    private static final int REASON_LENGTH_MAX = 500;

    /** The part of a topology that reads one topic. The aggregations are in the order of their creation. */
    record Plan(BiConsumer<Task, ConsumerRecord> input, List<Aggregation<?, ?>> aggregations) {}

    private final Plan plan;
    private final String rejectedTopic;
    private final Map<Aggregation<?, ?>, WindowStore> stores = new LinkedHashMap<>();
    private final List<ProducerRecord> output = new ArrayList<>();
    private @Nullable ConsumerRecord current;

    Task(Plan plan, String rejectedTopic, Function<Aggregation<?, ?>, WindowStore> restore) {
        this.plan = plan;
        this.rejectedTopic = rejectedTopic;
        plan.aggregations().forEach(aggregation -> stores.put(aggregation, restore.apply(aggregation)));
    }

    /** Returns the results and the changelog records for at least one input record. */
    List<ProducerRecord> process(List<ConsumerRecord> records) {
        stores.values().forEach(store -> store.checkContinuesAt(records.get(0).offset()));
        for (ConsumerRecord record : records) {
            current = record;
            plan.input().accept(this, record);
        }
        stores.keySet().forEach(aggregation -> aggregation.flush(this));
        List<ProducerRecord> result = List.copyOf(output);
        output.clear();
        current = null;
        return result;
    }

    /** Returns the input record that is being processed, or the last one during a flush. */
    ConsumerRecord current() {
        return Objects.requireNonNull(current);
    }

    WindowStore store(Aggregation<?, ?> aggregation) {
        return Objects.requireNonNull(stores.get(aggregation));
    }

    long stateBytes() {
        return stores.values().stream().mapToLong(WindowStore::sizeBytes).sum();
    }

    void send(ProducerRecord record) {
        output.add(record);
    }

    /** Reports the current input record. Its position stands for it, because a copy with more headers may be too large. */
    void reject(String reason) {
        String position = current().topic() + ":" + current().partition() + ":"
                + current().offset();
        send(ProducerRecord.of(
                rejectedTopic,
                Bytes.utf8(position),
                Bytes.utf8(reason.substring(0, Math.min(reason.length(), REASON_LENGTH_MAX)))));
    }
}
