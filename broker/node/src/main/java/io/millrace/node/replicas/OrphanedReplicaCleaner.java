package io.millrace.node.replicas;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.routing.GroupKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Cleanup of the directories of replicas that were deleted or reassigned while this broker was down.
 *
 * <p>Deleting the wrong directory would lose acknowledged records. A directory is therefore deleted only if all of
 * these hold:
 *
 * <ul>
 *   <li>Its name is that of a replica directory, or of one that was set aside because its log was corrupt.
 *   <li>This broker's metadata has seen the topic's creation. A topic id is the index of the metadata entry that
 *       created the topic.
 *   <li>The metadata no longer has the topic, or assigns the partition only to other brokers.
 * </ul>
 */
final class OrphanedReplicaCleaner {
    private final Path root;
    private final int brokerId;

    OrphanedReplicaCleaner(Path root, int brokerId) {
        this.root = root;
        this.brokerId = brokerId;
    }

    /**
     * Deletes the orphaned directories and returns their number. Blocks.
     *
     * @param metadata supplies the current metadata, because a replica may be reassigned to this broker during the
     *     cleanup
     * @param selected the groups to consider
     * @param stopReplica called before each deletion; the replica may be running, because its leader may have contacted
     *     it while this broker's metadata was stale
     */
    int delete(Supplier<ClusterMetadata> metadata, Predicate<GroupKey> selected, Consumer<ReplicaId> stopReplica)
            throws IOException {
        if (!Files.isDirectory(root)) {
            return 0;
        }
        List<Path> all;
        try (Stream<Path> directories = Files.list(root)) {
            all = directories.filter(Files::isDirectory).toList();
        }
        Disk disk = Disk.in(root, () -> DiskSpace.NORMAL);
        IOException failure = null;
        int deleted = 0;
        for (Path directory : all) {
            ClusterMetadata now = metadata.get();
            Optional<ReplicaId> orphan = idOf(directory)
                    .map(id -> withFullName(id, now))
                    .filter(id -> selected.test(id.groupKey()) && isOrphaned(id, now));
            if (orphan.isPresent()) {
                stopReplica.accept(orphan.get());
                try {
                    disk.delete(
                            orphan.get()); // It needs no free space, and a crash leaves nothing that looks like a log.
                    deleted++;
                } catch (IOException e) {
                    failure = e; // The other directories would otherwise stay until the next start.
                }
            }
        }
        if (failure != null) {
            throw failure;
        }
        return deleted;
    }

    /** The name of a directory has only the start of a long topic name. */
    private static ReplicaId withFullName(ReplicaId id, ClusterMetadata metadata) {
        if (id.topic().length() < ReplicaId.GROUP_TOPIC_LENGTH_MAX) {
            return id;
        }
        return metadata.topics().values().stream()
                .filter(topic -> topic.id() == id.topicId())
                .findFirst()
                .map(topic -> new ReplicaId(topic.name(), topic.id(), id.partition(), id.brokerId()))
                .orElse(id);
    }

    private boolean isOrphaned(ReplicaId id, ClusterMetadata metadata) {
        return id.topicId() > 0
                && id.topicId() <= metadata.appliedIndex()
                && metadata.topic(id.topic())
                        .filter(topic -> topic.id() == id.topicId()
                                && (!topic.hasPartition(id.partition())
                                        || topic.hasReplicaOn(brokerId, id.partition())))
                        .isEmpty();
    }

    private Optional<ReplicaId> idOf(Path directory) {
        String name = directory.getFileName().toString();
        String group = name.endsWith(Disk.QUARANTINE_SUFFIX)
                ? name.substring(0, name.length() - Disk.QUARANTINE_SUFFIX.length())
                : name;
        try {
            return Optional.of(ReplicaId.parse(group + "@" + brokerId));
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // Not a replica directory, so leave it alone.
        }
    }
}
