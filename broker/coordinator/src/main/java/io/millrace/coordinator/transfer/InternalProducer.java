package io.millrace.coordinator.transfer;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.coordinator.transfer.model.WriteResult;
import io.millrace.errors.PartitionError;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.produce.ContentHashes;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.model.Payload;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The producer with which coordinators append to other topics exactly once
 * (docs/dev/coordinators.md#the-internal-producer). Thread-safe.
 *
 * <p>Each call is one attempt. After a transient problem the stage fails, and the caller repeats the call with the same
 * {@link WriteId}. A partition recognizes the repetition for {@code producer-expiry}.
 */
public final class InternalProducer {
    private static final long ATTEMPT_TIMEOUT_MILLIS = 5_000;

    /** Space for the headers that a coordinator adds. Frames are at least 64 KiB larger than requests. */
    private static final int EXTRA_BYTES = 16 << 10;

    private final TransferPool pool;
    private final Supplier<ClusterMetadata> metadata;
    private final TopicResolver topics;
    private final PartitionGateway gateway;
    private final LeaderView leaders;
    private final IntSupplier messageBytesMax;
    private final int requestBytesMax;
    private final int batchBytesMax;
    private final LongSupplier wallMillis;

    public InternalProducer(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            LeaderView leaders,
            IntSupplier messageBytesMax,
            int requestBytesMax,
            LongSupplier wallMillis,
            MemoryPool inFlight) {
        this.pool = new TransferPool("internal-producer", inFlight);
        this.metadata = metadata;
        this.topics = new TopicResolver(metadata);
        this.gateway = gateway;
        this.leaders = leaders;
        this.messageBytesMax = messageBytesMax;
        this.requestBytesMax = requestBytesMax;
        this.batchBytesMax = Math.max(requestBytesMax, WriteId.BATCH_BYTES_MAX) + EXTRA_BYTES;
        this.wallMillis = wallMillis;
    }

    /** Returns the bytes in progress. */
    public CapacityUsage usage() {
        return pool.usage();
    }

    /** Returns the bytes that a message counts towards {@link WriteId#BATCH_BYTES_MAX}. */
    public static int sizeOf(StoredRecord message) {
        return Math.toIntExact(RecordBatchBuilder.sizeOfBatchOf(message.key(), message.value(), message.headers()));
    }

    /**
     * Returns the current rules of a topic, or empty if it is deleted.
     *
     * @throws io.millrace.errors.ApiException if this broker does not know the topic yet
     */
    public Optional<TargetRules> rules(long topicId) {
        return topics.find(topicId).map(this::rules);
    }

    public TargetRules rules(TopicMetadata topic) {
        return TargetRules.of(topic, messageBytesMax.getAsInt(), requestBytesMax);
    }

    /** Returns the identity under which the coordinator of this partition of an internal topic must {@link #write}. */
    public WriteId ofCoordinator(String topic, int partition, WriteId id) {
        return id.inGeneration(metadata.get().generationOf(topic, partition));
    }

    /** Like {@link #ofCoordinator(String, int, WriteId)}, for the coordinator of a key. */
    public WriteId ofCoordinator(String topic, String key, WriteId id) {
        return metadata.get()
                .topic(topic)
                .map(found -> ofCoordinator(topic, CoordinatorClient.partitionOf(key, found), id))
                .orElse(id);
    }

    /**
     * Writes messages as one batch. It does not apply the topic's {@link #rules}, because they can change between two
     * attempts. Check them before committing the intent.
     *
     * @param messages one message, or up to {@link WriteId#BATCH_BYTES_MAX}. Offsets are ignored. A timestamp of -1
     *     means now, and any other is moved into the range that the topic accepts.
     */
    public CompletionStage<WriteResult> write(
            Owner owner, WriteId id, PartitionKey partition, List<StoredRecord> messages) {
        return pool.submit(totalSize(messages), () -> attempt(owner, id, partition, messages));
    }

    private static long totalSize(List<StoredRecord> messages) {
        return messages.stream().mapToLong(InternalProducer::sizeOf).sum();
    }

    private CompletionStage<WriteResult> attempt(
            Owner owner, WriteId id, PartitionKey partition, List<StoredRecord> messages) {
        TopicMetadata topic = topics.find(partition.topicId()).orElse(null);
        if (topic == null) {
            return CompletableFuture.completedFuture(WriteResult.TOPIC_DELETED);
        } else if (leaders.readyLeaderOf(partition).isEmpty()) {
            // Waiting for a leader would hold memory and slots that the writes to other partitions need.
            throw new PartitionError.NoLeader(
                            topic.name(), partition.partition(), OptionalInt.empty(), Optional.empty())
                    .asException();
        }
        TopicSettings settings = TopicSettings.of(topic.effectiveSettings());
        long now = wallMillis.getAsLong();
        ClusterMetadata cluster = metadata.get();
        WriteId current = id.afterRecoveries(cluster.recoveryCount())
                .inRoleEpoch(cluster.role().epoch());
        // Each write has its own epoch and starts at sequence 0, so a new coordinator needs no sequence state.
        RecordBatchBuilder builder = new RecordBatchBuilder(
                        batchBytesMax - (int) ContentHashes.sizeBytes(messages.size()))
                .producer(current.producerId(), id.epoch(), 0);
        SortedMap<Integer, String> rejected = new TreeMap<>();
        for (int i = 0; i < messages.size(); i++) {
            StoredRecord message = messages.get(i);
            long timestamp = acceptedTimestamp(message.timestampMillis(), settings, now);
            if (!builder.tryAppend(timestamp, message.key(), message.value(), message.headers())) {
                rejected.put(i, "the batch exceeds millrace.max-request-size");
            }
        }
        WriteResult result =
                rejected.isEmpty() ? WriteResult.WRITTEN : new WriteResult(WriteResult.Status.REJECTED, rejected);
        if (builder.recordCount() == 0) {
            return CompletableFuture.completedFuture(result);
        }
        PartitionTarget target = new PartitionTarget(topic.name(), topic.id(), partition.partition());
        return gateway.as(owner)
                .send(target, encode(builder, settings, now), gateway.nowMillis() + ATTEMPT_TIMEOUT_MILLIS)
                .response()
                .thenApply(reply -> result);
    }

    /** Clamps instead of rejecting, because a record can become too old for the topic while its write is retried. */
    private static long acceptedTimestamp(long timestamp, TopicSettings settings, long now) {
        if (timestamp < 0 || settings.usesLogAppendTime()) {
            return now;
        }
        return timestamp > now
                ? now + Math.min(timestamp - now, settings.timestampAheadMillisMax())
                : now - Math.min(now - timestamp, settings.timestampBehindMillisMax());
    }

    private PartitionRequest encode(RecordBatchBuilder builder, TopicSettings settings, long now) {
        int count = builder.recordCount();
        Bytes bytes = builder.build(settings.compressionForPlainRecords(builder.sizeInBytes()), settings.compression());
        if (settings.usesLogAppendTime()) {
            RecordBatch.at(bytes, 0).setLogAppendTime(now);
        }
        Payload batch = Payload.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
        Payload hashes = settings.deduplication().isPresent()
                ? ContentHashes.of(batch, settings.deduplicationHeader(), batchBytesMax)
                : Payload.EMPTY;
        return new PartitionRequest.Produce(batch, count, hashes);
    }
}
