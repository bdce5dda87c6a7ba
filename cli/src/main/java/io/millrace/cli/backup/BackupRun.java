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
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One run of {@code backup create}. It saves the positions of all consumers first, and looks up the ends of the logs
 * afterwards. The logs therefore include the input and the output of all work that the positions record as done.
 */
final class BackupRun {
    private static final long CHECKPOINT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final MillraceClient client;
    private final BackupDirectory directory;
    private final Console console;
    private final Duration transactionWait;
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
            Duration transactionWait) {
        this.client = client;
        this.directory = directory;
        this.console = console;
        this.transactionWait = transactionWait;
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
        Map<String, UUID> before = new HashMap<>();
        client.admin().listTopics(false).forEach(topic -> before.put(topic.name(), topic.uuid()));
        try (BackupDirectory.Output state = directory.create()) {
            saveState(state.stream);
            List<TopicDescription> topics = client.admin().listTopics(false);
            topics.forEach(topic -> requireSame(topic, before.getOrDefault(topic.name(), topic.uuid())));
            reusable.keySet()
                    .retainAll(topics.stream().map(TopicDescription::uuid).collect(Collectors.toSet()));
            List<List<LogBounds>> bounds =
                    topics.stream().map(this::stableBounds).toList();
            List<SavedTopic> saved = new ArrayList<>();
            for (TopicDescription topic : topics) {
                saved.add(copy(topic, bounds.get(saved.size())));
            }
            return new RestorePoint(context.startedMillis(), state.finish(), saved, warnings, saveSchemas());
        }
    }

    /** Runs after the records are copied, so that it covers all their schema ids. */
    private @Nullable StoredFile saveSchemas() throws IOException {
        boolean used = client.admin().listTopics(true).stream()
                .anyMatch(it -> it.name().equals(TopicName.SCHEMAS));
        return used ? directory.write(RegistrySnapshot.read(client.schemas())) : null;
    }

    private void saveState(OutputStream file) throws IOException {
        CodedOutputStream out = CodedOutputStream.newInstance(file);
        try {
            client.backups().exportState(entry -> {
                try {
                    out.writeByteArrayNoTag(entry.toByteArray());
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        out.flush();
    }

    private List<LogBounds> stableBounds(TopicDescription topic) {
        return IntStream.range(0, topic.partitions().size())
                .mapToObj(number -> stableBounds(new TopicPartition(topic.name(), number)))
                .toList();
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
