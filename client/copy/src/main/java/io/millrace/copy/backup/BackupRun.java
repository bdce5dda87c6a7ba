package io.millrace.copy.backup;

import static io.millrace.copy.CopyException.refuseIf;

import com.google.common.collect.Lists;
import com.google.protobuf.MessageLite;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TransactionDescription;
import io.millrace.copy.CopyException;
import io.millrace.copy.CopyListener;
import io.millrace.copy.Tasks;
import io.millrace.copy.backup.Manifest.RestorePoint;
import io.millrace.copy.backup.Manifest.SavedLog;
import io.millrace.copy.backup.Manifest.SavedTopic;
import io.millrace.copy.backup.Manifest.StoredFile;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.ChunkRecords;
import io.millrace.copy.checkpoint.LogTail;
import io.millrace.copy.checkpoint.ScheduledMessages;
import io.millrace.copy.checkpoint.StaleCheckpointException;
import io.millrace.copy.schema.RegistrySnapshot;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Checkpoint.Log;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.ScheduledBackup;
import io.millrace.protocol.v1.StandbyRole;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One run of {@code backup create}. It takes a checkpoint, and stores its state and its records
 * (docs/design/recovery.md#checkpoints).
 */
public final class BackupRun {
    private static final long SAVE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final int ATTEMPTS = 5;
    private static final long COMMIT_WAIT_MILLIS = 10_000;
    private static final int OFFSETS_PER_ENTRY = 100;
    private static final int ACLS_PER_ENTRY = 1_000;

    private final MillraceClient client;
    private final BackupDirectory directory;
    private final CopyListener listener;
    private final CheckpointClient checkpoints;
    private final Duration commitPause;
    private final PartitionCopy.Context context;
    private final List<String> warnings = new ArrayList<>();
    private final Map<UUID, SavedTopic> reusable = new LinkedHashMap<>();
    private final List<StoredFile> points = new ArrayList<>();
    private final String clusterId;
    private int pruned;
    private long epoch;
    private long savedNanos;

    public BackupRun(
            MillraceClient client,
            BackupDirectory directory,
            CopyListener listener,
            TransferProgress progress,
            Duration commitPause) {
        this.client = client;
        this.directory = directory;
        this.listener = listener;
        this.checkpoints = new CheckpointClient(client);
        this.commitPause = commitPause;
        this.clusterId = client.admin().describeCluster().clusterId();
        this.context = new PartitionCopy.Context(
                directory, progress, System::currentTimeMillis, System.currentTimeMillis(), warning -> {
                    warnings.add(warning);
                    listener.onWarning(warning);
                });
    }

    /** Adds a restore point, and returns its number. */
    public int run() throws IOException {
        directory.prepare();
        Closeable lock = directory.lock();
        try (lock) {
            if (directory.hasManifest()) {
                load(directory.readManifest());
            }
            saveManifest(true);
            points.add(directory.write(capture()));
            saveManifest(false);
            return pruned + points.size();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private void load(Manifest manifest) {
        if (!manifest.clusterId().equals(clusterId)) {
            throw new CopyException("the directory has a backup of cluster " + manifest.clusterId()
                    + ", but this is cluster " + clusterId + "; use another directory");
        }
        pruned = manifest.pruned();
        points.addAll(manifest.points());
        manifest.copied().forEach(topic -> reusable.put(topic.uuid(), topic));
    }

    private RestorePoint capture() throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                return captureOnce();
            } catch (StaleCheckpointException e) {
                refuseIf(
                        attempt == ATTEMPTS,
                        "cannot take a checkpoint in " + attempt + " attempts: " + e.getMessage()
                                + ". Check the cluster's health, raise --commit-pause, or add"
                                + " --allow-partial-transactions");
                listener.onProgress("trying again, because " + e.getMessage());
                Tasks.sleep(500);
            }
        }
    }

    private RestorePoint captureOnce() throws IOException {
        // A first checkpoint without a pause reads the idle state, and avoids a useless pause if something is
        // unavailable.
        Checkpoint rehearsal = Checkpoints.requireAvailable(checkpoints.take(Duration.ZERO));
        StandbyRole.Kind role = rehearsal.getRole().getKind();
        refuseIf(
                role == StandbyRole.Kind.PROMOTING || role == StandbyRole.Kind.FAILING_BACK,
                "the cluster is discarding records in an unfinished switch; see 'millrace standby status'");
        epoch = rehearsal.getRole().getEpoch();
        boolean isStandby = role == StandbyRole.Kind.STANDBY;
        boolean needsExactEnds = rehearsal.getTransactional() && !commitPause.isZero() && !isStandby;

        // After the checkpoint, a later transaction could replace a record of a compacted topic. These therefore come
        // first.
        Map<String, SavedTopic> copiedById = new HashMap<>();
        for (Topic topic : rehearsal.getTopicsList()) {
            if (needsExactEnds && Checkpoints.isCompacted(topic)) {
                copiedById.put(topic.getId(), copy(topic));
            }
        }
        Checkpoint checkpoint = Checkpoints.requireAvailable(checkpoints.take(commitPause));
        if (checkpoint.getTransactional() != rehearsal.getTransactional()) {
            throw new StaleCheckpointException("the cluster has started its first transaction");
        }
        try (BackupDirectory.Output state = directory.create()) {
            Set<String> withDeliveries = saveState(checkpoint, entry -> write(entry, state));
            checkpoint = Checkpoints.requireAvailable(checkpoints.withLaterEnds(checkpoint, withDeliveries));
            List<SavedTopic> topics =
                    saveTopics(checkpoint.getAtomic() ? checkpoint : afterRunningCommits(checkpoint), copiedById);
            if (isStandby || !checkpoint.getAtomic()) {
                context.warnings()
                        .accept("a transaction that committed during the backup can be partial, because "
                                + (isStandby ? "the cluster is a standby" : "commits were not paused"));
            }
            return new RestorePoint(
                    context.startedMillis(),
                    state.finish(),
                    topics,
                    warnings,
                    saveSchemas(),
                    checkpoint.getTransactional(),
                    checkpoint.getDefaultsMap());
        }
    }

    /**
     * Without a pause, a saved group offset can belong to a commit whose markers are not written yet. Returns later
     * logs.
     */
    private Checkpoint afterRunningCommits(Checkpoint checkpoint) {
        Set<String> committing = committingIds();
        for (long startedMillis = Tasks.nowMillis(); !committing.isEmpty(); committing.retainAll(committingIds())) {
            if (Tasks.nowMillis() - startedMillis > COMMIT_WAIT_MILLIS) {
                throw new StaleCheckpointException("the transactions " + committing + " cannot write their markers");
            }
            Tasks.sleep(20);
        }
        Checkpoint later = Checkpoints.requireAvailable(checkpoints.take(Duration.ZERO));
        if (!Lists.transform(later.getTopicsList(), Topic::getId)
                .containsAll(Lists.transform(checkpoint.getTopicsList(), Topic::getId))) {
            throw new StaleCheckpointException("a topic was deleted during the run");
        }
        return later;
    }

    private Set<String> committingIds() {
        return client.admin().listTransactions().stream()
                .filter(it -> it.state() == TransactionDescription.State.PREPARE_COMMIT)
                .map(TransactionDescription::transactionalId)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /** Returns the topics whose scheduled messages may have been delivered since the checkpoint. */
    private Set<String> saveState(Checkpoint checkpoint, Consumer<StateEntry> sink) {
        for (StateItem item : checkpoint.getItemsList()) {
            if (!item.getDamage().isEmpty()) {
                context.warnings().accept(Checkpoints.describe(item) + " is not saved: " + item.getDamage());
            }
            item.getEntriesList().stream()
                    .flatMap(BackupRun::inStoredForm)
                    .forEach(entry -> sink.accept(entry.build()));
        }
        if (checkpoint.getUsedKindsList().contains(StateItem.Kind.SCHEDULED)) {
            // An entry without messages keeps the restored topic from issuing the same ids again.
            checkpoint
                    .getTopicsList()
                    .forEach(topic -> sink.accept(StateEntry.newBuilder()
                            .setScheduled(ScheduledBackup.newBuilder().setTopic(topic.getName()))
                            .build()));
        }
        Set<String> withDeliveries = new HashSet<>();
        for (StateItem request : ScheduledMessages.onlyIn(checkpoint, Checkpoint.getDefaultInstance())) {
            if (!ScheduledMessages.read(checkpoints, request, sink)) {
                withDeliveries.add(ScheduledMessages.topicOf(request));
            }
        }
        return withDeliveries;
    }

    /** Splits an entry into parts that a restore can import with one request each. */
    private static Stream<StateEntry.Builder> inStoredForm(StateEntry entry) {
        if (entry.hasOffsets()) {
            return Lists.partition(entry.getOffsets().getOffsetsList(), OFFSETS_PER_ENTRY).stream()
                    .map(page -> StateEntry.newBuilder()
                            .setOffsets(entry.getOffsets().toBuilder()
                                    .clearOffsets()
                                    .addAllOffsets(page)));
        } else if (entry.hasAcls()) {
            return Lists.partition(entry.getAcls().getAclsList(), ACLS_PER_ENTRY).stream()
                    .map(page -> StateEntry.newBuilder()
                            .setAcls(CreateAclsRequest.newBuilder().addAllAcls(page)));
        }
        return Stream.of(
                entry.getShareGroup().getLanesCount() > 0
                        ? StateEntry.newBuilder().setShareLanes(entry.getShareGroup())
                        : entry.toBuilder());
    }

    private List<SavedTopic> saveTopics(Checkpoint checkpoint, Map<String, SavedTopic> copiedById) throws IOException {
        reusable.keySet()
                .retainAll(checkpoint.getTopicsList().stream()
                        .map(it -> UUID.fromString(it.getUuid()))
                        .collect(Collectors.toSet()));
        Map<String, SavedTopic> saved = new TreeMap<>();
        for (Topic topic : checkpoint.getTopicsList().stream()
                .sorted(Comparator.comparing(it -> !Checkpoints.isCompacted(it)))
                .toList()) {
            SavedTopic earlier = copiedById.get(topic.getId());
            List<SavedLog> logs = (earlier == null ? copy(topic) : earlier).partitions();
            if (logs.size() < topic.getPartitionsCount()) {
                throw new StaleCheckpointException("topic " + topic.getName() + " was changed during the run");
            }
            SavedTopic result = withoutLogs(topic);
            for (int number = 0; number < logs.size(); number++) {
                result.partitions().add(withTail(logs.get(number), new Checkpoints.Partition(topic, number)));
            }
            saved.put(topic.getName(), result);
        }
        return List.copyOf(saved.values());
    }

    /** The tail omits the transactions that are open in this checkpoint, so later runs cannot reuse it. */
    private SavedLog withTail(SavedLog log, Checkpoints.Partition partition) throws IOException {
        long end = partition.log().getEnd();
        if (log.end() >= end) {
            return log;
        }
        var tail = new Object() {
            long records;

            @Nullable StoredRecord last;
        };
        try (BackupDirectory.Output file = directory.create()) {
            LogTail.of(client, partition).forEachBatch(log.end(), batch -> {
                for (StoredRecord record : batch.records()) {
                    if (record.offset() >= log.end()) {
                        write(ChunkRecords.encode(record, batch.compression()), file);
                        tail.records++;
                        tail.last = record;
                    }
                }
                context.progress()
                        .add(batch.recordCount(), batch.sizeInBytes(), partition.name(), batch.nextOffset(), end);
            });
            StoredRecord last = tail.last;
            List<Manifest.Chunk> chunks = last == null
                    ? List.of()
                    : List.of(new Manifest.Chunk(
                            file.finish(), tail.records, last.offset(), ChunkRecords.checksum(last)));
            return log.plus(new SavedLog(log.end(), end, context.startedMillis(), chunks));
        }
    }

    /** Runs after the records are copied, so that it covers all their schema ids. */
    private @Nullable StoredFile saveSchemas() throws IOException {
        return client.backups().currentTopic(TopicName.SCHEMAS).isPresent()
                ? directory.write(RegistrySnapshot.read(client.schemas()))
                : null;
    }

    private static void write(MessageLite message, BackupDirectory.Output file) {
        try {
            message.writeDelimitedTo(file.stream);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Copies up to the last stable offsets. After a switch between clusters, an earlier copy can have discarded
     * records.
     */
    private SavedTopic copy(Topic description) throws IOException {
        SavedTopic topic = withoutLogs(description);
        SavedTopic resumable = withoutLogs(description);
        SavedTopic earlier = reusable.put(topic.uuid(), resumable);
        List<SavedLog> logs = resumable.partitions();
        if (earlier != null && earlier.tombstoneMillis() == topic.tombstoneMillis() && earlier.epoch() == epoch) {
            logs.addAll(earlier.partitions());
        }
        for (int number = 0; number < description.getPartitionsCount(); number++) {
            Log range = description.getPartitions(number);
            PartitionCopy copy = new PartitionCopy(
                    context, client.reader(topic.name(), number), topic, range.getStart(), range.getLastStable());
            SavedLog empty = copy.saved();
            if (number < logs.size()) {
                copy.continueFrom(logs.get(number));
                logs.set(number, copy.saved());
            } else {
                logs.add(empty);
            }
            while (!copy.isDone()) {
                copy.copyChunk();
                logs.set(number, copy.isReusable() ? copy.saved() : empty);
                if (System.nanoTime() - savedNanos >= SAVE_INTERVAL_NANOS) {
                    saveManifest(true);
                }
            }
            topic.partitions().add(copy.saved());
        }
        // A fetch names its topic, so it would also read from a new topic with the same name.
        refuseIf(
                client.backups()
                        .currentTopic(topic.name())
                        .filter(it -> it.uuid().equals(topic.uuid()))
                        .isEmpty(),
                "topic " + topic.name() + " was deleted or recreated during the backup; run the backup again");
        return topic;
    }

    private SavedTopic withoutLogs(Topic topic) {
        return new SavedTopic(
                topic.getName(),
                UUID.fromString(topic.getUuid()),
                topic.getReplicationFactor(),
                Checkpoints.effectiveSettings(topic),
                new ArrayList<>(),
                List.copyOf(topic.getInheritedMap().keySet()),
                StandbyConversions.fromProto(topic.getGapsList()),
                epoch);
    }

    private void saveManifest(boolean unfinished) throws IOException {
        directory.replaceManifest(new Manifest(clusterId, points, pruned, List.copyOf(reusable.values()), unfinished));
        savedNanos = System.nanoTime();
    }
}
