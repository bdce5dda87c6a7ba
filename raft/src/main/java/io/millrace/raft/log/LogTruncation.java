package io.millrace.raft.log;

import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.segment.SegmentScan;
import io.millrace.raft.log.segment.SegmentWriter;
import io.millrace.raft.log.segment.SparseIndex;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The operations that remove entries from a {@link SegmentedLog}: a suffix that conflicts with the leader's log, a
 * prefix that a snapshot covers, or all entries. The caller holds the lock of the log.
 *
 * <p>Each operation hides the entries from readers before it deletes them. An operation that changes several files
 * first writes an intent file or a snapshot, from which {@link LogRecovery} finishes it after a crash.
 */
final class LogTruncation {
    private final Storage storage;
    private final OffsetReader offsets;
    private final RedoLog.@Nullable Handle redo;
    private final LogBound bound;
    private final SegmentAppender appender;
    private final LogReader reader;
    private final StartSnapshotStore snapshots;
    private final CompactedLogStore compacted;

    LogTruncation(
            Storage storage,
            OffsetReader offsets,
            RedoLog.@Nullable Handle redo,
            LogBound bound,
            SegmentAppender appender,
            LogReader reader,
            StartSnapshotStore snapshots,
            CompactedLogStore compacted) {
        this.storage = storage;
        this.offsets = offsets;
        this.redo = redo;
        this.bound = bound;
        this.appender = appender;
        this.reader = reader;
        this.snapshots = snapshots;
        this.compacted = compacted;
    }

    /** See {@link SegmentedLog#truncateFrom}. */
    void truncateFrom(long index) throws IOException {
        LogView before = appender.view();
        if (index > before.last().index()) {
            return;
        }
        cancelRedoRecords();
        int number = before.segmentOf(index);
        SegmentWriter writer = openBefore(before.segments().get(number), index);
        appender.rewindTo(before.segments().subList(0, number), writer);

        // Without an intent file, a crash during the removal of durable entries could look like corruption.
        // Other entries need none, because a crash could have removed them too.
        boolean wasDurable = index <= appender.durableIndex();
        if (wasDurable) {
            TruncationIntent truncation = new TruncationIntent(index);
            truncation.persist(storage);
            truncation.removeFiles(storage);
            appender.onIndexDeleted();
        }
        Invariant.check(redo == null || !redo.hasRecords(), "a replay of the redo log could undo a truncation");
        writer.discardTail();
        writer.fsync();
        if (wasDurable) {
            TruncationIntent.complete(storage);
        }
        appender.onTruncationFlushed(writer.segment().last());
        reader.closeFiles();
    }

    /**
     * Returns a writer for the part of a segment before an entry, and lowers the log's bound in the replica table to
     * the end of that part. The segment's file is not changed yet.
     */
    private SegmentWriter openBefore(Segment old, long index) throws IOException {
        StorageFile file = storage.open(old.fileName());
        try {
            SparseIndex sparse = reader.sparseOf(old, file);
            Segment shortened = old.prefixBefore(sparse.floorOfIndex(index), sparse);
            SegmentScan scan = SegmentScan.run(
                    file, shortened, shortened.activeSparseIndex(), index, old.end(), appender.settings(), offsets);
            if (shortened.last().index() != index - 1) {
                throw new LogCorruptedException(
                        storage,
                        old.fileName(),
                        shortened.end(),
                        shortened.last().index() + 1,
                        scan.problem());
            }
            bound.beforeTruncationTo(shortened.last());
            return new SegmentWriter(file, shortened, file.size());
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    /** See {@link SegmentedLog#truncatePrefix}. */
    void truncatePrefix(Snapshot snapshot) throws IOException {
        LogView before = appender.view();
        int dropped = 1;
        while (dropped < before.segments().size()
                && !before.segments().get(dropped).header().previous().equals(snapshot.position())) {
            dropped++;
        }
        if (dropped == before.segments().size()) {
            return;
        }
        long baseOffset = before.segments().get(dropped).header().baseOffset();
        Invariant.check(
                snapshot.nextOffset() == baseOffset,
                "the snapshot ends at offset %s, but the remaining log starts at %s",
                snapshot.nextOffset(),
                baseOffset);
        compacted.beforeRaftLogStartsAt(snapshot.nextOffset());
        snapshots.write(snapshot);
        appender.publish(
                List.copyOf(before.segments().subList(dropped, before.segments().size())));
        // Delete the oldest segment first, so that a crash never leaves a gap.
        for (int i = 0; i < dropped; i++) {
            deleteSegment(before.segments().get(i));
        }
        SnapshotFile.deleteAllExcept(storage, SnapshotFile.nameOf(snapshot.position()));
        reader.closeFiles();
    }

    private void deleteSegment(Segment segment) throws IOException {
        storage.delete(segment.fileName());
        storage.delete(SegmentIndex.fileName(segment.firstIndex()));
        storage.syncDirectory();
    }

    /** See {@link SegmentedLog#reset}. */
    void reset(Snapshot snapshot) throws IOException {
        LogPosition start = snapshot.position();
        cancelRedoRecords();
        bound.beforeTruncationTo(start);
        compacted.beforeRaftLogStartsAt(snapshot.nextOffset());
        appender.beginReset(start, snapshot.nextOffset());
        snapshots.write(snapshot);
        ResetIntent reset = new ResetIntent(start, snapshot.nextOffset());
        reset.persist(storage);
        appender.completeReset(reset);
        reader.closeFiles();
    }

    /**
     * Writes a barrier to the redo log, so that a replay after a crash does not restore the removed entries.
     *
     * <p>This must happen before the segment writer is replaced. If a checkpoint of the redo log failed to fsync the
     * segment, only the old writer knows of that failure, and its successor would treat the lost data as flushed.
     */
    private void cancelRedoRecords() throws IOException {
        if (redo != null) {
            redo.barrier();
            appender.writer().checkNotFailed();
        }
    }
}
