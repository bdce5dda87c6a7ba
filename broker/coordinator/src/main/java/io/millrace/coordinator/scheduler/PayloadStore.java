package io.millrace.coordinator.scheduler;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.errors.RequestError;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.produce.ReserveWrites;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * The payloads of scheduled messages in {@code __scheduler_payloads}. Thread-safe.
 *
 * <p>The last header of a stored record is the id of its target topic. A record therefore never reaches another topic,
 * even if offsets are reused after the loss of a whole partition.
 */
public final class PayloadStore {
    /** Batches are small, because reading one payload reads its whole batch. */
    private static final int BATCH_BYTES = 32 << 10;

    private static final int PARALLEL_READS = 4;
    private static final long ATTEMPT_TIMEOUT_MILLIS = 5_000;

    private final Supplier<ClusterMetadata> metadata;
    private final PartitionGateway gateway;
    private final PartitionReader reader;

    public PayloadStore(Supplier<ClusterMetadata> metadata, PartitionGateway gateway, PartitionReader reader) {
        this.metadata = metadata;
        this.gateway = gateway;
        this.reader = reader;
    }

    /** Writes the payloads for one topic, and returns their offsets. After a failure, some may remain as garbage. */
    CompletionStage<List<Long>> append(int partition, long topicId, List<StoredRecord> records, long deadlineMillis) {
        return append(partition, topicId, records, 0, deadlineMillis);
    }

    private CompletionStage<List<Long>> append(
            int partition, long topicId, List<StoredRecord> records, long timestamp, long deadlineMillis) {
        PartitionTarget target = target(partition);
        CompletionStage<List<Long>> offsets = CompletableFuture.completedFuture(new ArrayList<>());
        int next = 0;
        while (next < records.size()) {
            RecordBatchBuilder batch = new RecordBatchBuilder(Integer.MAX_VALUE);
            for (; next < records.size(); next++) {
                StoredRecord record = records.get(next);
                List<Header> headers = new ArrayList<>(record.headers());
                headers.add(tag(topicId));
                if (batch.recordCount() > 0
                        && batch.sizeWith(timestamp, record.key(), record.value(), headers) > BATCH_BYTES) {
                    break;
                } else if (!batch.tryAppend(timestamp, record.key(), record.value(), headers)) {
                    throw new IllegalStateException("a batch without a size limit is full");
                }
            }
            offsets = offsets.thenCombine(produce(target, batch, deadlineMillis), (all, reply) -> {
                PartitionReply.Produced written = (PartitionReply.Produced) reply;
                LongStream.range(0, written.recordCount()).forEach(i -> all.add(written.baseOffset() + i));
                return all;
            });
        }
        return offsets;
    }

    private CompletionStage<PartitionReply> produce(
            PartitionTarget target, RecordBatchBuilder batch, long deadlineMillis) {
        int count = batch.recordCount();
        Bytes built = batch.build();
        Payload bytes = Payload.wrap(built.unsafeArray(), built.unsafeOffset(), built.size());
        return gateway.send(target, new PartitionRequest.Produce(bytes, count, Payload.EMPTY), deadlineMillis)
                .response();
    }

    /** Returns the payloads by message id, without timestamps. Omits those that no longer exist. */
    CompletionStage<Map<Long, StoredRecord>> read(int partition, List<IndexEntry> entries) {
        PartitionKey key = target(partition).key();
        List<Long> offsets = entries.stream()
                .map(IndexEntry::getPayloadOffset)
                .distinct()
                .sorted()
                .toList();
        Map<Long, StoredRecord> byOffset = new ConcurrentHashMap<>();
        CompletableFuture<?>[] reads = new CompletableFuture<?>[PARALLEL_READS];
        for (int i = 0; i < reads.length; i++) {
            List<Long> part =
                    offsets.subList(offsets.size() * i / reads.length, offsets.size() * (i + 1) / reads.length);
            reads[i] = readAll(key, part, byOffset).toCompletableFuture();
        }
        return CompletableFuture.allOf(reads).thenApply(done -> {
            Map<Long, StoredRecord> byId = new HashMap<>();
            for (IndexEntry entry : entries) {
                Optional.ofNullable(byOffset.get(entry.getPayloadOffset()))
                        .flatMap(stored -> withoutTag(stored, entry.getTopicId()))
                        .ifPresent(record -> byId.put(entry.getId(), record));
            }
            return byId;
        });
    }

    private CompletionStage<Void> readAll(PartitionKey key, List<Long> offsets, Map<Long, StoredRecord> found) {
        if (offsets.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        return reader.readAt(key, offsets, BATCH_BYTES).thenCompose(result -> {
            if (result.topicDeleted() || result.nextOffset() <= offsets.get(0)) {
                throw new RequestError.CoordinatorUnavailable("the payloads are not readable yet").asException();
            }
            result.records().forEach(record -> found.put(record.offset(), record));
            return readAll(
                    key,
                    offsets.stream()
                            .filter(offset -> offset >= result.nextOffset())
                            .toList(),
                    found);
        });
    }

    /** Writes payloads again, and returns their new offsets by message id. Omits those that no longer exist. */
    CompletionStage<Map<Long, Long>> copy(int partition, List<IndexEntry> entries) {
        return read(partition, entries).thenCompose(records -> {
            Map<Long, List<Long>> idsByTopic = entries.stream()
                    .filter(entry -> records.containsKey(entry.getId()))
                    .collect(Collectors.groupingBy(
                            IndexEntry::getTopicId, Collectors.mapping(IndexEntry::getId, Collectors.toList())));
            CompletionStage<Map<Long, Long>> moved = CompletableFuture.completedFuture(new HashMap<>());
            for (var topic : idsByTopic.entrySet()) {
                List<Long> ids = topic.getValue();
                List<StoredRecord> batch = ids.stream().map(records::get).toList();
                moved = moved.thenCombine(
                        append(
                                partition,
                                topic.getKey(),
                                batch,
                                ReserveWrites.COPIED_PAYLOAD_TIMESTAMP,
                                deadlineMillis()),
                        (all, offsets) -> {
                            IntStream.range(0, ids.size()).forEach(i -> all.put(ids.get(i), offsets.get(i)));
                            return all;
                        });
            }
            return moved;
        });
    }

    CompletionStage<?> truncate(int partition, long offset) {
        return gateway.send(target(partition), new PartitionRequest.DeleteRecords(offset), deadlineMillis())
                .response();
    }

    private static Header tag(long topicId) {
        return new Header("topic", Bytes.utf8(Long.toString(topicId)));
    }

    private static Optional<StoredRecord> withoutTag(StoredRecord stored, long topicId) {
        int last = stored.headers().size() - 1;
        return last >= 0 && stored.headers().get(last).equals(tag(topicId))
                ? Optional.of(new StoredRecord(
                        0,
                        RecordBatch.NO_TIMESTAMP,
                        stored.key(),
                        stored.value(),
                        stored.headers().subList(0, last)))
                : Optional.empty();
    }

    private PartitionTarget target(int partition) {
        TopicMetadata topic = metadata.get()
                .topic(TopicName.SCHEDULER_PAYLOADS)
                .orElseThrow(() ->
                        new RequestError.CoordinatorUnavailable("the payload topic is being created").asException());
        return new PartitionTarget(topic.name(), topic.id(), partition);
    }

    private long deadlineMillis() {
        return gateway.nowMillis() + ATTEMPT_TIMEOUT_MILLIS;
    }
}
