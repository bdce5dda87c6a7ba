package io.millrace.raft.log;

import io.millrace.raft.log.segment.EntryFrame;
import io.millrace.raft.log.segment.FrameReader;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.segment.SegmentScan;
import io.millrace.raft.log.segment.SegmentWriter;
import io.millrace.raft.log.segment.SparseIndex;
import io.millrace.raft.log.storage.BufferPool;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Recovery of a log from its directory after a crash or a clean shutdown. Data that was never flushed may be truncated,
 * and any other inconsistency is reported as corruption. Recovery can itself be interrupted at any step and restarted.
 */
final class LogRecovery {
    private final Storage storage;
    private final LogSettings settings;
    private final OffsetReader offsets;
    private final LongSupplier salts;
    private final LogIdentity identity;

    private long activeIndexedEnd;

    LogRecovery(Storage storage, LogSettings settings, OffsetReader offsets, LongSupplier salts, LogIdentity identity) {
        this.storage = storage;
        this.settings = settings;
        this.offsets = offsets;
        this.salts = salts;
        this.identity = identity;
    }

    /**
     * A recovered log, in which all entries are durable.
     *
     * @param indexedEnd the position up to which an index file covers the active segment, or 0 if it has none
     */
    record Recovered(List<Segment> segments, SegmentWriter writer, long indexedEnd) {}

    Recovered recover() throws IOException {
        // A killed process can leave file creations and deletions that are visible but not durable. A later crash would
        // undo them.
        storage.syncDirectory();
        List<String> files = storage.list();
        Optional<ResetIntent> interrupted = ResetIntent.readPending(storage, files);
        if (interrupted.isPresent()) {
            return completeReset(interrupted.get());
        }
        Optional<TruncationIntent> truncation = TruncationIntent.readPending(storage, files);
        if (truncation.isPresent()) {
            truncation.get().removeFiles(storage);
            files = storage.list();
        }
        List<SegmentHeader> headers = deleteSegmentsBeforeSnapshot(readHeaders(segmentFiles(files)), files);
        deleteOrphanedIndexes(headers, files);
        if (headers.isEmpty()) {
            SegmentWriter first = createSegment(LogPosition.ZERO, 0);
            return new Recovered(List.of(first.segment()), first, 0);
        }
        List<Segment> segments = new ArrayList<>();
        for (int i = 0; i + 1 < headers.size(); i++) {
            segments.add(recoverSealed(headers.get(i), headers.get(i + 1)));
        }
        SegmentWriter newest = recoverActive(
                headers.get(headers.size() - 1),
                truncation.map(TruncationIntent::index).orElse(Long.MAX_VALUE));
        segments.add(newest.segment());
        if (truncation.isPresent()) {
            TruncationIntent.complete(storage);
        }
        return new Recovered(List.copyOf(segments), newest, activeIndexedEnd);
    }

    /** Completes a reset whose intent is durable: deletes all segments and starts the log at the new position. */
    Recovered completeReset(ResetIntent reset) throws IOException {
        if (reset.start().index() > 0 && !hasSnapshotAt(new SegmentHeader(reset.start(), reset.nextOffset(), 0))) {
            throw missingSnapshot(reset.start());
        }
        if (reset.isDeletion()) {
            CompactedLogStore.deleteFiles(storage);
        }
        ResetIntent.removeFiles(storage);
        SegmentWriter first = createSegment(reset.start(), reset.nextOffset());
        ResetIntent.complete(storage);
        SnapshotFile.deleteAllExcept(storage, SnapshotFile.nameOf(reset.start()));
        return new Recovered(List.of(first.segment()), first, 0);
    }

    /**
     * Creates a segment and makes it durable before it receives frames. A segment without a valid header therefore
     * never had frames.
     */
    SegmentWriter createSegment(LogPosition previous, long baseOffset) throws IOException {
        SegmentHeader header = new SegmentHeader(previous, baseOffset, salts.getAsLong());
        StorageFile file = storage.create(header.fileName());
        try {
            file.write(
                    header.encode().put(LogIdentity.POSITION, identity.encode().array()), 0);
            file.flush();
            storage.syncDirectory();
            return new SegmentWriter(file, new Segment(header), SegmentHeader.BYTES);
        } catch (IOException | RuntimeException e) {
            closeAfter(e, file);
            throw e;
        }
    }

    /**
     * Deletes the segments that a snapshot covers and returns the rest. The log starts at the latest snapshot that
     * matches a segment boundary, and earlier segments are left over from an interrupted prefix truncation. Any other
     * snapshot is older or belongs to a reset that never started, and is deleted.
     */
    private List<SegmentHeader> deleteSegmentsBeforeSnapshot(List<SegmentHeader> headers, List<String> files)
            throws IOException {
        boolean hasSnapshots = files.stream().anyMatch(SnapshotFile::isFileName);
        int start = hasSnapshots ? headers.size() - 1 : 0;
        while (start > 0 && !hasSnapshotAt(headers.get(start))) {
            start--;
        }
        if (start > 0) {
            // A readable snapshot may not be durable, because its writer may have crashed or failed before the fsync.
            SnapshotFile.rewrite(storage, SnapshotFile.nameOf(headers.get(start).previous()));
        }
        for (SegmentHeader obsolete : headers.subList(0, Math.max(0, start))) {
            storage.delete(obsolete.fileName());
            storage.delete(SegmentIndex.fileName(obsolete.firstIndex()));
            storage.syncDirectory();
        }
        List<SegmentHeader> kept = headers.subList(Math.max(0, start), headers.size());
        LogPosition at = kept.isEmpty() ? LogPosition.ZERO : kept.get(0).previous();
        if (at.index() > 0 && !hasSnapshotAt(kept.get(0))) {
            throw missingSnapshot(at);
        }
        if (hasSnapshots) {
            SnapshotFile.deleteAllExcept(storage, SnapshotFile.nameOf(at));
        }
        return kept;
    }

    private LogCorruptedException missingSnapshot(LogPosition start) {
        return corrupted(
                SnapshotFile.nameOf(start),
                0,
                start.index(),
                "the snapshot at the start of the log is missing or corrupt");
    }

    private boolean hasSnapshotAt(SegmentHeader header) throws IOException {
        String name = SnapshotFile.nameOf(header.previous());
        if (!SnapshotFile.names(storage).contains(name)) {
            return false;
        }
        try {
            Snapshot found = SnapshotCodec.decode(SnapshotFile.read(storage, name));
            return found.position().equals(header.previous()) && found.nextOffset() == header.baseOffset();
        } catch (LogCorruptedException torn) {
            return false; // an incomplete snapshot was never used
        }
    }

    private static List<String> segmentFiles(List<String> files) {
        return files.stream().filter(SegmentHeader::isFileName).sorted().toList();
    }

    private List<SegmentHeader> readHeaders(List<String> names) throws IOException {
        List<SegmentHeader> headers = new ArrayList<>(names.size());
        for (int i = 0; i < names.size(); i++) {
            String name = names.get(i);
            boolean newest = i == names.size() - 1;
            SegmentHeader header = readHeader(name);
            long firstIndex = firstIndexIn(name);
            if (header != null && header.firstIndex() != firstIndex) {
                throw corrupted(
                        name,
                        0,
                        firstIndex,
                        "the segment header has first index " + header.firstIndex()
                                + ", which does not match the file name");
            }
            if (header != null) {
                headers.add(header);
            } else if (newest && (i > 0 || firstIndex == 1) && isZeroAfterHeader(name)) {
                storage.delete(name); // crashed while creating the segment, so it never had a frame
                storage.syncDirectory();
            } else {
                throw corrupted(name, 0, firstIndex, "the segment header is invalid");
            }
        }
        return headers;
    }

    private @Nullable SegmentHeader readHeader(String name) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(SegmentHeader.BYTES);
        try (StorageFile file = storage.open(name)) {
            return SegmentHeader.decode(bytes.array(), file.read(bytes, 0));
        } catch (UnsupportedOperationException e) {
            throw new IOException(name + " in " + storage + " is " + e.getMessage(), e);
        }
    }

    private long firstIndexIn(String name) throws LogCorruptedException {
        try {
            return Long.parseLong(name.substring(0, name.indexOf('.')));
        } catch (NumberFormatException tooLarge) {
            throw corrupted(name, 0, Long.MAX_VALUE, "the index in the file name is out of range");
        }
    }

    private boolean isZeroAfterHeader(String name) throws IOException {
        try (StorageFile file = storage.open(name)) {
            byte[] chunk = new byte[64 * 1024];
            for (long at = SegmentHeader.BYTES; ; at += chunk.length) {
                int read = file.read(ByteBuffer.wrap(chunk), at);
                for (int i = 0; i < read; i++) {
                    if (chunk[i] != 0) {
                        return false;
                    }
                }
                if (read < chunk.length) {
                    return true;
                }
            }
        }
    }

    private void deleteOrphanedIndexes(List<SegmentHeader> headers, List<String> files) throws IOException {
        Set<String> expected = new HashSet<>();
        headers.forEach(header -> expected.add(SegmentIndex.fileName(header.firstIndex())));
        for (String name : files) {
            if (SegmentIndex.isFileName(name) && !expected.contains(name)) {
                storage.delete(name);
            }
        }
    }

    /** Recovers a sealed segment. It was flushed before its successor was created, so it must be complete. */
    private Segment recoverSealed(SegmentHeader header, SegmentHeader next) throws IOException {
        Segment segment = new Segment(header);
        try (StorageFile file = storage.open(header.fileName())) {
            long size = file.size();
            SegmentIndex index = SegmentIndex.read(storage, header);
            if (index != null
                    && index.end() == size
                    && index.last().equals(next.previous())
                    && index.nextOffset() == next.baseOffset()) {
                segment.restore(index);
            } else {
                SparseIndex sparse = segment.activeSparseIndex();
                SegmentScan scan = SegmentScan.run(file, segment, sparse, next.firstIndex(), size, settings, offsets);
                if (!segment.last().equals(next.previous())
                        || segment.nextOffset() != next.baseOffset()
                        || segment.end() != size) {
                    throw corrupted(
                            header.fileName(),
                            segment.end(),
                            segment.last().index() + 1,
                            "the segment ends at " + segment.last() + ", but the next segment starts after "
                                    + next.previous() + (scan.problem().isEmpty() ? "" : "; found " + scan.problem()));
                }
                segment.toIndex(sparse).write(storage, header.firstIndex());
            }
        }
        segment.seal();
        return segment;
    }

    private SegmentWriter recoverActive(SegmentHeader header, long truncatedFrom) throws IOException {
        StorageFile file = storage.open(header.fileName());
        try {
            return recoverActive(header, truncatedFrom, file);
        } catch (IOException | RuntimeException e) {
            closeAfter(e, file);
            throw e;
        }
    }

    private SegmentWriter recoverActive(SegmentHeader header, long truncatedFrom, StorageFile file) throws IOException {
        long size = file.size();
        Segment segment = new Segment(header);
        SegmentIndex index = SegmentIndex.read(storage, header);
        if (index != null) {
            if (index.end() > size) {
                throw corrupted(
                        header.fileName(),
                        size,
                        index.last().index(),
                        "the file ends here, but its index covers " + index.end() + " bytes");
            }
            segment.restore(index);
            activeIndexedEnd = index.end();
        }
        SparseIndex sparse = segment.activeSparseIndex();
        long indexed = segment.last().index();
        SegmentScan scan = SegmentScan.run(file, segment, sparse, truncatedFrom, size, settings, offsets);
        long expected = segment.last().index() + 1;
        if (scan.provenDurable() >= expected) {
            throw corrupted(
                    header.fileName(), segment.end(), expected, "the log ends before its recorded durable index");
        }
        boolean needsTruncation = expected == truncatedFrom || !isTailZero(scan, header, segment, expected);
        SegmentWriter writer = new SegmentWriter(file, segment, size);
        boolean changed = false;
        if (needsTruncation) {
            // Truncate the file itself. Otherwise a stale but valid frame could later appear to follow a newly written
            // one.
            writer.discardTail();
            changed = true;
        }
        long provenDurable = Math.max(scan.provenDurable(), indexed);
        if (provenDurable < segment.last().index()) {
            rewrite(file, positionAfter(segment, sparse, file, provenDurable), segment.end());
            changed = true;
        }
        if (index == null && !scan.foundValidFrame()) {
            rewrite(file, 0, SegmentHeader.BYTES);
            changed = true;
        }
        changed |= stampIfUnidentified(file);
        // An entry that was durable only in the redo log can be unflushed here, if the redo log was lost after a kill.
        if (changed || segment.last().index() > indexed) {
            file.flush();
        }
        if (changed || !scan.endedOnFlushMarker()) {
            writer.writeFlushMarker();
        }
        return writer;
    }

    /** A torn stamp fails its own checksum, and is written again at the next recovery. */
    private boolean stampIfUnidentified(StorageFile file) throws IOException {
        byte[] header = new byte[SegmentHeader.BYTES];
        file.read(ByteBuffer.wrap(header), 0);
        boolean stamps =
                !identity.equals(LogIdentity.NONE) && LogIdentity.decode(header).equals(LogIdentity.NONE);
        if (stamps) {
            file.write(identity.encode(), LogIdentity.POSITION);
        }
        return stamps;
    }

    /**
     * Returns whether only zeros follow the last valid frame. Other data is a torn write, unless it proves that the
     * missing entry was durable.
     */
    private boolean isTailZero(SegmentScan scan, SegmentHeader header, Segment segment, long expected)
            throws IOException {
        SegmentScan.Tail tail = scan.examineTail();
        if (tail.proofPosition().isPresent()) {
            throw corrupted(
                    header.fileName(),
                    segment.end(),
                    expected,
                    "found " + scan.problem() + ", but the frame at byte "
                            + tail.proofPosition().getAsLong() + " shows that this entry was durable");
        }
        return tail.isZero();
    }

    private static long positionAfter(Segment segment, SparseIndex sparse, StorageFile file, long index)
            throws IOException {
        int slot = sparse.floorOfIndex(index + 1);
        long position = slot < 0 ? SegmentHeader.BYTES : sparse.slot(slot).position();
        long first = slot < 0 ? segment.firstIndex() : sparse.slot(slot).index();
        FrameReader frames =
                new FrameReader(file, segment.header(), position, first, segment.end(), EntryFrame.HEADER_BYTES);
        while (frames.index() <= index && frames.readHeader()) {
            frames.advance();
        }
        return frames.position();
    }

    /**
     * Rewrites a range with its current contents. After a failed fsync, the kernel marks the affected pages clean, so
     * the page cache may hold data that is not on disk and that no later fsync writes. Data that is not proven durable
     * must therefore be made dirty before it is flushed.
     */
    private static void rewrite(StorageFile file, long from, long until) throws IOException {
        ByteBuffer chunk = BufferPool.SHARED.acquire();
        try {
            for (long at = from; at < until; ) {
                chunk.clear().limit((int) Math.min(chunk.capacity(), until - at));
                int read = file.read(chunk, at);
                if (read == 0) {
                    throw new IOException("the file was truncated during recovery");
                }
                file.write(chunk.flip(), at);
                at += read;
            }
        } finally {
            BufferPool.SHARED.release(chunk);
        }
    }

    private LogCorruptedException corrupted(String file, long position, long index, String detail) {
        return new LogCorruptedException(storage, file, position, index, detail);
    }

    private static void closeAfter(Exception failure, StorageFile file) {
        try {
            file.close();
        } catch (IOException e) {
            failure.addSuppressed(e);
        }
    }
}
