package io.millrace.coordinator.scheduler;

import static io.millrace.coordinator.scheduler.state.IndexEntries.isHalf;
import static io.millrace.coordinator.scheduler.state.IndexEntries.needsDeadLetter;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageStatus;
import io.millrace.coordinator.runtime.CoordinatorObserver;
import io.millrace.coordinator.runtime.CoordinatorSettings;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.scheduler.state.SchedulerEffect;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.DeadLetterTopics;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.TopicResolver;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.coordinator.transfer.model.WriteResult;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.security.quota.StorageQuota;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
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
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The executor of the scheduler's writes, copies and truncations. Each call is one attempt. Thread-safe. */
public final class SchedulerEffects {
    private static final Logger LOG = LoggerFactory.getLogger(SchedulerEffects.class);

    private final Supplier<ClusterMetadata> metadata;
    private final PerOwner<PayloadStore> payloads;
    private final InternalProducer producer;
    private final DeadLetterTopics deadLetterTopics;
    private final CoordinatorObserver observer;
    private final TopicResolver topics;
    private final StorageQuota storage;

    public SchedulerEffects(
            Supplier<ClusterMetadata> metadata,
            PerOwner<PayloadStore> payloads,
            InternalProducer producer,
            DeadLetterTopics deadLetterTopics,
            StorageQuota storage,
            CoordinatorObserver observer) {
        this.topics = new TopicResolver(metadata);
        this.storage = storage;
        this.observer = observer;
        this.metadata = metadata;
        this.payloads = payloads;
        this.producer = producer;
        this.deadLetterTopics = deadLetterTopics;
    }

    CompletionStage<Optional<Effect.Result>> perform(Effect effect, int partition) {
        return switch (effect) {
            case SchedulerEffect.Write it -> {
                Owner owner = Owner.ofAccount(it.entries().get(0).getAccount());
                yield CompletableFuture.completedFuture(it.entries())
                        .thenApply(this::requireStorage)
                        .thenCompose(entries -> payloads.as(owner).read(partition, entries))
                        .thenCompose(records -> write(owner, partition, it, records))
                        .thenApply(Optional::of);
            }
            case SchedulerEffect.Copy it ->
                payloads.as(Owner.NONE)
                        .copy(partition, it.entries())
                        .thenApply(offsets -> Optional.of(new SchedulerEffect.Copied(it.entries(), offsets)));
            case SchedulerEffect.ReportLost it -> {
                IndexEntry entry = it.entry();
                LOG.error(
                        "Scheduled message {} of the topic with id {} has lost its payload",
                        entry.getId(),
                        entry.getTopicId());
                observer.onUnreadable(
                        TopicName.SCHEDULER_PAYLOADS,
                        partition,
                        entry.getPayloadOffset(),
                        CoordinatorSettings.Unreadable.LOST_PAYLOAD);
                yield CompletableFuture.completedFuture(Optional.empty());
            }
            case SchedulerEffect.Truncate it ->
                payloads.as(Owner.NONE).truncate(partition, it.offset()).thenApply(done -> Optional.empty());
            default -> throw new IllegalStateException("unexpected effect: " + effect);
        };
    }

    /** Fails the attempt while the target's owner is over its storage quota. The messages then wait. */
    private List<IndexEntry> requireStorage(List<IndexEntry> entries) {
        IndexEntry first = entries.get(0);
        topics.find(first.getTopicId())
                .flatMap(topic -> needsDeadLetter(first)
                        ? metadata.get().topic(DeadLetterHeaders.topicOf(topic.name()))
                        : Optional.of(topic))
                .ifPresent(storage::requireForDelivery);
        return entries;
    }

    private CompletionStage<Effect.Result> write(
            Owner owner, int partition, SchedulerEffect.Write write, Map<Long, StoredRecord> records) {
        List<IndexEntry> entries = write.entries();
        Set<Long> missing = entries.stream()
                .filter(entry -> !records.containsKey(entry.getId()))
                .map(IndexEntry::getPayloadOffset)
                .collect(Collectors.toSet());
        if (!missing.isEmpty()) {
            // Writing the others would use up the number, and the partition would then discard the complete retry.
            return CompletableFuture.completedFuture(new SchedulerEffect.Written(write.number(), Set.of(), missing));
        }
        IndexEntry first = entries.get(0);
        List<StoredRecord> messages =
                entries.stream().map(IndexEntry::getId).map(records::get).toList();
        WriteId id = producer.ofCoordinator(
                TopicName.SCHEDULER, partition, new WriteId("scheduler/" + first.getTopicId(), write.number()));
        // The topic's rules are not checked again. They can change, and all attempts must write the same messages.
        CompletionStage<WriteResult> written = needsDeadLetter(first)
                ? writeDeadLetters(owner, id, entries, messages)
                : producer.write(owner, id, new PartitionKey(first.getTopicId(), first.getPartition()), messages);
        return written.thenApply(result -> {
            if (result.status() == WriteResult.Status.TOPIC_DELETED) {
                throw new IllegalStateException("the topic was deleted");
            } else if (needsDeadLetter(first)
                    && entries.size() == 1
                    && !result.rejected().isEmpty()) {
                throw new DeadLetterRejected(result.reason());
            }
            Set<Long> rejected = result.rejected().keySet().stream()
                    .map(index -> entries.get(index).getId())
                    .collect(Collectors.toSet());
            return new SchedulerEffect.Written(write.number(), rejected, missing);
        });
    }

    private CompletionStage<WriteResult> writeDeadLetters(
            Owner owner, WriteId id, List<IndexEntry> entries, List<StoredRecord> messages) {
        ClusterMetadata current = metadata.get();
        TopicMetadata source = current.topics().values().stream()
                .filter(topic -> topic.id() == entries.get(0).getTopicId())
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("the topic is unknown"));
        List<StoredRecord> letters = IntStream.range(0, entries.size())
                .mapToObj(i -> deadLetter(source.name(), entries.get(i), messages.get(i)))
                .toList();
        return deadLetterTopics.partitionFor(source).thenCompose(target -> producer.write(owner, id, target, letters));
    }

    private static StoredRecord deadLetter(String topic, IndexEntry entry, StoredRecord record) {
        List<Header> headers = new ArrayList<>(record.headers());
        // The original headers cannot forge a share group's dead letter, because only the last ones identify that.
        BiConsumer<String, Object> add = (name, value) -> headers.add(new Header(name, Bytes.utf8(value.toString())));
        add.accept("dlq.original.topic", topic);
        add.accept("dlq.original.partition", entry.getPartition());
        add.accept("dlq.scheduled.id", new ScheduledId(topic, entry.getId()));
        add.accept(
                "dlq.failure.reason",
                entry.getStatus() == MessageStatus.UNDECIDED
                        ? "the half message was neither committed nor rolled back"
                        : "the topic rejected the message");
        if (isHalf(entry)) {
            add.accept("dlq.producer.group", entry.getProducerGroup());
            add.accept("dlq.retry.count", entry.getChecks());
        }
        return new StoredRecord(0, RecordBatch.NO_TIMESTAMP, record.key(), record.value(), headers);
    }

    /** A rejected dead letter leaves its write, so that it does not hold back the later ones. */
    static Effect.Result failed(SchedulerEffect.Write write, Throwable cause) {
        return cause instanceof DeadLetterRejected
                ? new SchedulerEffect.Written(
                        write.number(), Set.of(write.entries().get(0).getId()), Set.of())
                : new SchedulerEffect.WriteFailed(write.number());
    }

    private static final class DeadLetterRejected extends IllegalStateException {
        private static final long serialVersionUID = 1;

        DeadLetterRejected(String reason) {
            super(reason);
        }
    }
}
