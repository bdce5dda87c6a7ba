package io.millrace.copy.standby;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.checkpoint.StateFilter;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.Origin;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The standby of a {@link ModelPrimary}. The process that uses it can be killed before each write. */
final class ModelStandby implements CopyTarget, SealedStandby {
    /** The readable records of each topic, by offset. */
    final List<NavigableMap<Long, RecordBatch>> logs = new ArrayList<>();

    final long[] ends;
    final Map<String, Long> offsets = new HashMap<>();

    final List<StateItem> writtenQueues = new ArrayList<>();

    /** The topics whose copies fail. */
    final Set<Integer> failing = new HashSet<>();

    MissedRecords missed = new MissedRecords();

    /** Throws to kill the process. */
    Runnable beforeWrite = () -> {};

    private final ModelPrimary primary;
    private @Nullable ErrorCode readError;
    private final Map<String, String> store = new HashMap<>();
    private Checkpoint topics;

    ModelStandby(ModelPrimary primary) {
        this.primary = primary;
        topics = primary.readLogs();
        ends = new long[topics.getTopicsCount()];
        for (Topic topic : topics.getTopicsList()) {
            logs.add(new TreeMap<>());
            store.put(topic.getUuid(), CopierStore.encode(new Origin(ModelPrimary.CLUSTER_ID + "/0", topic.getId())));
        }
    }

    /** Copies up to a number of offsets, as {@code RecordCopier} does. */
    void copy(int topic, int count) {
        if (failing.contains(topic)) {
            return;
        }
        if (ends[topic] < primary.starts[topic]) {
            var partition = new Partition(topics.getTopics(topic), 0);
            missed.add(partition, ends[topic], primary.starts[topic]);
            missed.savedBatches(partition, ends[topic], primary.starts[topic]).forEach(it -> add(topic, it));
            ends[topic] = primary.starts[topic];
        }
        for (long until = Math.min(ends[topic] + count, primary.lastStable(topic));
                ends[topic] < until;
                ends[topic]++) {
            ModelPrimary.Entry entry = primary.logs.get(topic).get((int) ends[topic]);
            if (entry.isCommittedRecord()) {
                add(topic, entry.batch());
            }
        }
    }

    private void add(int topic, RecordBatch batch) {
        logs.get(topic)
                .put(
                        batch.baseOffset(),
                        RecordBatchFilter.copyForStandby(batch, batch.baseOffset(), batch.nextOffset()));
    }

    /** Makes the reads of the first topic fail. */
    void failReads(boolean isTiered, ErrorCode error) {
        readError = error;
        topics = topics.toBuilder()
                .setTopics(0, topics.getTopics(0).toBuilder().putSettings("remote.storage.enable", "" + isTiered))
                .build();
    }

    /** Makes the standby's state incomplete, so that it has only this item. */
    void failCoordinator(StateItem available) {
        topics = topics.toBuilder()
                .addItems(available)
                .addUnavailable("cannot read a coordinator")
                .build();
    }

    static int numberOf(TopicPartition partition) {
        return Integer.parseInt(partition.topic().substring(1));
    }

    @Override
    public Checkpoint readState() {
        return topics;
    }

    @Override
    public Map<String, String> entries() {
        return store;
    }

    @Override
    public void updateStore(Supplier<Map<String, String>> changes) {
        changes.get().forEach((key, value) -> {
            beforeWrite.run();
            store.compute(key, (same, old) -> value.isEmpty() ? null : value);
        });
    }

    @Override
    public List<String> applyPositions(Checkpoint checkpoint, Checkpoint own) {
        Checkpoints.requireAvailable(own);
        var filter = new StateFilter(Checkpoints.endsOf(checkpoint.getTopicsList()), true, false, warning -> {});
        offsets.keySet()
                .retainAll(Checkpoints.itemsOf(checkpoint, StateItem.Kind.GROUP).keySet());
        writtenQueues.addAll(
                Checkpoints.itemsOf(checkpoint, StateItem.Kind.SHARE_GROUP).values());
        for (StateItem group :
                Checkpoints.itemsOf(checkpoint, StateItem.Kind.GROUP).values()) {
            beforeWrite.run();
            offsets.put(
                    group.getName(),
                    filter.apply(group.getEntries(0))
                            .orElseThrow()
                            .getOffsets()
                            .getOffsets(0)
                            .getOffset());
        }
        return List.of();
    }

    @Override
    public long positionOf(Partition partition) {
        int topic = numberOf(partition.name());
        return failing.contains(topic) ? -1 : ends[topic];
    }

    @Override
    public void trim(List<Topic> applied) {
        for (Partition partition : Checkpoints.partitionsOf(applied)) {
            beforeWrite.run();
            logs.get(numberOf(partition.name()))
                    .headMap(partition.log().getStart())
                    .clear();
        }
    }

    @Override
    public long startOf(TopicPartition partition) {
        return 0;
    }

    @Override
    public void forEachBatch(TopicPartition partition, long from, long until, Consumer<RecordBatch> visitor) {
        if (readError != null && numberOf(partition) == 0) {
            throw new MillraceException(readError, "cannot read the segment", Map.of());
        }
        logs.get(numberOf(partition)).subMap(from, until).values().forEach(visitor);
    }

    @Override
    public void forEachDiscarded(
            TopicPartition partition, List<DiscardedRange> ranges, long end, Consumer<StoredRecord> visitor) {
        logs.get(numberOf(partition)).headMap(end).values().forEach(batch -> {
            if (ranges.stream().anyMatch(it -> it.contains(batch, batch.baseOffset()))) {
                batch.records().forEach(visitor);
            }
        });
    }

    @Override
    public void append(TopicPartition partition, long from, List<Bytes> batches, long until) {
        beforeWrite.run();
        batches.forEach(it -> add(numberOf(partition), RecordBatch.at(it, 0)));
        ends[numberOf(partition)] = until;
    }

    @Override
    public <T> void forAll(Collection<T> items, Consumer<T> action) {
        items.forEach(action);
    }

    @Override
    public List<Topic> prepareTopics(Checkpoint checkpoint, Checkpoint own, List<String> problems) {
        return checkpoint.getTopicsList();
    }

    @Override
    public Map<String, String> sourceIds() {
        return topics.getTopicsList().stream().collect(Collectors.toMap(Topic::getName, Topic::getId));
    }

    @Override
    public void deleteTopic(String name) {
        throw new AssertionError("the primary has not deleted " + name);
    }

    @Override
    public void awaitCopied(List<Topic> copied, ToLongFunction<Log> offset) {
        throw new UnsupportedOperationException("the simulation decides when records are copied");
    }

    @Override
    public List<String> failures() {
        return List.of();
    }

    @Override
    public List<String> doubts() {
        return List.of();
    }

    @Override
    public List<String> removeScheduled(List<StateItem> messages) {
        return List.of();
    }

    @Override
    public void copyRecords(List<Topic> copied) {}

    @Override
    public void updateSyncedTimes(List<Topic> copied, long ageMillis) {}

    @Override
    public void compareNewGaps(List<Topic> copied, Checkpoint own) {}

    @Override
    public void copyGaps(Checkpoint checkpoint, Checkpoint own) {}

    @Override
    public void allowCompaction(Checkpoint stored) {}

    @Override
    public void close() {}
}
