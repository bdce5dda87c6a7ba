package io.millrace.partition.replica;

import io.millrace.partition.raft.log.RecentFsyncs;
import io.millrace.partition.raft.log.SegmentedLog;
import io.millrace.partition.raft.log.cache.CacheBudget;
import io.millrace.partition.raft.log.cache.CachedLog;
import io.millrace.partition.raft.log.cache.OffsetAndTimestamp;
import io.millrace.partition.raft.log.cache.ReadAheadCache;
import io.millrace.partition.raft.log.cache.ReplicaLog;
import io.millrace.partition.raft.log.cache.ValidatedSliceCache;
import io.millrace.partition.raft.log.segment.OffsetReader;
import io.millrace.partition.raft.log.segment.SegmentSummary;
import io.millrace.partition.raft.membership.Configuration;
import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.LogPosition;
import io.millrace.partition.raft.snapshot.Snapshot;
import io.millrace.partition.raft.snapshot.StateMachine;
import io.millrace.partition.replica.api.LogSlice;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/** Exposes the production {@link CachedLog} to the simulator, which is in another package. */
public final class SimulatedReplicaLog implements ReplicaLog {
    private final CachedLog log;
    private final Executor blocking;

    /** @param blocking runs file reads one at a time, at moments that it chooses */
    public SimulatedReplicaLog(
            SegmentedLog log, OffsetReader offsets, int cacheBytesMax, long unflushedBytesMax, Executor blocking) {
        this.blocking = blocking;
        CacheBudget cache = new CacheBudget(new CacheBudget.Limits(cacheBytesMax, cacheBytesMax));
        this.log = new CachedLog(
                log,
                offsets,
                cache,
                unflushedBytesMax,
                blocking,
                new ReadAheadCache(2),
                new ValidatedSliceCache(2),
                () -> 0);
    }

    public void onAppended(List<Entry> entries) {
        log.onAppended(entries);
    }

    public void onTruncated(long index) {
        log.onTruncated(index);
    }

    public void onSnapshotInstalled(Snapshot snapshot) {
        log.onSnapshotInstalled(snapshot);
    }

    public LogPosition prefixTruncationPoint(long index) {
        return log.prefixTruncationPoint(index);
    }

    public CompletionStage<Snapshot> buildSnapshot(
            LogPosition position, Configuration bootstrapConfiguration, StateMachine stateMachine) {
        return log.buildSnapshot(position, bootstrapConfiguration, stateMachine, blocking);
    }

    public void onFlushed(long index) {
        log.onFlushed(index);
    }

    /** Returns the slice that a fetch would get. */
    public static LogSlice slice(List<Entry> entries, long offset, int maxBytes) {
        return LogSlice.from(entries, offset, maxBytes);
    }

    @Override
    public CompletionStage<Optional<OffsetAndTimestamp>> findTimestamp(
            long timestampMillis, long toIndex, Executor executor) {
        return log.findTimestamp(timestampMillis, toIndex, executor);
    }

    @Override
    public CompletionStage<List<Entry>> read(long fromIndex, long toIndex, int maxBytes) {
        return log.read(fromIndex, toIndex, maxBytes);
    }

    @Override
    public CompletionStage<List<Entry>> readFromOffset(long offset, long toIndex, int maxBytes) {
        return log.readFromOffset(offset, toIndex, maxBytes);
    }

    @Override
    public CompletionStage<Optional<Snapshot>> startSnapshot() {
        return log.startSnapshot();
    }

    @Override
    public CompletionStage<Long> nextOffsetAt(long index) {
        return log.nextOffsetAt(index);
    }

    @Override
    public RecentFsyncs recentFsyncs() {
        return new RecentFsyncs();
    }

    @Override
    public boolean isBehind() {
        return log.isBehind();
    }

    @Override
    public long firstIndex() {
        return log.firstIndex();
    }

    @Override
    public long startOffset() {
        return log.startOffset();
    }

    @Override
    public long sizeBytes() {
        return log.sizeBytes();
    }

    @Override
    public List<SegmentSummary> segments() {
        return log.segments();
    }
}
