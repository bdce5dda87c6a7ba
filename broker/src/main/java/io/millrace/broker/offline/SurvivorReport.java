package io.millrace.broker.offline;

import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataStateMachine;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.node.storage.DataDirectory;
import io.millrace.raft.log.ClosedLog;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.storage.ReadOnlyStorage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.LogPosition;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The metadata in one surviving data directory. An unchanged directory always has the same report.
 *
 * @param last the last entry of its metadata log, or zero if that log is missing or corrupt
 * @param metadata the snapshot of the metadata after that entry, committed or not
 */
record SurvivorReport(int brokerId, ClusterIdentity cluster, LogPosition last, String metadata) {
    static final String METADATA = MetadataReplica.idOn(0).group();

    static SurvivorReport of(DataDirectory directory) throws IOException {
        ClusterIdentity cluster = directory
                .cluster()
                .orElseThrow(() -> new ToolException(directory.path()
                        + " has never joined a cluster, so it has no data." + " Treat this broker as lost"))
                .identity();
        Path replica = directory.replicas().resolve(METADATA);
        if (Files.isDirectory(replica) && SegmentedLog.exists(new ReadOnlyStorage(replica))) {
            try (OfflineLog log = OfflineLog.open(replica)) {
                new ClosedLog(new ReadOnlyStorage(replica))
                        .checkIdentity(directory.logIdentityOf(METADATA), LogBound.NONE);
                MetadataStateMachine machine = new MetadataStateMachine(cluster.initialVoters());
                log.replay(machine);
                String metadata = new String(machine.snapshot().toByteArray(), StandardCharsets.UTF_8);
                return new SurvivorReport(directory.brokerId(), cluster, log.last(), metadata);
            } catch (LogCorruptedException e) {
                // The broker survives, but the metadata must come from another one.
            }
        }
        return new SurvivorReport(directory.brokerId(), cluster, LogPosition.ZERO, "");
    }
}
