package io.millrace.broker.recovery;

import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataStateMachine;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.node.storage.DataDirectory;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.log.table.ReplicaTable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The contents of one surviving data directory. An unchanged directory always has the same report.
 *
 * @param metadata the snapshot of the metadata after all local entries; empty if that log is not in {@code logs}
 * @param logs the intact logs that have entries, by group name
 * @param damaged the directory names of the logs that are corrupt, incomplete or quarantined
 * @param shortened the members of {@code logs} that may lack their last entries, so that they cannot vote
 */
record SurvivorReport(
        int brokerId,
        String directoryId,
        ClusterIdentity cluster,
        String metadata,
        NavigableMap<String, OfflineLog.Summary> logs,
        NavigableSet<String> damaged,
        NavigableSet<String> shortened,
        CommitEvidence commits) {

    static final String METADATA = MetadataReplica.idOn(0).group();

    /** Reads all logs completely. */
    static SurvivorReport of(DataDirectory directory) throws IOException {
        if (!directory.isRegistered()) {
            throw new ToolException(directory.path() + " has never been registered in a cluster, so it has no replicas."
                    + " Treat this broker as lost, and empty its directory");
        }
        ClusterIdentity cluster = directory.cluster().orElseThrow().identity();
        NavigableMap<String, OfflineLog.Summary> logs = new TreeMap<>();
        NavigableSet<String> damaged = new TreeSet<>();
        NavigableSet<String> shortened = new TreeSet<>();
        ReplicaTable table = ReplicaTable.read(FileStorage.in(directory.path()));
        String metadata = "";
        CommitEvidence commits = CommitEvidence.empty();
        for (Path replica : OfflineLog.replicasIn(directory.replicas())) {
            String group = replica.getFileName().toString();
            try (OfflineLog log = OfflineLog.open(replica)) {
                OfflineLog.Summary summary = log.verify(batch -> commits.add(group, batch));
                if (summary.last().index() == 0) {
                    continue;
                }
                if (log.isMetadata()) {
                    MetadataStateMachine machine = new MetadataStateMachine(cluster.initialVoters());
                    log.replay(machine);
                    metadata = new String(machine.snapshot().toByteArray(), StandardCharsets.UTF_8);
                }
                logs.put(group, summary);
                if (LossMark.read(FileStorage.in(replica)) != LossMark.NONE
                        || LogBound.in(table, group).lossAfter(summary.last()).isPresent()) {
                    shortened.add(group);
                }
            } catch (FileSystemException e) {
                throw e; // a missing permission, for example, must not cause a replica to be discarded
            } catch (IOException | CorruptRecordBatchException e) {
                damaged.add(group);
            }
        }
        // A quarantined log may be the last copy, and the broker deletes it when its partition moves.
        try (var quarantined = Files.newDirectoryStream(directory.replicas(), "*" + Disk.QUARANTINE_SUFFIX)) {
            quarantined.forEach(path -> damaged.add(path.getFileName().toString()));
        }
        return new SurvivorReport(
                directory.brokerId(), directory.directoryId(), cluster, metadata, logs, damaged, shortened, commits);
    }

    /** Returns the summary of a log that is in {@link #logs}. */
    OfflineLog.Summary log(String group) {
        return Objects.requireNonNull(logs.get(group));
    }
}
