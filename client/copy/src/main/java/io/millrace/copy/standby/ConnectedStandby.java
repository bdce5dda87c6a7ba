package io.millrace.copy.standby;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogBounds;
import io.millrace.copy.log.LogReader;
import io.millrace.copy.replay.FailbackExport;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The access to a real standby through a client. A {@link Rollback} uses it, and the copier extends it. */
class ConnectedStandby implements SealedStandby {
    final CheckpointClient items;

    private final MillraceClient client;
    private final CopierStore store;

    /** @param client sends the current role version with each request, so that the standby accepts its writes */
    ConnectedStandby(MillraceClient client, CopierStore store) {
        this.client = client;
        this.store = store;
        this.items = new CheckpointClient(client);
    }

    static ConnectedStandby open(MillraceClient client) {
        return new ConnectedStandby(client, CopierStore.open(client, Admin.REPLICATION_FACTOR_DEFAULT));
    }

    @Override
    public Checkpoint readState() {
        return items.readState();
    }

    @Override
    public Map<String, String> entries() {
        return store.entries();
    }

    @Override
    public void updateStore(Supplier<Map<String, String>> changes) {
        store.update(changes);
    }

    @Override
    public List<String> applyPositions(Checkpoint checkpoint, Checkpoint standbyState) {
        return new PositionCopier(items, store).apply(checkpoint, standbyState);
    }

    @Override
    public long startOf(TopicPartition partition) {
        return LogBounds.read(client, partition).start();
    }

    @Override
    public void forEachBatch(TopicPartition partition, long from, long until, Consumer<RecordBatch> visitor) {
        new LogReader(client).forEachBatch(partition, from, until, IsolationLevel.READ_UNCOMMITTED, visitor);
    }

    @Override
    public void forEachDiscarded(
            TopicPartition partition, List<DiscardedRange> ranges, long end, Consumer<StoredRecord> visitor) {
        FailbackExport.forEachDiscarded(
                new LogReader(client),
                partition,
                ranges,
                end,
                IsolationLevel.READ_COMMITTED,
                (batch, record) -> visitor.accept(record));
    }

    @Override
    public void append(TopicPartition partition, long from, List<Bytes> batches, long until) {
        client.importer(partition.topic(), partition.partition()).appendBatches(from, batches, until);
    }

    @Override
    public <T> void forAll(Collection<T> all, Consumer<T> action) {
        Tasks.inParallel(all, action);
    }
}
