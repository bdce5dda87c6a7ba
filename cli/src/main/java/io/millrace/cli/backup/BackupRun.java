package io.millrace.cli.backup;

import com.google.protobuf.CodedOutputStream;
import io.millrace.cli.backup.Manifest.RestorePoint;
import io.millrace.cli.backup.Manifest.SavedLog;
import io.millrace.cli.backup.Manifest.SavedTopic;
import io.millrace.cli.backup.Manifest.StoredFile;
import io.millrace.cli.schema.RegistrySnapshot;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.BackupAdmin.LogBounds;
import io.millrace.client.admin.TopicDescription;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One run of {@code backup create}. It saves the positions of all consumers first, and looks up the ends of the logs
 * afterwards. The logs therefore include the input and the output of all work that the positions record as done.
 * If the cluster uses transactions, the group offsets and the ends are a snapshot between commits (decision 071).
 */
final class BackupRun {
    private static final long CHECKPOINT_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final int SNAPSHOT_FEATURE_LEVEL = 2;
    private static final int SNAPSHOT_ATTEMPTS = 5;

    private final MillraceClient client;
    private final BackupDirectory directory;
    private final Console console;
    private final Duration transactionWait;
    private final Duration commitPause;
    private final PartitionCopy.Context context;
    private final List<String> warnings = new ArrayList<>();
    private final Map<UUID, SavedTopic> reusable = new LinkedHashMap<>();
    private final List<StoredFile> points = new ArrayList<>();
    private final String clusterId;
    private int pruned;
    private long checkpointNanos;

    BackupRun(
            MillraceClient client,
            BackupDirectory directory,
            Console console,
            TransferProgress progress,
            Duration transactionWait,
            Duration commitPause) {
        this.client = client;
        this.directory = directory;
        this.console = console;
        this.transactionWait = transactionWait;
        this.commitPause = commitPause;
        this.clusterId = client.admin().describeCluster().clusterId();
        this.context = new PartitionCopy.Context(
                directory, progress, System::currentTimeMillis, System.currentTimeMillis(), warning -> {
                    warnings.add(warning);
                    console.warn(List.of(warning));
                });
    }

    /** Adds a restore point, and returns its number. */
    int run() throws IOException {
        directory.prepare();
        Closeable lock = directory.lock();
        try (lock) {
            if (directory.hasManifest()) {
                load(directory.readManifest());
            }
            checkpoint(true);
            points.add(directory.write(capture()));
            checkpoint(false);
            return pruned + points.size();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private void load(Manifest manifest) {
        if (!manifest.clusterId().equals(clusterId)) {
            throw new CliException("the directory has a backup of cluster " + manifest.clusterId()
                    + ", but this is cluster " + clusterId + "; use another directory");
        }
        pruned = manifest.pruned();
        points.addAll(manifest.points());
        manifest.copied().forEach(topic -> reusable.put(topic.uuid(), topic));
    }

    private RestorePoint capture() throws IOException {
        if (commitPause.isZero()) {
            return warnIfTransactional(captureWithoutPause(), "commits were not paused");
        } else if (!exists(TopicName.TRANSACTIONS)) {
            RestorePoint point = captureWithoutPause();
            if (!point.transactional()) { // The first transaction can start during the run.
                return point;
            }
        }
        if (client.admin().describeFeatures().level() < SNAPSHOT_FEATURE_LEVEL) {
            return warnIfTransactional(
                    captureWithoutPause(), "the cluster has feature level 1; run `millrace cluster features upgrade`");
        }
        for (int attempt = 1; ; attempt++) {
            try {
                return captureSnapshot();
            } catch (StaleSnapshotException e) {
                if (attempt == SNAPSHOT_ATTEMPTS) {
                    throw new CliException("cannot capture whole transactions in " + attempt + " attempts: "
                            + e.getMessage() + ". Alternatively, add --allow-partial-transactions");
                }
                console.err().println("trying again, because " + e.getMessage());
                ClientCommand.pause("interrupted while waiting for the next attempt");
            }
        }
    }

    private RestorePoint warnIfTransactional(RestorePoint point, String reason) {
        if (point.transactional()) {
            context.warnings()
                    .accept("a transaction that committed during the backup can be partial, because " + reason);
        }
        return point; // It shares the list of warnings.
    }

    private RestorePoint captureWithoutPause() throws IOException {
        List<TopicDescription> before = client.admin().listTopics(false);
        try (BackupDirectory.Output state = directory.create()) {
            client.backups().exportState(writerOf(state));
            List<TopicDescription> topics = listTopicsAgain(before);
            List<List<LogBounds>> bounds = topics.stream()
                    .map(topic -> boundsOf(topic, this::stableBounds))
                    .toList();
            List<SavedTopic> saved = new ArrayList<>();
            for (TopicDescription topic : topics) {
                saved.add(copy(topic, bounds.get(saved.size())));
            }
            return pointOf(state, saved);
        }
    }

    private RestorePoint captureSnapshot() throws IOException, StaleSnapshotException {
        // Compacted topics come first, because records after the snapshot can replace those before it.
        List<TopicDescription> before = client.admin().listTopics(false);
        Map<String, SavedTopic> compacted = new HashMap<>();
        for (TopicDescription topic : before) {
            if (withoutLogs(topic).isCompacted()) {
                compacted.put(topic.name(), copy(topic, boundsOf(topic, client.backups()::bounds)));
            }
        }
        try (BackupDirectory.Output state = directory.create()) {
            Map<TopicPartition, LogBounds> snapshot = client.backups()
                    .exportSnapshot(commitPause, writerOf(state))
                    .orElseThrow(() -> new StaleSnapshotException(
                            "the pause of commits ended early; check the cluster's health, or raise --commit-pause"));
            List<TopicDescription> topics = listTopicsAgain(before);
            Map<TopicPartition, SavedLog> tails = new HashMap<>();
            for (TopicDescription topic : topics) {
                SavedTopic copied = compacted.getOrDefault(topic.name(), withoutLogs(topic));
                for (TopicPartition partition : partitionsOf(topic)) {
                    tails.put(partition, copyTail(partition, snapshot.get(partition), copied));
                }
            }
            List<SavedTopic> saved = new ArrayList<>();
            for (TopicDescription topic : topics) {
                SavedTopic copied = compacted.get(topic.name());
                if (copied == null) {
                    copied = copy(topic, boundsOf(topic, it -> Objects.requireNonNull(snapshot.get(it))));
                }
                List<SavedLog> logs = copied.partitions();
                for (TopicPartition it : partitionsOf(topic)) {
                    logs.set(it.partition(), logs.get(it.partition()).plus(Objects.requireNonNull(tails.get(it))));
                }
                saved.add(copied);
            }
            listTopicsAgain(topics);
            return pointOf(state, saved);
        }
    }

    /** Copies what follows the reusable copy of a partition, up to the snapshot's high watermark. */
    private SavedLog copyTail(TopicPartition partition, @Nullable LogBounds bounds, SavedTopic copied)
            throws IOException, StaleSnapshotException {
        if (bounds == null
                || (copied.isCompacted()
                        && partition.partition() >= copied.partitions().size())) {
            throw new StaleSnapshotException("topic " + partition.topic() + " was created or changed during the run");
        }
        long start = copied.isCompacted()
                ? copied.partitions().get(partition.partition()).end()
                : bounds.lastStable();
        var tail = new TailCopy(
                context,
                partition,
                offset -> client.backups().fetchBatches(partition, offset),
                start,
                bounds.highWatermark());
        return new SavedLog(start, bounds.highWatermark(), context.startedMillis(), tail.run());
    }

    /** Fails if a topic was recreated, and forgets the copies of deleted topics. */
    private List<TopicDescription> listTopicsAgain(List<TopicDescription> before) {
        Map<String, UUID> uuids =
                before.stream().collect(Collectors.toMap(TopicDescription::name, TopicDescription::uuid));
        List<TopicDescription> topics = client.admin().listTopics(false);
        topics.forEach(topic -> requireSame(topic, uuids.getOrDefault(topic.name(), topic.uuid())));
        reusable.keySet().retainAll(topics.stream().map(TopicDescription::uuid).collect(Collectors.toSet()));
        return topics;
    }

    private RestorePoint pointOf(BackupDirectory.Output state, List<SavedTopic> topics) throws IOException {
        return new RestorePoint(
                context.startedMillis(),
                state.finish(),
                topics,
                warnings,
                saveSchemas(),
                exists(TopicName.TRANSACTIONS));
    }

    private boolean exists(String internalTopic) {
        return client.admin().listTopics(true).stream().anyMatch(it -> it.name().equals(internalTopic));
    }

    /** Runs after the records are copied, so that it covers all their schema ids. */
    private @Nullable StoredFile saveSchemas() throws IOException {
        return exists(TopicName.SCHEMAS) ? directory.write(RegistrySnapshot.read(client.schemas())) : null;
    }

    private static Consumer<Bytes> writerOf(BackupDirectory.Output file) {
        CodedOutputStream out = CodedOutputStream.newInstance(file.stream);
        return entry -> {
            try {
                out.writeByteArrayNoTag(entry.toByteArray());
                out.flush();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
    }

    private static List<TopicPartition> partitionsOf(TopicDescription topic) {
        return IntStream.range(0, topic.partitions().size())
                .mapToObj(number -> new TopicPartition(topic.name(), number))
                .toList();
    }

    private static List<LogBounds> boundsOf(TopicDescription topic, Function<TopicPartition, LogBounds> lookUp) {
        return partitionsOf(topic).stream().map(lookUp).toList();
    }

    /** Waits for the transactions that are open now, because they hide the committed records after them. */
    private LogBounds stableBounds(TopicPartition partition) {
        LogBounds bounds = client.backups().bounds(partition);
        long needed = bounds.highWatermark();
        long startedNanos = System.nanoTime();
        for (int polls = 0; bounds.lastStable() < needed; polls++) {
            if (System.nanoTime() - startedNanos >= transactionWait.toNanos()) {
                throw new CliException(
                        "a transaction is still open at offset " + bounds.lastStable() + " of " + partition + " after "
                                + transactionWait.toSeconds() + " s; end it, or raise --transaction-wait");
            } else if (polls == 2) {
                console.err().println("waiting for an open transaction in " + partition);
            }
            ClientCommand.pause("interrupted while waiting for a transaction");
            bounds = client.backups().bounds(partition);
        }
        return bounds;
    }

    private SavedTopic copy(TopicDescription description, List<LogBounds> bounds) throws IOException {
        SavedTopic topic = withoutLogs(description);
        SavedTopic resumable = withoutLogs(description);
        SavedTopic earlier = reusable.put(topic.uuid(), resumable);
        List<SavedLog> logs = resumable.partitions();
        if (earlier != null && earlier.tombstoneMillis() == topic.tombstoneMillis()) {
            logs.addAll(earlier.partitions());
        }
        for (int number = 0; number < bounds.size(); number++) {
            LogBounds range = bounds.get(number);
            PartitionCopy copy = new PartitionCopy(
                    context, client.reader(topic.name(), number), topic, range.start(), range.lastStable());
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
                if (System.nanoTime() - checkpointNanos >= CHECKPOINT_NANOS) {
                    checkpoint(true);
                }
            }
            topic.partitions().add(copy.saved());
        }
        // A fetch names its topic, so it would also read from a new topic with the same name.
        requireSame(client.admin().describeTopic(topic.name()), topic.uuid());
        return topic;
    }

    private static SavedTopic withoutLogs(TopicDescription topic) {
        return new SavedTopic(
                topic.name(), topic.uuid(), topic.replicationFactor(), topic.configs(), new ArrayList<>());
    }

    private static void requireSame(TopicDescription topic, UUID expected) {
        if (!topic.uuid().equals(expected)) {
            throw new CliException("topic " + topic.name() + " was recreated during the backup; run the backup again");
        }
    }

    private void checkpoint(boolean unfinished) throws IOException {
        directory.replaceManifest(new Manifest(clusterId, points, pruned, List.copyOf(reusable.values()), unfinished));
        checkpointNanos = System.nanoTime();
    }
}
