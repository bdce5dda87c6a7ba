package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.copy.CopyListener;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogReader;
import io.millrace.copy.log.Origin;
import io.millrace.copy.replay.ExportSink;
import io.millrace.copy.replay.Exporter;
import io.millrace.copy.replay.FailbackExport;
import io.millrace.copy.standby.Lineage.PartitionEnd;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The return of a sealed standby to its newest complete checkpoint, in a failover. Records outside transactions all
 * stay. The transactions that had not committed at the checkpoint are exported, and the seals then discard them. Every
 * step can be repeated.
 *
 * @param client holds the current version of the role
 * @param keepsAll whether to keep all copied records instead, including parts of transactions
 */
record Rollback(MillraceClient client, ClusterRole role, boolean keepsAll, Exporter exporter, CopyListener listener) {
    /**
     * The limit for finding the last records of tiered topics, because the object store may be lost with the primary.
     */
    private static final long REMOTE_READ_MILLIS = 3_000;

    /** @param ends the ends of the sealed copies */
    Map<TopicPartition, PartitionEnd> run(Map<TopicPartition, Long> ends) {
        CopierStore store = CopierStore.open(client, Admin.REPLICATION_FACTOR_DEFAULT);
        Map<TopicPartition, PartitionEnd> result =
                new ConcurrentSkipListMap<>(Maps.transformValues(ends, PartitionEnd::at));
        Checkpoint stored = CheckpointStore.read(role.epoch(), store.entries()).orElse(null);
        if (stored == null) {
            requireCheckpoint(role, store.entries(), keepsAll);
            return result;
        }
        CheckpointClient standby = new CheckpointClient(client);
        Checkpoint own = standby.readState();
        Map<String, Topic> copies = Checkpoints.topicsOf(own);
        Checkpoint checkpoint =
                StandbySession.withTopics(stored, topic -> Optional.ofNullable(copies.get(topic.getName()))
                        .flatMap(copy -> Origin.of(copy.getUuid(), store.entries()))
                        .filter(origin -> origin.topicId().equals(topic.getId()))
                        .isPresent());
        // A partition that is newer than the checkpoint has the empty log there.
        Map<TopicPartition, Log> logs = new HashMap<>(Maps.toMap(ends.keySet(), partition -> Log.getDefaultInstance()));
        Checkpoints.partitionsOf(checkpoint.getTopicsList()).forEach(it -> logs.put(it.name(), it.log()));

        Sets.difference(
                        Checkpoints.topicsOf(stored).keySet(),
                        Checkpoints.topicsOf(checkpoint).keySet())
                .forEach(name -> listener.onWarning(
                        "topic " + name + " was deleted after the checkpoint, so discarded transactions that"
                                + " had read it cannot be repeated"));
        boolean discards = checkpoint.getAtomic() && !keepsAll;
        if (discards) {
            Tasks.inParallel(
                    logs.entrySet(),
                    it -> result.put(
                            it.getKey(), plan(it.getKey(), it.getValue(), ends.getOrDefault(it.getKey(), 0L))));
            export(result, ends);
        }
        if (own.getUnavailableCount() == 0) {
            new PositionCopier(standby, store)
                    .apply(checkpoint, own)
                    .forEach(problem -> listener.onWarning(problem
                            + ". Its position may not match the records; check it before you start its consumers"));
            store.update(
                    () -> CheckpointStore.write(role.epoch(), withScheduledMessagesOf(own, stored), store.entries()));
        } else {
            String problem = "cannot check the positions: " + String.join("; ", own.getUnavailableList());
            refuseIf(!keepsAll, problem + ". To fail over without exactly-once, add --keep-all");
            listener.onWarning(problem);
        }
        Tasks.inParallel(logs.entrySet(), it -> {
            Log log = it.getValue();
            long copiedEnd = ends.getOrDefault(it.getKey(), 0L);
            if (log.hasTailStart() && log.getTailStart() <= copiedEnd && copiedEnd < log.getEnd()) {
                appendTail(it.getKey(), log, copiedEnd);
                result.computeIfPresent(
                        it.getKey(), (partition, end) -> new PartitionEnd(log.getEnd(), log.getEnd(), end.discarded()));
            }
        });
        return withReadableEnds(result, copies);
    }

    static void requireCheckpoint(ClusterRole role, Map<String, String> store, boolean keepsAll) {
        refuseIf(
                !keepsAll
                        && CheckpointStore.isExpected(store)
                        && CheckpointStore.read(role.epoch(), store).isEmpty(),
                "this standby has no complete checkpoint yet, so records, positions and parts of"
                        + " transactions may be missing. To fail over with what has been copied, add --keep-all");
    }

    private PartitionEnd plan(TopicPartition partition, Log log, long copiedEnd) {
        refuseIf(
                copiedEnd < (log.hasTailStart() ? log.getTailStart() : log.getEnd()),
                partition + " has lost records of the checkpoint, for example in a power failure. To fail over"
                        + " without whole transactions, add --keep-all");
        List<DiscardedRange> discarded = new ArrayList<>();
        new TreeMap<>(log.getOpenTransactionsMap())
                .forEach((producer, first) ->
                        discarded.add(new DiscardedRange(first, log.getTransactionsEnd(), producer)));
        long end = Math.max(copiedEnd, log.getEnd());
        var later = new DiscardedRange(log.getTransactionsEnd(), end, DiscardedRange.ALL_TRANSACTIONS);
        // Only a range that has records is added, because a failback must copy a compacted topic with one again.
        if (later.from() < end
                && (copiedEnd < end
                        || log.hasTailStart()
                        || ExportSink.count(sink -> export(partition, List.of(later), copiedEnd, sink)) > 0)) {
            discarded.add(later);
        }
        return new PartitionEnd(end, end, discarded);
    }

    private void export(Map<TopicPartition, PartitionEnd> plan, Map<TopicPartition, Long> ends) {
        Consumer<ExportSink> content = sink -> plan.forEach(
                (partition, end) -> export(partition, end.discarded(), ends.getOrDefault(partition, 0L), sink));
        if (ExportSink.count(content) > 0) {
            listener.onResult("discarding " + CopyListener.count(exporter.save(content), "record")
                    + " of transactions that committed after the checkpoint");
        }
    }

    private void export(TopicPartition partition, List<DiscardedRange> ranges, long copiedEnd, ExportSink sink) {
        FailbackExport.forEachDiscarded(
                new LogReader(client),
                partition,
                ranges,
                copiedEnd,
                IsolationLevel.READ_COMMITTED,
                (batch, record) -> sink.addRecord(partition, record, ExportSink.Writer.PARTIAL_TRANSACTION));
    }

    /**
     * A failback must not export the scheduled messages that this cluster has taken over, also once they are delivered.
     */
    private static Checkpoint withScheduledMessagesOf(Checkpoint own, Checkpoint stored) {
        return stored.toBuilder()
                .clearItems()
                .addAllItems(stored.getItemsList().stream()
                        .filter(it -> it.getKind() != StateItem.Kind.SCHEDULED)
                        .toList())
                .addAllItems(Checkpoints.itemsOf(own, StateItem.Kind.SCHEDULED).values())
                .build();
    }

    private void appendTail(TopicPartition partition, Log log, long copiedEnd) {
        List<Bytes> batches = log.getTailList().stream()
                .map(ByteStrings::toBytes)
                .filter(it -> RecordBatch.at(it, 0).nextOffset() > copiedEnd)
                .toList();
        client.importer(partition.topic(), partition.partition()).appendBatches(copiedEnd, batches, log.getEnd());
    }

    /** A consumer commits the offset after its last record. The gap must start there, and not after the last marker. */
    private Map<TopicPartition, PartitionEnd> withReadableEnds(
            Map<TopicPartition, PartitionEnd> plan, Map<String, Topic> copies) {
        Map<Boolean, List<TopicPartition>> byTiering = plan.keySet().stream()
                .collect(Collectors.partitioningBy(
                        it -> Checkpoints.isTiered(Objects.requireNonNull(copies.get(it.topic())))));
        Consumer<TopicPartition> search = it -> plan.computeIfPresent(it, this::withReadableEnd);
        Tasks.inParallel(byTiering.getOrDefault(false, List.of()), search);
        Tasks.await(CompletableFuture.runAsync(
                        () -> Tasks.inParallel(byTiering.getOrDefault(true, List.of()), search), Tasks.newPool(1))
                .orTimeout(REMOTE_READ_MILLIS, TimeUnit.MILLISECONDS)
                .handle((done, failure) -> true));
        return new TreeMap<>(plan);
    }

    private PartitionEnd withReadableEnd(TopicPartition partition, PartitionEnd copy) {
        long start = client.backups().bounds(partition).start();
        AtomicLong found = new AtomicLong(start);
        for (long until = copy.end(), step = 1; until > start && found.get() == start; until -= step, step *= 4) {
            new LogReader(client)
                    .forEachBatch(
                            partition,
                            Math.max(start, until - step),
                            until,
                            IsolationLevel.READ_UNCOMMITTED,
                            batch -> LogReader.recordsOf(RecordBatchFilter.without(batch, copy.discarded()))
                                    .forEach(record -> found.accumulateAndGet(record.offset() + 1, Math::max)));
        }
        return new PartitionEnd(copy.end(), found.get(), copy.discarded());
    }
}
