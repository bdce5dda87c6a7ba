package io.millrace.copy.standby;

import com.google.common.collect.Maps;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.checkpoint.LogTail;
import io.millrace.copy.checkpoint.StaleCheckpointException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;

/**
 * The reader of the committed records that follow an open transaction in their partition. These records are the
 * <em>tail</em> of the log. Not thread-safe.
 *
 * <p>The copier reads with {@code read_committed}, so the copy of a partition stops at its first open transaction. One
 * long transaction would then keep every checkpoint of the cluster incomplete. Instead, the copier stores the tails
 * inside the checkpoint, and a failover appends them to the copies.
 */
final class OpenTails {
    /**
     * The limit for the sum of all tails of a checkpoint. Above it, the checkpoint waits for the transactions to end,
     * and their partitions can become stuck.
     */
    static final long BYTES_MAX = 8 << 20;

    /** The batches of a log from the end of its copy on. */
    private record Tail(String topicId, long from, Log log, List<RecordBatch> batches) {
        /**
         * Returns the offset below which this tail can be reused for a later checkpoint. If a transaction has ended
         * since, its records may now belong to the tail, so the log must be read again from that transaction's first
         * offset.
         */
        long validUntil(Log later) {
            return log.getOpenTransactionsMap().entrySet().stream()
                    .filter(open -> later.getOpenTransactionsOrDefault(open.getKey(), -1) != open.getValue())
                    .mapToLong(Map.Entry::getValue)
                    .reduce(log.getTransactionsEnd(), Math::min);
        }
    }

    private final Function<Partition, LogTail> reader;
    private final long bytesMax;

    /** The latest tails, so that a long transaction is not read again for each checkpoint. */
    private Map<TopicPartition, Tail> known = Map.of();

    /** The ends of the copies when the tails were last too large. They are not read again until one of these moves. */
    private Map<TopicPartition, Long> tooLargeAt = Map.of();

    OpenTails(Function<Partition, LogTail> reader, long bytesMax) {
        this.reader = reader;
        this.bytesMax = bytesMax;
    }

    /**
     * Returns the checkpoint with its tails. Returns empty if a copy has not reached its last stable offset, or if the
     * tails are too large.
     */
    Optional<Checkpoint> addTo(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd) {
        List<Partition> behind = new ArrayList<>();
        Map<TopicPartition, Long> ends = new HashMap<>();
        for (Partition partition : Checkpoints.partitionsOf(checkpoint.getTopicsList())) {
            long end = copiedEnd.applyAsLong(partition);
            if (end < partition.log().getLastStable()) {
                return Optional.empty();
            } else if (end < partition.log().getEnd()) {
                behind.add(partition);
                ends.put(partition.name(), end);
            }
        }
        if (!tooLargeAt.isEmpty() && ends.entrySet().containsAll(tooLargeAt.entrySet())) {
            return Optional.empty();
        }
        Map<TopicPartition, Tail> tails = new ConcurrentHashMap<>();
        AtomicLong bytes = new AtomicLong();
        try {
            Tasks.inParallel(behind, it -> tails.put(it.name(), read(it, ends.getOrDefault(it.name(), 0L), bytes)));
        } catch (StaleCheckpointException e) {
            tooLargeAt = bytes.get() > bytesMax ? ends : Map.of();
            return Optional.empty();
        }
        known = tails;
        Checkpoint.Builder result = checkpoint.toBuilder();
        Map<String, Topic.Builder> topics = Maps.uniqueIndex(result.getTopicsBuilderList(), Topic.Builder::getName);
        tails.forEach((name, tail) -> {
            Log.Builder log = Objects.requireNonNull(topics.get(name.topic()))
                    .getPartitionsBuilder(name.partition())
                    .setTailStart(tail.from());
            tail.batches().forEach(batch -> log.addTail(ByteStrings.wrap(batch.bytes())));
        });
        return Optional.of(result.build());
    }

    private Tail read(Partition partition, long from, AtomicLong bytes) {
        List<RecordBatch> batches = new ArrayList<>();
        Consumer<RecordBatch> add = batch -> {
            if (bytes.addAndGet(batch.sizeInBytes()) > bytesMax) {
                throw new StaleCheckpointException("too many records are behind open transactions");
            }
            batches.add(batch);
        };
        Optional<Tail> earlier = Optional.ofNullable(known.get(partition.name()))
                .filter(it -> it.topicId().equals(partition.topic().getId()) && it.from() <= from)
                .filter(it -> it.log().getTransactionsEnd() <= partition.log().getTransactionsEnd());
        long reusedEnd =
                Math.max(from, earlier.map(it -> it.validUntil(partition.log())).orElse(from));
        earlier.ifPresent(it -> it.batches().stream()
                .filter(batch -> batch.nextOffset() > from && batch.nextOffset() <= reusedEnd)
                .forEach(add));
        // The bytes are copied, because a batch would keep its whole response in memory.
        reader.apply(partition)
                .forEachBatch(
                        reusedEnd,
                        batch -> add.accept(
                                RecordBatch.at(Bytes.wrap(batch.bytes().toByteArray()), 0)));
        return new Tail(partition.topic().getId(), from, partition.log(), batches);
    }
}
