package io.millrace.broker.offline;

import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.KnownMembers;
import io.millrace.protocol.PlatformFiles;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Set;

/**
 * The application of a plan to one locked data directory. Every step can be repeated after a crash.
 *
 * <p>The journal is unchanged. A sole replica whose log has a later term than its journal takes its configuration from
 * the log, and a replica without a log rejoins without a vote (docs/dev/raft.md#membership-changes).
 */
final class RecoveryExecutor {
    private RecoveryExecutor() {}

    /** Returns the name of the subdirectory that receives the old metadata log. */
    static String setAsideName(RecoveryPlan plan) {
        return "before-recovery-" + plan.code();
    }

    /** Durably stores the request. From then on, the broker does not start until {@link #apply} has completed. */
    static void begin(DataDirectory directory, RecoveryRequest request) throws IOException {
        Path temporary = directory.path().resolve("recovery.tmp");
        Files.deleteIfExists(temporary);
        writePrivateFile(temporary, request);
        Files.move(temporary, directory.recoveryIntent(), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Creates a JSON file that only its owner can read, because the metadata has password hashes. */
    static void writePrivateFile(Path file, Object value) throws IOException {
        Files.createFile(file, PlatformFiles.permissions(file, "rw-------"));
        Files.write(
                file, RecoveryRequest.JSON.writeValueAsBytes(value), StandardOpenOption.WRITE, StandardOpenOption.SYNC);
    }

    static void apply(DataDirectory directory, RecoveryPlan plan) throws IOException {
        FileStorage.in(directory.path()).syncDirectory();
        directory.resetIfOutdated(); // No peer is serving that could allow the reset later.
        Path log = directory.replicas().resolve(SurvivorReport.METADATA);
        Path setAside = directory.path().resolve(setAsideName(plan));
        Storage parent = FileStorage.in(setAside);
        if (Files.exists(log) && !Files.exists(setAside.resolve(SurvivorReport.METADATA))) {
            Files.move(log, setAside.resolve(SurvivorReport.METADATA), StandardCopyOption.ATOMIC_MOVE);
        }
        parent.syncDirectory();
        FileStorage.in(directory.replicas()).syncDirectory();
        if (plan.source().brokerId() == directory.brokerId()) {
            writeMetadata(log, plan);
        }
        directory.completeRecovery(new ClusterRecord(plan.cluster(), KnownMembers.of(plan.metadata())));
    }

    private static void writeMetadata(Path directory, RecoveryPlan plan) throws IOException {
        FileStorage.delete(directory); // from an interrupted attempt
        LogPosition start = new LogPosition(plan.metadata().appliedIndex(), plan.term());
        Membership soleVoter =
                Membership.ofVoters(Set.of(new NodeId(plan.source().brokerId())));
        try (SegmentedLog log = SegmentedLog.open(
                FileStorage.in(directory),
                LogSettings.DEFAULT.withPreallocateBytesMax(0),
                OffsetReader.withoutOffsets())) {
            log.reset(new Snapshot(
                    start, 0, new Configuration(start, soleVoter), MetadataCodec.encodeState(plan.metadata())));
        }
    }
}
