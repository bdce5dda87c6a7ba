package io.millrace.connectors.processing;

import akka.stream.javadsl.Source;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.connectors.Transactional;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;

/** One run of a topology. It restores a partition's task before the partition's first record. Not thread-safe. */
final class TopologyProcessor implements Transactional.Processor {
    private final Topology topology;
    private final MillraceClient client;
    private final long stateBytesMax;
    private final Map<TopicPartition, Task> tasks = new HashMap<>();

    TopologyProcessor(Topology topology, MillraceClient client, long stateBytesMax) {
        this.topology = topology;
        this.client = client;
        this.stateBytesMax = stateBytesMax;
    }

    @Override
    public Source<ProducerRecord, ?> process(List<ConsumerRecord> records, BooleanSupplier isCancelled) {
        List<ProducerRecord> output = new ArrayList<>();
        records.stream()
                .collect(Collectors.groupingBy(ConsumerRecord::topicPartition))
                .forEach((partition, own) -> {
                    Task task = tasks.computeIfAbsent(
                            partition,
                            added -> new Task(
                                    topology.plan(added.topic()),
                                    topology.rejectedTopic(),
                                    aggregation -> restore(aggregation, added.partition(), isCancelled)));
                    output.addAll(task.process(own));
                });
        checkStateSize(0);
        return Source.from(output);
    }

    @Override
    public void release(Set<TopicPartition> partitions) {
        tasks.keySet().removeAll(partitions);
    }

    /**
     * Reads up to the high watermark, not only to the last stable offset. The previous owner's last transaction may be
     * committed although its marker has not arrived, or may lie behind the open transaction of a crashed instance.
     */
    private WindowStore restore(Aggregation<?, ?> aggregation, int partition, BooleanSupplier isCancelled) {
        WindowStore store = new WindowStore(aggregation.changelog, aggregation.windows);
        PartitionReader reader = client.reader(aggregation.changelog, partition);
        FetchOptions current = new FetchOptions(1, 1, Duration.ZERO)
                .withLinearizable(true)
                .withIsolationLevel(IsolationLevel.READ_UNCOMMITTED);
        long offset = reader.offsets().join().earliest();
        long end = reader.fetch(offset, current).join().available().latest();
        while (offset < end) {
            if (isCancelled.getAsBoolean()) {
                throw new CancellationException();
            }
            FetchedRecords fetched = reader.fetch(offset).join();
            fetched.records()
                    .forEach(record -> store.restore(
                            new WindowStore.Change(Objects.requireNonNull(record.key()), record.value())));
            checkStateSize(store.sizeBytes());
            offset = fetched.nextOffset();
        }
        return store;
    }

    private void checkStateSize(long restoringBytes) {
        long bytes = restoringBytes
                + tasks.values().stream().mapToLong(Task::stateBytes).sum();
        if (bytes > stateBytesMax) {
            throw new IllegalStateException(
                    "The open windows take " + bytes + " bytes, but the limit is half of the heap, " + stateBytesMax
                            + " bytes. Raise -Xmx, or run more instances");
        }
    }
}
