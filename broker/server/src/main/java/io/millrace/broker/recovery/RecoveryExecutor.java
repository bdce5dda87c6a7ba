package io.millrace.broker.recovery;

import io.millrace.broker.recovery.RecoveryPlan.PartitionPlan;
import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.KnownMembers;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;

/**
 * The application of a plan to one locked data directory. Every step can be repeated after a crash.
 *
 * <p>The journal is unchanged. A sole replica whose log has a later term than its journal takes its configuration from
 * the log, and a replica without a log rejoins without a vote (docs/design/raft.md#membership-changes).
 */
final class RecoveryExecutor {
    private final DataDirectory directory;
    private final RecoveryPlan plan;
    private final Membership soleVoter;

    RecoveryExecutor(DataDirectory directory, RecoveryPlan plan) {
        this.directory = directory;
        this.plan = plan;
        this.soleVoter = Membership.ofVoters(Set.of(new NodeId(directory.brokerId())));
    }

    /** Returns the name of the subdirectory that receives the logs which the new cluster does not use. */
    static String setAsideName(RecoveryPlan plan) {
        return "before-recovery-" + RecoveryRequest.codeOf(plan.cluster().clusterId());
    }

    void apply() throws IOException {
        setAside();
        if (plan.metadataSource().brokerId() == directory.brokerId()) {
            writeMetadata();
        }
        for (PartitionPlan partition : plan.partitions()) {
            if (partition.isForced() && partition.source().brokerId() == directory.brokerId()) {
                makeSoleVoter(partition);
            }
        }
        directory.completeRecovery(new ClusterRecord(plan.cluster(), KnownMembers.of(plan.metadata())));
    }

    private void setAside() throws IOException {
        Path target = directory.path().resolve(setAsideName(plan));
        Storage storage = FileStorage.in(target);
        for (String group : plan.setAside().getOrDefault(directory.brokerId(), Set.of())) {
            if (!Files.exists(target.resolve(group))) {
                Files.move(directory.replicas().resolve(group), target.resolve(group), StandardCopyOption.ATOMIC_MOVE);
            }
        }
        storage.syncDirectory();
        FileStorage.in(directory.replicas()).syncDirectory();
    }

    private void writeMetadata() throws IOException {
        FileStorage.delete(directory.replicas().resolve(SurvivorReport.METADATA)); // from an interrupted attempt
        LogPosition start = new LogPosition(plan.metadata().appliedIndex(), plan.term());
        try (SegmentedLog log = open(SurvivorReport.METADATA, OffsetReader.withoutOffsets())) {
            log.reset(new Snapshot(
                    start, 0, new Configuration(start, soleVoter), MetadataCodec.encodeState(plan.metadata())));
        }
    }

    private void makeSoleVoter(PartitionPlan partition) throws IOException {
        // The operator has accepted that this log may be incomplete.
        LossMark.clear(
                FileStorage.in(directory.replicas().resolve(partition.source().group())));
        try (SegmentedLog log = open(partition.source().group(), OffsetReader.recordBatches())) {
            long next = partition.log().last().index() + 1;
            log.truncateFrom(next); // removes the entries of an interrupted attempt
            log.append(List.of(
                    new Entry(next, plan.term(), EntryType.CONFIGURATION, MembershipCodec.encode(inNewIncarnation()))));
            if (partition.offsetGap() > 0) {
                log.append(List.of(new Entry(
                        next + 1, plan.term(), EntryType.DATA, gap(log.nextOffset(), partition.offsetGap()))));
            }
            for (TransactionMarker marker : plan.transactions().markers(partition)) {
                byte[] batch = marker.toBatch(partition.log().newestMillis()).toByteArray();
                int leaderEpoch = (int) Math.min(plan.term(), Integer.MAX_VALUE);
                RecordBatches.assignOffsets(batch, 0, batch.length, log.nextOffset(), leaderEpoch);
                long index = log.lastPosition().index() + 1;
                log.append(List.of(new Entry(index, plan.term(), EntryType.DATA, Payload.wrap(batch))));
            }
        }
    }

    /**
     * Returns this broker as the only voter, in an incarnation that the log has never named. If the replica was rebuilt
     * once, its log names incarnation 1. A replica in incarnation 0 would take that as the order to discard its log.
     */
    private Membership inNewIncarnation() {
        long incarnation = new SplittableRandom(plan.cluster().clusterId().hashCode()).nextLong() | 1;
        return soleVoter.with(new NodeId(directory.brokerId()), Membership.MemberType.VOTER, incarnation);
    }

    private Payload gap(long baseOffset, int offsets) {
        return Payload.wrap(
                RecordBatchFilter.gap(baseOffset, offsets, plan.term()).bytes().toByteArray());
    }

    private SegmentedLog open(String group, OffsetReader offsets) throws IOException {
        return SegmentedLog.open(
                FileStorage.in(directory.replicas().resolve(group)),
                LogSettings.DEFAULT.withPreallocateBytesMax(0),
                offsets);
    }
}
