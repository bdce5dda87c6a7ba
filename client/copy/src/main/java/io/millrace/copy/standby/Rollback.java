package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import io.millrace.copy.CopyListener;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.log.LogReader;
import io.millrace.copy.log.Origin;
import io.millrace.copy.replay.ExportSink;
import io.millrace.copy.replay.Exporter;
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
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The step of a failover that returns a sealed standby to its stored checkpoint. All records outside transactions stay.
 * The transactions that had not committed at the checkpoint are exported, and the caller's seals then discard them.
 * Every step can be repeated.
 *
 * @param keepsAll whether to keep all copied records instead, including parts of transactions
 */
record Rollback(SealedStandby standby, ClusterRole role, boolean keepsAll, Exporter exporter, CopyListener listener) {
    /**
     * How long to search for the last records of tiered topics. The object store may be lost together with the primary,
     * and the client would then retry until its own timeout.
     */
    private static final long REMOTE_READ_MILLIS = 3_000;

    private static final int REMOTE_READS_MAX = 32;

    /** The end of the warning about a share group that keeps the copy which {@link ShareGroupPacer} has left. */
    private static final String OLD_QUEUE =
            " may be minutes old. The jobs of that time are then delivered again. If you"
                    + " have reset its offsets in that time, reset them again";

    /** @param ends the ends of the sealed copies */
    Map<TopicPartition, PartitionEnd> run(Map<TopicPartition, Long> ends) {

        Map<TopicPartition, PartitionEnd> result =
                new ConcurrentSkipListMap<>(Maps.transformValues(ends, PartitionEnd::at));
        Checkpoint stored =
                CheckpointStore.read(role.epoch(), standby.entries()).orElse(null);
        if (stored == null) {
            requireCheckpoint(role, standby.entries(), keepsAll);
            if (CheckpointStore.isExpected(standby.entries())) {
                listener.onWarning("there is no complete checkpoint, so the state of each queue" + OLD_QUEUE);
            }
            return result;
        }

        Checkpoint own = standby.readState();
        Map<String, Topic> copies = Checkpoints.topicsOf(own);
        Checkpoint checkpoint = Checkpoints.withTopics(
                stored,
                topic -> Optional.ofNullable(copies.get(topic.getName()))
                        .flatMap(copy -> Origin.of(copy.getUuid(), standby.entries()))
                        .filter(origin -> origin.topicId().equals(topic.getId()))
                        .isPresent());
        // A partition that was created after the checkpoint counts as empty in it, so all its transactions are
        // discarded.
        Map<TopicPartition, Log> logs = new HashMap<>(Maps.toMap(ends.keySet(), partition -> Log.getDefaultInstance()));
        // A partial checkpoint can also name a partition that the standby has refused to add.
        Checkpoints.partitionsOf(checkpoint.getTopicsList()).forEach(it -> logs.replace(it.name(), it.log()));

        Sets.difference(
                        Checkpoints.topicsOf(stored).keySet(),
                        Checkpoints.topicsOf(checkpoint).keySet())
                .forEach(name -> listener.onWarning(
                        "topic " + name + " was deleted after the checkpoint or never copied, so discarded"
                                + " transactions that had read it cannot be repeated"));
        String stuck = standby.entries().getOrDefault(PartialCheckpoint.STUCK, "");
        if (!stuck.isEmpty()) {
            listener.onWarning(
                    "the copy of " + stuck + " had stopped. Applications repeat their work since then, unless"
                            + " they commit their offsets in transactions that have no connection to it");
        }
        boolean discards = checkpoint.getAtomic() && !keepsAll;
        if (discards) {
            standby.forAll(
                    logs.entrySet(),
                    it -> result.put(
                            it.getKey(), plan(it.getKey(), it.getValue(), ends.getOrDefault(it.getKey(), 0L))));
            export(result, ends);
        }
        if (own.getUnavailableCount() == 0) {
            applyPositions(checkpoint, own);
            standby.updateStore(
                    () -> CheckpointStore.write(role.epoch(), withScheduledMessagesOf(own, stored), standby.entries()));
        } else {
            String problem = "cannot check the positions: " + String.join("; ", own.getUnavailableList());
            refuseIf(!keepsAll, problem + ". To fail over without exactly-once, add --keep-all");
            listener.onWarning(problem);
            applyAvailableShareGroups(checkpoint, own);
        }
        standby.forAll(logs.entrySet(), it -> {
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

    private void applyPositions(Checkpoint checkpoint, Checkpoint own) {
        standby.applyPositions(checkpoint, own)
                .forEach(problem -> listener.onWarning(
                        problem + ". Its position may not match the records; check it before you start its consumers"));
    }

    /**
     * Updates the share groups whose coordinators have responded. Unlike other positions, they can be much older than
     * the checkpoint.
     *
     * @param own lacks the items of the unavailable coordinators
     */
    private void applyAvailableShareGroups(Checkpoint checkpoint, Checkpoint own) {
        Map<String, StateItem> wanted = Checkpoints.itemsOf(checkpoint, StateItem.Kind.SHARE_GROUP);
        Map<String, StateItem> available = Checkpoints.itemsOf(own, StateItem.Kind.SHARE_GROUP);
        applyPositions(
                checkpoint.toBuilder()
                        .clearItems()
                        .addAllItems(
                                Maps.filterKeys(wanted, available::containsKey).values())
                        .build(),
                Checkpoint.newBuilder().addAllItems(available.values()).build());
        Sets.difference(wanted.keySet(), available.keySet())
                .forEach(name -> listener.onWarning("queue " + name + " is unavailable, so its state" + OLD_QUEUE));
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
        // A failback copies a compacted topic again in full if it has a discarded range, so an empty range is left out.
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
        standby.forEachDiscarded(
                partition,
                ranges,
                copiedEnd,
                record -> sink.addRecord(partition, record, ExportSink.Writer.PARTIAL_TRANSACTION));
    }

    /**
     * Records which scheduled messages this cluster takes over. A failback exports only the others. It cannot ask the
     * scheduler instead, because a message that has been delivered in the meantime is no longer there.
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
        standby.append(partition, copiedEnd, batches, log.getEnd());
    }

    /**
     * Finds the last readable record of each partition. A consumer commits the offset after its last record, which can
     * be before markers and discarded records. The offset gap starts there, so that such a consumer has no lag.
     * The result affects no record and no position, so a search that fails is only a warning.
     */
    private Map<TopicPartition, PartitionEnd> withReadableEnds(
            Map<TopicPartition, PartitionEnd> plan, Map<String, Topic> copies) {
        Map<TopicPartition, PartitionEnd> tiered =
                Maps.filterKeys(plan, it -> Checkpoints.isTiered(Objects.requireNonNull(copies.get(it.topic()))));
        Map<TopicPartition, PartitionEnd> result = new ConcurrentSkipListMap<>(plan);
        Map<TopicPartition, String> failures = new ConcurrentSkipListMap<>();
        standby.forAll(Maps.filterKeys(plan, it -> !tiered.containsKey(it)).entrySet(), it -> {
            try {
                result.put(it.getKey(), withReadableEnd(it.getKey(), it.getValue()));
            } catch (RuntimeException e) {
                failures.put(it.getKey(), Tasks.causeUnlessInterrupted(e));
            }
        });
        ExecutorService pool = Tasks.newPool(REMOTE_READS_MAX);
        try {
            long deadlineMillis = Tasks.nowMillis() + REMOTE_READ_MILLIS;
            Map<TopicPartition, Future<PartitionEnd>> searches = new TreeMap<>();
            tiered.forEach(
                    (partition, end) -> searches.put(partition, pool.submit(() -> withReadableEnd(partition, end))));
            searches.forEach((partition, search) -> {
                try {
                    result.put(
                            partition, Tasks.await(search, deadlineMillis, "the object store is unavailable or slow"));
                } catch (RuntimeException e) {
                    failures.put(partition, Tasks.causeUnlessInterrupted(e));
                }
            });
        } finally {
            pool.shutdownNow();
        }
        failures.forEach(
                (partition, cause) -> listener.onWarning("cannot find the last record of " + partition + ": " + cause
                        + ". A consumer that has read all records may show a lag, and follows its auto.offset.reset if"
                        + " retention deletes the old records before it continues"));
        return new TreeMap<>(result);
    }

    private PartitionEnd withReadableEnd(TopicPartition partition, PartitionEnd copy) {
        long start = standby.startOf(partition);
        AtomicLong found = new AtomicLong(start);
        for (long until = copy.end(), step = 1; until > start && found.get() == start; until -= step, step *= 4) {
            standby.forEachBatch(
                    partition,
                    Math.max(start, until - step),
                    until,
                    batch -> LogReader.recordsOf(RecordBatchFilter.without(batch, copy.discarded()))
                            .forEach(record -> found.accumulateAndGet(record.offset() + 1, Math::max)));
        }
        return new PartitionEnd(copy.end(), found.get(), copy.discarded());
    }
}
