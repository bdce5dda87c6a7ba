package io.millrace.tiering;

import io.millrace.partition.producer.AbortedTransactions;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.replica.fetch.CommittedBatches;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.TieringPolicy;
import io.millrace.partition.replica.remote.UploadScheduler;
import io.millrace.partition.replica.replay.LogUpdates;
import io.millrace.partition.replica.replay.PartitionStateMachine;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** A model of a replica's log, with the production state machine, snapshots and rule for local deletion. */
final class SimulatedReplica {
    final Archiver archiver;
    ProducerState state = new ProducerState(Optional.empty());
    long commitIndex;
    /** Present while this replica believes that it leads. */
    @Nullable UploadScheduler scheduler;

    long term;
    boolean isInRound;
    RemoteLog.@Nullable Prepared proposed;

    private record Stored(Entry entry, List<RecordBatch> batches, long nextOffset, boolean endsSegment) {}

    private final Random random;
    private final NavigableMap<Long, Stored> log = new TreeMap<>();
    private Payload snapshot = new PartitionStateMachine().snapshot();
    private long snapshotIndex;
    private long snapshotOffset;

    SimulatedReplica(Archiver archiver, Random random) {
        this.archiver = archiver;
        this.random = random;
    }

    static List<RecordBatch> batchesOf(Entry entry) {
        return entry.type() == EntryType.DATA ? LogSlice.of(entry.payload()).batches() : List.of();
    }

    long lastIndex() {
        return snapshotIndex + log.size();
    }

    Entry entry(long index) {
        return Objects.requireNonNull(log.get(index)).entry();
    }

    long offsetAfter(long index) {
        return index == snapshotIndex
                ? snapshotOffset
                : Objects.requireNonNull(log.get(index)).nextOffset();
    }

    long localStartOffset() {
        return snapshotOffset;
    }

    long lastStableOffset() {
        return state.transactions().lastStableOffset(offsetAfter(commitIndex));
    }

    void propose(EntryType type, Payload payload) {
        append(new Entry(lastIndex() + 1, term, type, payload));
    }

    /** Segments end at random, so their boundaries differ between replicas. */
    private void append(Entry entry) {
        List<RecordBatch> batches = batchesOf(entry);
        long next =
                batches.isEmpty() ? offsetAfter(lastIndex()) : batches.get(0).nextOffset();
        log.put(entry.index(), new Stored(entry, batches, next, random.nextInt(8) == 0));
        LogUpdates.append(entry, state);
    }

    void commit(long index) {
        commitIndex = Math.max(commitIndex, index);
        state.onCommitted(commitIndex);
    }

    /** Replaces the uncommitted entries with those of the leader, up to an index. */
    void follow(SimulatedReplica leader, long toIndex) {
        stepDown();
        if (commitIndex < leader.snapshotIndex) {
            rebuildFrom(leader);
        }
        log.tailMap(commitIndex, false).clear();
        state.onTruncated(commitIndex + 1);
        while (lastIndex() < toIndex) {
            append(leader.entry(lastIndex() + 1));
        }
        commit(Math.min(lastIndex(), leader.commitIndex));
    }

    void rebuildFrom(SimulatedReplica leader) {
        log.clear();
        snapshot = leader.snapshot;
        snapshotIndex = leader.snapshotIndex;
        snapshotOffset = leader.snapshotOffset;
        restart();
    }

    /** Keeps only the snapshot and the entries. */
    void restart() {
        stepDown();
        state = ProducerState.fromBytes(snapshot.toByteArray(), Optional.empty());
        log.values().forEach(stored -> LogUpdates.append(stored.entry(), state));
        commitIndex = snapshotIndex;
    }

    private void stepDown() {
        scheduler = null;
        isInRound = false;
        proposed = null;
    }

    List<SegmentSummary> segments() {
        List<SegmentSummary> segments = new ArrayList<>();
        long previous = snapshotIndex;
        long bytes = 0;
        long millis = OffsetReader.NO_TIMESTAMP;
        for (Stored stored : log.values()) {
            for (RecordBatch batch : stored.batches()) {
                bytes += batch.sizeInBytes();
                millis = Math.max(millis, batch.maxTimestampMillis());
            }
            long index = stored.entry().index();
            if (stored.endsSegment() || index == lastIndex()) {
                segments.add(new SegmentSummary(
                        previous + 1, index, offsetAfter(previous), stored.nextOffset(), bytes, millis));
                previous = index;
                bytes = 0;
                millis = OffsetReader.NO_TIMESTAMP;
            }
        }
        return segments;
    }

    void deleteUploaded(TieringPolicy policy, long nowMillis, boolean needsSpace) {
        ManifestPointer pointer = state.manifest();
        if (pointer != null) {
            policy.lastDeletableIndex(segments(), commitIndex, pointer, nowMillis, needsSpace)
                    .ifPresent(this::truncatePrefix);
        }
    }

    private void truncatePrefix(long index) {
        var machine =
                new PartitionStateMachine(Optional.empty(), state.logStartOffset()).withManifest(state.manifest());
        machine.restore(snapshot);
        log.headMap(index, true).values().forEach(stored -> machine.apply(stored.entry()));
        snapshot = machine.snapshot();
        snapshotOffset = offsetAfter(index);
        snapshotIndex = index;
        log.headMap(index, true).clear();
        state.transactions().removeAbortedBefore(snapshotOffset);
    }

    /** Returns a reader of the committed entries that knows the aborted transactions of this instant. */
    LocalBatches reader(long fromOffset, long toOffset) {
        AbortedTransactions aborted = state.transactions().aborted(fromOffset, toOffset);
        return offset -> {
            if (offset < snapshotOffset) {
                throw new IOException("offset " + offset + " has been deleted from the local log");
            }
            List<Entry> entries = log.headMap(commitIndex, true).values().stream()
                    .map(Stored::entry)
                    .toList();
            return new RemoteLog.Batches(
                    LogSlice.from(entries, offset, 8_000), batch -> CommittedBatches.isAborted(batch, aborted));
        };
    }
}
