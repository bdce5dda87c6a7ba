package io.millrace.broker.coordinator.scheduler;

import io.millrace.broker.cluster.controller.ControllerClient;
import io.millrace.broker.coordinator.runtime.Effect;
import io.millrace.broker.coordinator.scheduler.state.IndexEntry;
import io.millrace.broker.coordinator.scheduler.state.MessageStatus;
import io.millrace.broker.coordinator.scheduler.state.SchedulerCommand;
import io.millrace.broker.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.broker.coordinator.share.DeadLetterTopics;
import io.millrace.broker.coordinator.transfer.InternalProducer;
import io.millrace.broker.coordinator.transfer.model.WriteId;
import io.millrace.broker.coordinator.transfer.model.WriteResult;
import io.millrace.broker.error.ApiException;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The executor of the scheduler's writes, copies and truncations. Each call is one attempt. Thread-safe. */
public final class SchedulerEffects {
    private static final Logger LOG = LoggerFactory.getLogger(SchedulerEffects.class);
    private static final long WARNING_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final Supplier<ClusterMetadata> metadata;
    private final PayloadStore payloads;
    private final InternalProducer producer;
    private final DeadLetterTopics deadLetterTopics;
    private volatile long nextWarningNanos = System.nanoTime();

    public SchedulerEffects(
            Supplier<ClusterMetadata> metadata,
            PayloadStore payloads,
            InternalProducer producer,
            ControllerClient controller) {
        this.metadata = metadata;
        this.payloads = payloads;
        this.producer = producer;
        this.deadLetterTopics = new DeadLetterTopics(metadata, controller);
    }

    CompletionStage<Optional<SchedulerCommand>> perform(Effect effect, int partition) {
        if (effect instanceof SchedulerEffect.Write it) {
            return CompletableFuture.completedFuture(it.entries())
                    .thenCompose(entries -> payloads.read(partition, entries))
                    .thenCompose(records -> write(it, records))
                    .exceptionally(
                            thrown -> failed(it, ApiException.unwrap(thrown).toString()))
                    .thenApply(Optional::of);
        } else if (effect instanceof SchedulerEffect.Copy it) {
            return payloads.copy(partition, it.entries())
                    .thenApply(offsets -> Optional.of(new SchedulerCommand.Copied(it.entries(), offsets)));
        }
        return payloads.truncate(partition, ((SchedulerEffect.Truncate) effect).offset())
                .thenApply(done -> Optional.empty());
    }

    private CompletionStage<SchedulerCommand> write(SchedulerEffect.Write write, Map<Long, StoredRecord> records) {
        List<IndexEntry> present = write.entries().stream()
                .filter(entry -> records.containsKey(entry.id()))
                .toList();
        Set<Long> missing = write.entries().stream()
                .map(IndexEntry::id)
                .filter(id -> !records.containsKey(id))
                .collect(Collectors.toSet());
        if (present.isEmpty()) {
            return CompletableFuture.completedFuture(new SchedulerCommand.Written(write.number(), Set.of(), missing));
        }
        IndexEntry first = present.get(0);
        List<StoredRecord> messages =
                present.stream().map(IndexEntry::id).map(records::get).toList();
        WriteId id = new WriteId("scheduler/" + first.topicId(), write.number());
        // The topic's rules are not checked again. They can change, and all attempts must write the same messages.
        CompletionStage<WriteResult> written = first.status().needsDeadLetter()
                ? writeDeadLetters(id, present, messages)
                : producer.write(id, new PartitionKey(first.topicId(), first.partition()), messages);
        return written.thenApply(result -> {
            if (result.status() == WriteResult.Status.TOPIC_DELETED) {
                return failed(write, "the topic was deleted");
            }
            Set<Long> rejected = result.rejected().keySet().stream()
                    .map(index -> present.get(index).id())
                    .collect(Collectors.toSet());
            return new SchedulerCommand.Written(write.number(), rejected, missing);
        });
    }

    private CompletionStage<WriteResult> writeDeadLetters(
            WriteId id, List<IndexEntry> entries, List<StoredRecord> messages) {
        ClusterMetadata current = metadata.get();
        TopicMetadata source = current.topics().values().stream()
                .filter(topic -> topic.id() == entries.get(0).topicId())
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("the topic is unknown"));
        List<StoredRecord> letters = IntStream.range(0, entries.size())
                .mapToObj(i -> deadLetter(source.name(), entries.get(i), messages.get(i)))
                .toList();
        return deadLetterTopics.partitionFor(source).thenCompose(target -> producer.write(id, target, letters));
    }

    private static StoredRecord deadLetter(String topic, IndexEntry entry, StoredRecord record) {
        List<Header> headers = new ArrayList<>(record.headers());
        // A producer must not be able to forge the dead letter of a share group.
        headers.removeIf(header -> header.key().startsWith("dlq."));
        BiConsumer<String, Object> add = (name, value) -> headers.add(new Header(name, Bytes.utf8(value.toString())));
        add.accept("dlq.original.topic", topic);
        add.accept("dlq.original.partition", entry.partition());
        add.accept("dlq.scheduled.id", new ScheduledId(topic, entry.id()));
        add.accept(
                "dlq.failure.reason",
                entry.status() == MessageStatus.UNDECIDED
                        ? "the half message was neither committed nor rolled back"
                        : "the topic rejected the message");
        entry.half().ifPresent(half -> {
            add.accept("dlq.producer.group", half.producerGroup());
            add.accept("dlq.retry.count", half.checks());
        });
        return new StoredRecord(0, RecordBatch.NO_TIMESTAMP, record.key(), record.value(), headers);
    }

    private SchedulerCommand failed(SchedulerEffect.Write write, String problem) {
        long nowNanos = System.nanoTime();
        if (nowNanos - nextWarningNanos >= 0) {
            nextWarningNanos = nowNanos + WARNING_INTERVAL_NANOS;
            LOG.warn(
                    "The scheduler will retry a write for the topic with id {}: {}",
                    write.entries().get(0).topicId(),
                    problem);
        }
        return new SchedulerCommand.WriteFailed(write.number());
    }
}
