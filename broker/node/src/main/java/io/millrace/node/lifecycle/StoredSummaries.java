package io.millrace.node.lifecycle;

import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.ClosedLog;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.LogBound;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The decision whether a replica begins as a passive one, from what the broker found on its disk. Thread-safe.
 *
 * <p>A passive replica counts as in sync, although no process has its log open. Its summary is therefore used only if
 * the files still match it.
 */
final class StoredSummaries {
    private static final Logger LOG = LoggerFactory.getLogger(StoredSummaries.class);
    private static final int THREADS = 4;

    private final int brokerId;
    private final Disk disk;
    private final OpenLogs logs;

    /** The directories that existed at the start, and whose replicas have not been assigned yet. */
    private final Set<String> directories = ConcurrentHashMap.newKeySet();

    /** Those of the directories whose files match a summary. */
    private final Set<String> matching = ConcurrentHashMap.newKeySet();

    private final CompletableFuture<?> checked;

    /** Lists the directory of the replicas, which blocks, and starts to check their files on the executor. */
    StoredSummaries(Path replicas, int brokerId, Disk disk, OpenLogs logs, Executor blocking) {
        this.brokerId = brokerId;
        this.disk = disk;
        this.logs = logs;
        try {
            directories.addAll(FileStorage.in(replicas).list());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Queue<String> unchecked = new ConcurrentLinkedQueue<>(directories);
        this.checked = CompletableFuture.allOf(
                Stream.generate(() -> CompletableFuture.runAsync(() -> checkAll(unchecked), blocking))
                        .limit(THREADS)
                        .toArray(CompletableFuture<?>[]::new));
    }

    /** Completes when {@link #take} may be called. It never fails. */
    CompletableFuture<?> whenChecked() {
        return checked;
    }

    private void checkAll(Queue<String> unchecked) {
        for (String name = unchecked.poll(); name != null; name = unchecked.poll()) {
            try {
                check(ReplicaId.parse(name + "@" + brokerId));
            } catch (IOException | RuntimeException e) {
                // It is not a replica's directory, or the replica will report the error when it opens.
                LOG.debug("Cannot compare the files in {} with a summary", name, e);
            }
        }
    }

    private void check(ReplicaId id) throws IOException {
        Optional<ReplicaSummary> summary = logs.boundOf(id).summary().flatMap(ReplicaSummary::fromBytes);
        if (summary.isEmpty()) {
            return;
        }
        if (new ClosedLog(disk.storageOf(id))
                .matches(logs.logIdentityOf(id), summary.get().sizeBytes())) {
            matching.add(id.group());
        } else {
            LOG.info("The files of {} differ from its summary, so it opens and checks its log", id.group());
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
            return matching.remove(id.group()) ? row.summary().flatMap(ReplicaSummary::fromBytes) : Optional.empty();
        }
        return logs.hasTraceOf(id) ? Optional.empty() : ifNew.get();
    }
}
