package io.millrace.node.lifecycle;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.storage.DataDirectory;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.LowerBound;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.log.table.RowKind;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cleanup of the replica directories that the metadata does not assign to this broker.
 *
 * <p>A directory is deleted only if the metadata records why it is no longer needed: its topic was deleted, or its
 * partition was reassigned. If the metadata merely does not mention a replica, the cluster may have lost the entry that
 * created it, and this may be the last copy of its records. Such an orphan is moved to the directory {@code orphaned},
 * and is reported until an operator deletes it.
 *
 * <p>Thread-safe. The metadata must have caught up before a cleanup.
 */
public final class OrphanedReplicaCleaner {
    private static final Logger LOG = LoggerFactory.getLogger(OrphanedReplicaCleaner.class);

    private final Path replicas;
    private final Path orphaned;
    private final int brokerId;
    private final MetadataView metadata;
    private final OpenLogs logs;
    private final Consumer<ReplicaId> onDeleted;
    private final AtomicBoolean refreshing = new AtomicBoolean();
    private volatile List<Path> orphans = List.of();

    /** @param onDeleted is called for each replica whose files have been deleted or set aside */
    public OrphanedReplicaCleaner(
            Path dataDirectory, int brokerId, MetadataView metadata, OpenLogs logs, Consumer<ReplicaId> onDeleted) {
        this.replicas = DataDirectory.replicasIn(dataDirectory);
        this.orphaned = dataDirectory.resolve("orphaned").toAbsolutePath().normalize();
        this.brokerId = brokerId;
        this.metadata = metadata;
        this.logs = logs;
        this.onDeleted = onDeleted;
    }

    /** Returns the directories that have been set aside. Does not block. */
    public List<Path> orphans() {
        return orphans;
    }

    /** Checks in the background whether an operator has deleted any of the {@link #orphans}. */
    void refreshOrphans(Executor blocking) {
        if (!orphans.isEmpty() && refreshing.compareAndSet(false, true)) {
            blocking.execute(() -> {
                forgetDeletedOrphans();
                refreshing.set(false);
            });
        }
    }

    private synchronized void forgetDeletedOrphans() {
        orphans = orphans.stream().filter(Files::exists).toList();
    }

    /** Returns the replicas that have files or rows here, but are not assigned to this broker. Blocks. */
    List<ReplicaId> listUnassigned() {
        try {
            listOrphans();
            return storedReplicas().stream()
                    .filter(replica -> !replica.isMetadata() && !isAssigned(replica))
                    .toList();
        } catch (IOException e) {
            LOG.warn("Cannot list the directories of removed replicas. They stay until the broker restarts", e);
            return List.of();
        }
    }

    /** Deletes a stopped replica's files or sets them aside, unless it has been assigned again. Blocks. */
    void remove(ReplicaId replica) {
        if (isAssigned(replica)) {
            return;
        }
        try {
            if (isRemovalRecorded(replica)) {
                LOG.info(
                        "Deleting {}: {}",
                        replica.group(),
                        topicOf(replica).isPresent()
                                ? "its partition was reassigned to other brokers"
                                : "its topic was deleted");
            } else {
                setAside(replica.group());
                setAside(replica.group() + Disk.QUARANTINE_SUFFIX);
                listOrphans();
            }
            // This needs no free space, and a crash leaves nothing that looks like a log.
            Disk.in(replicas, () -> DiskSpace.NORMAL).delete(replica);
            logs.onDeleted(replica);
            onDeleted.accept(replica);
        } catch (IOException | UncheckedIOException e) {
            LOG.warn("Cannot delete the files of {}. They stay until the broker restarts", replica.group(), e);
        }
    }

    private synchronized void listOrphans() throws IOException {
        orphans = namesIn(orphaned).stream().sorted().map(orphaned::resolve).toList();
    }

    /**
     * Records that the replica takes part in the reassignment with this metadata index. If the cluster loses that
     * entry, its metadata shows an earlier reassignment to other brokers, which must not count as this replica's
     * removal. Blocks.
     */
    void onReassignment(ReplicaId replica, long index) {
        reassignmentRow(replica).ifPresent(row -> row.raise(new LowerBound(0, index)));
    }

    private Optional<ReplicaTable.Row> reassignmentRow(ReplicaId replica) {
        return logs.table().map(table -> table.row(RowKind.REASSIGNMENT, replica.group()));
    }

    /** Returns whether the metadata explains why a replica is no longer assigned to this broker. Does not block. */
    private boolean isRemovalRecorded(ReplicaId replica) {
        long knownIndex =
                reassignmentRow(replica).map(row -> row.get().position()).orElse(0L);
        // The name is compared too, because a cluster that has lost metadata gives the same ids to other topics.
        // A replica that has missed a recovery may have the only copy of the records that were lost in it.
        return topicOf(replica)
                        .filter(topic -> topic.recoveryOf(replica.partition()).index() <= knownIndex)
                        .flatMap(topic -> topic.reassignment(replica.partition()))
                        .filter(latest -> latest.index() >= knownIndex)
                        .isPresent()
                || metadata.deletedTopic(replica.topicId())
                        .filter(replica.topic()::equals)
                        .isPresent();
    }

    private boolean isAssigned(ReplicaId replica) {
        return topicOf(replica)
                .filter(topic ->
                        topic.hasPartition(replica.partition()) && topic.hasReplicaOn(brokerId, replica.partition()))
                .isPresent();
    }

    private Optional<TopicMetadata> topicOf(ReplicaId replica) {
        return metadata.current().topic(replica.topic()).filter(topic -> topic.id() == replica.topicId());
    }

    private void setAside(String name) throws IOException {
        if (namesIn(replicas.resolve(name)).isEmpty()) {
            return;
        }
        List<String> taken = FileStorage.in(orphaned).list();
        String target = name;
        for (int copy = 2; taken.contains(target); copy++) {
            target = name + "." + copy;
        }
        FileStorage.move(replicas.resolve(name), orphaned.resolve(target));
        LOG.error(
                "The metadata has neither the replica {} nor its removal. Moved it to {}",
                name,
                orphaned.resolve(target));
    }

    /** Includes the replicas that have only a row in the replica table, as after a crash during their deletion. */
    private List<ReplicaId> storedReplicas() throws IOException {
        Set<String> names = new TreeSet<>(namesIn(replicas));
        logs.table().ifPresent(table -> {
            names.addAll(table.names(RowKind.LOG));
            names.addAll(table.names(RowKind.REASSIGNMENT));
        });
        return names.stream()
                .flatMap(name -> idOf(name).stream())
                .distinct()
                .map(this::withFullName)
                .toList();
    }

    private static List<String> namesIn(Path directory) throws IOException {
        return Files.isDirectory(directory) ? FileStorage.in(directory).list() : List.of();
    }

    /** The name of a directory has only the start of a long topic name. */
    private ReplicaId withFullName(ReplicaId id) {
        if (id.topic().length() < ReplicaId.GROUP_TOPIC_LENGTH_MAX) {
            return id;
        }
        return metadata.current().topics().values().stream()
                .filter(topic -> topic.id() == id.topicId())
                .map(TopicMetadata::name)
                .findFirst()
                .or(() -> metadata.deletedTopic(id.topicId()))
                .filter(name -> name.startsWith(id.topic()))
                .map(name -> new ReplicaId(name, id.topicId(), id.partition(), id.brokerId()))
                .orElse(id);
    }

    private Optional<ReplicaId> idOf(String directory) {
        String group = directory.endsWith(Disk.QUARANTINE_SUFFIX)
                ? directory.substring(0, directory.length() - Disk.QUARANTINE_SUFFIX.length())
                : directory;
        try {
            return Optional.of(ReplicaId.parse(group + "@" + brokerId));
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // Not a replica directory, so leave it alone.
        }
    }
}
