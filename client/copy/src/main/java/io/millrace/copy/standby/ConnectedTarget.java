package io.millrace.copy.standby;

import io.millrace.client.MillraceClient;
import io.millrace.copy.CopyListener;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.RecordCopier;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.OffsetGap;
import io.millrace.protocol.v1.StateItem;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/** The {@link CopyTarget} for a real standby. It owns the threads that copy the records. */
final class ConnectedTarget extends ConnectedStandby implements CopyTarget {
    private final StandbyTopics topics;
    private final RecordCopier records;

    ConnectedTarget(
            CopierLease lease,
            Primary primary,
            MillraceClient client,
            CopierStore store,
            MissedRecords missed,
            SourceOptions options,
            CopyListener listener) {
        super(client, store);
        this.topics = new StandbyTopics(
                client,
                lease.role,
                store,
                options.replicationFactor(),
                primary.hasAtomicCheckpoints(),
                missed,
                listener);
        this.records = new RecordCopier(primary.records(), client, topics, options.timeout());
        lease.progress.setLags(records::lags);
    }

    @Override
    public List<Topic> prepareTopics(Checkpoint checkpoint, Checkpoint standbyState, List<String> problems) {
        return topics.prepare(checkpoint, standbyState, problems);
    }

    @Override
    public Map<String, String> sourceIds() {
        return topics.sourceIds();
    }

    @Override
    public void deleteTopic(String name) {
        topics.delete(name);
    }

    @Override
    public void copyRecords(List<Topic> copied) {
        records.update(copied);
    }

    @Override
    public long positionOf(Partition partition) {
        return records.positionOf(partition);
    }

    @Override
    public void awaitCopied(List<Topic> copied, ToLongFunction<Log> offset) {
        records.awaitCopied(copied, offset);
    }

    @Override
    public List<String> failures() {
        return List.copyOf(records.failures().keySet());
    }

    @Override
    public List<String> doubts() {
        return topics.doubts();
    }

    @Override
    public void updateSyncedTimes(List<Topic> copied, long ageMillis) {
        topics.updateSyncedTimes(copied, System.currentTimeMillis() - ageMillis, records);
    }

    /**
     * Checks whether the standby has records in the primary's offset gaps. It skips the gaps that a complete checkpoint
     * has already stored in the standby, because those were checked before.
     */
    @Override
    public void compareNewGaps(List<Topic> copied, Checkpoint standbyState) {
        Map<String, Topic> existing = Checkpoints.topicsOf(standbyState);
        for (Topic topic : copied) {
            Topic copy = existing.get(topic.getName());
            for (OffsetGap gap : topic.getGapsList()) {
                boolean isNew = copy != null
                        && gap.getPartition() < copy.getPartitionsCount()
                        && !copy.getGapsList().contains(gap);
                if (isNew) {
                    records.compareGap(new Partition(topic, gap.getPartition()), gap.getFrom(), gap.getUntil());
                }
            }
        }
    }

    @Override
    public void copyGaps(Checkpoint checkpoint, Checkpoint state) {
        Map<String, Topic> existing = Checkpoints.topicsOf(state);
        for (Topic topic : checkpoint.getTopicsList()) {
            if (!topic.getGapsList()
                    .equals(existing.getOrDefault(topic.getName(), Topic.getDefaultInstance())
                            .getGapsList())) {
                items.setGaps(topic.getName(), topics.idOf(topic.getName()), topic.getGapsList());
            }
        }
    }

    @Override
    public List<String> removeScheduled(List<StateItem> messages) {
        List<String> problems = Collections.synchronizedList(new ArrayList<>());
        Tasks.inParallel(
                messages, it -> Tasks.unlessRefused(Checkpoints.describe(it), problems, () -> items.write(it)));
        return problems;
    }

    @Override
    public void trim(List<Topic> applied) {
        records.trim(applied);
    }

    @Override
    public void allowCompaction(Checkpoint stored) {
        topics.allowCompaction(stored);
    }

    @Override
    public void close() {
        records.close();
    }
}
