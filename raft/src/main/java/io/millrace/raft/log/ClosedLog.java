package io.millrace.raft.log;

import io.millrace.raft.log.segment.EntryFrame;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.Segment;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.segment.SegmentScan;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.LogPosition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * The checks that the files in a directory are the expected log (docs/dev/storage.md#wrong-disks). They block, and
 * change no file. The log must not be open.
 */
public final class ClosedLog {
    private record Head(SegmentHeader header, LogIdentity identity) {}

    private final Storage storage;
    private final List<String> files;

    /** The names of the segments, the oldest first. */
    private final List<String> segments;

    /** Lists the directory. */
    public ClosedLog(Storage storage) throws IOException {
        this.storage = storage;
        this.files = storage.list();
        this.segments =
                files.stream().filter(SegmentHeader::isFileName).sorted().toList();
    }

    /**
     * Checks that no segment belongs to another replica. If no segment names an identity and the log was passive,
     * it must end exactly where its summary does.
     *
     * @throws LogCorruptedException for a {@linkplain LogCorruptedException#isForeign foreign} log
     */
    public void checkIdentity(LogIdentity expected, LogBound bound) throws IOException {
        if (expected.equals(LogIdentity.NONE) || segments.isEmpty()) {
            return;
        }
        boolean hasIdentity = false;
        for (String name : segments) {
            LogIdentity found = headOf(name).map(Head::identity).orElse(LogIdentity.NONE);
            if (found.equals(expected)) {
                hasIdentity = true;
            } else if (!found.equals(LogIdentity.NONE)) {
                throw LogCorruptedException.foreign(storage, name, "was written for " + found.describeFor(expected));
            }
        }
        Optional<LogPosition> summarized = bound.summarizedEnd();
        if (!hasIdentity && summarized.isPresent()) {
            checkEnd(summarized.get());
        }
    }

    private void checkEnd(LogPosition expected) throws IOException {
        Optional<Head> newest = headOf(newestSegment());
        if (newest.isEmpty()) {
            return; // Recovery reports this as damage.
        }
        LogPosition last = lastEntryOf(newest.get().header());
        if (!last.equals(expected)) {
            throw LogCorruptedException.foreign(
                    storage,
                    newestSegment(),
                    "ends at entry " + last.index() + " of term " + last.term()
                            + ", but this replica had closed its log" + " at entry " + expected.index() + " of term "
                            + expected.term());
        }
    }

    private LogPosition lastEntryOf(SegmentHeader header) throws IOException {
        Segment segment = new Segment(header);
        SegmentIndex index = SegmentIndex.read(storage, header);
        if (index != null) {
            segment.restore(index);
        }
        try (StorageFile file = storage.open(header.fileName())) {
            SegmentScan.run(
                    file,
                    segment,
                    segment.activeSparseIndex(),
                    Long.MAX_VALUE,
                    Math.max(segment.end(), file.size()),
                    LogSettings.DEFAULT,
                    OffsetReader.withoutOffsets());
        }
        return segment.last();
    }

    /**
     * Returns whether the files look like a log that was closed cleanly with this {@link SegmentedLog#sizeBytes}. It
     * reads only the sizes of the files and one header.
     */
    public boolean matches(LogIdentity expected, long sizeBytes) throws IOException {
        if (segments.isEmpty()
                || headOf(newestSegment())
                        .filter(head -> head.identity().equals(expected)
                                || head.identity().equals(LogIdentity.NONE))
                        .isEmpty()) {
            return false;
        }
        long foundBytes = files.contains(CompactedLogStore.FILE) ? sizeOf(CompactedLogStore.FILE) : 0;
        for (String name : segments) {
            foundBytes += sizeOf(name);
        }
        // A flush marker follows the last entry, unless the newest segment is empty.
        return foundBytes == sizeBytes + EntryFrame.HEADER_BYTES || foundBytes == sizeBytes;
    }

    private String newestSegment() {
        return segments.get(segments.size() - 1);
    }

    private long sizeOf(String name) throws IOException {
        try (StorageFile file = storage.open(name)) {
            return file.size();
        }
    }

    /** Returns empty if the header is invalid, or has an unknown version. */
    private Optional<Head> headOf(String segment) throws IOException {
        byte[] bytes = new byte[SegmentHeader.BYTES];
        try (StorageFile file = storage.open(segment)) {
            return Optional.ofNullable(SegmentHeader.decode(bytes, file.read(ByteBuffer.wrap(bytes), 0)))
                    .map(header -> new Head(header, LogIdentity.decode(bytes)));
        } catch (UnsupportedOperationException newerRelease) {
            return Optional.empty(); // Recovery reports it.
        }
    }
}
