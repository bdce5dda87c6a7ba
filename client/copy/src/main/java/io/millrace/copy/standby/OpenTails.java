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
 * The records behind open transactions. A copy has only committed records, so it stops at the first open transaction of
 * its partition. One long transaction would then hold back the checkpoints of the whole cluster. Instead, a checkpoint
 * carries the committed batches behind it, and a failover appends them. Not thread-safe.
 */
final class OpenTails {
    /** With more, checkpoints wait until the transaction ends. */
    static final long BYTES_MAX = 8 << 20;

    /** The batches of a log from the end of its copy on. */
    private record Tail(String topicId, long from, Log log, List<RecordBatch> batches) {
        /** Returns the offset below which a later checkpoint has the same batches. */
        long validUntil(Log later) {
            return log.getOpenTransactionsMap().entrySet().stream()
                    .filter(open -> later.getOpenTransactionsOrDefault(open.getKey(), -1) != open.getValue())
                    .mapToLong(Map.Entry::getValue)
                    .reduce(log.getTransactionsEnd(), Math::min);
        }
    }

    private final Function<Partition, LogTail> reader;

    /** The latest tails, so that a long transaction is not read again for each checkpoint. */
    private Map<TopicPartition, Tail> known = Map.of();

    /** The copied ends at which the tails were too large. */
    private Map<TopicPartition, Long> tooLargeAt = Map.of();

    OpenTails(Function<Partition, LogTail> reader) {
        this.reader = reader;
    }

    /**
     * Returns empty if a copy lacks stable records too, or if the tails are too large. After a success, it accepts only
     * later checkpoints.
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
            tooLargeAt = bytes.get() > BYTES_MAX ? ends : Map.of();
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
            if (bytes.addAndGet(batch.sizeInBytes()) > BYTES_MAX) {
                throw new StaleCheckpointException("too many records are behind open transactions");
            }
            batches.add(batch);
        };
        Optional<Tail> earlier = Optional.ofNullable(known.get(partition.name()))
                .filter(it -> it.topicId().equals(partition.topic().getId()) && it.from() <= from);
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
