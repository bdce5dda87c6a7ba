package io.millrace.node.lifecycle;

import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.LogBound;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** The decision whether a replica begins as a passive one, from what the broker found on its disk. Thread-safe. */
final class StoredSummaries {
    private final OpenLogs logs;
    /** The directories that existed at the start, and whose replicas have not been assigned yet. */
    private final Set<String> directories = ConcurrentHashMap.newKeySet();

    /** Lists the directory of the replicas, which blocks. */
    StoredSummaries(Path replicas, OpenLogs logs) {
        this.logs = logs;
        try {
            directories.addAll(FileStorage.in(replicas).list());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns the summary for a newly assigned replica, or empty if the replica must open and check its log.
     *
     * @param ifNew supplies the result for a replica of which the disk has no trace
     */
    Optional<ReplicaSummary> take(ReplicaId id, Supplier<Optional<ReplicaSummary>> ifNew) {
        LogBound row = logs.boundOf(id);
        if (directories.remove(id.group())) {
            return row.summary().flatMap(ReplicaSummary::fromBytes);
        }
        return logs.hasTraceOf(id) ? Optional.empty() : ifNew.get();
    }
}
