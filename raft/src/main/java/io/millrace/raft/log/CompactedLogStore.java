package io.millrace.raft.log;

import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.log.table.LogBound;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The owner of the {@link CompactedLog} in a log's directory (docs/dev/partitions.md#log-compaction). Thread-safe:
 * one lock orders installations, deletions and changes to the start of the Raft log. All methods except
 * {@link #summary()} block.
 *
 * <p><b>Invariant.</b> If there is a compacted log, it ends at or after the first offset of the Raft log. A file that
 * would violate this is not installed. Before the Raft log's start moves past the end of the file, by prefix truncation
 * or reset, the file is deleted. So a caller that wants to keep the records must install a file that covers them first.
 *
 * <p>An empty marker file records that a compacted log exists, so that its loss is detected as corruption. The
 * replica table records it too, in case both files are lost.
 */
public final class CompactedLogStore {
    /** The name of the compacted log's file. */
    public static final String FILE = "compacted.records";

    private static final String MARKER = "compacted.required";
    private static final String PENDING_SUFFIX = ".compacted.tmp";

    /** Limits the dirty pages of a pending file, because a large fsync delays the fsyncs of all logs on the disk. */
    private static final long UNFLUSHED_BYTES_MAX = 16 << 20;

    /** Shared by all stores, because a pending file can outlive its store when a log is reopened. */
    private static final AtomicLong PENDING_NUMBERS = new AtomicLong();

    private final Storage storage;
    private final LogBound bound;
    private volatile Optional<CompactedLogSummary> summary = Optional.empty();
    private long raftStartOffset;
    /** Incremented whenever the file is replaced or deleted. */
    private long generation;

    /** Whether the file may exist although there is no summary, because an installation or a deletion failed. */
    private boolean mayExist;

    private boolean closed;

    private CompactedLogStore(Storage storage, long raftStartOffset, LogBound bound) {
        this.bound = bound;
        this.storage = storage;
        this.raftStartOffset = raftStartOffset;
    }

    /** Deletes pending files and checks the invariant. The directory must have been synced. */
    static CompactedLogStore recover(Storage storage, LogView raftLog, LogBound bound) throws IOException {
        long raftStartOffset = raftLog.logStartOffset();
        CompactedLogStore store = new CompactedLogStore(storage, raftStartOffset, bound);
        List<String> names = storage.list();
        for (String name : names) {
            if (name.endsWith(PENDING_SUFFIX)) {
                storage.delete(name);
            }
        }
        if (names.contains(FILE)
                || names.contains(MARKER)
                || (raftStartOffset > 0 && bound.requiresCompactedLog(raftLog.last()))) {
            try (CompactedLog log = store.openFile()) {
                if (log.summary().endOffset() < raftStartOffset) {
                    throw new LogCorruptedException(
                            storage,
                            FILE,
                            0,
                            "it ends at offset " + log.summary().endOffset() + ", but the first segment starts at "
                                    + raftStartOffset);
                }
                store.createMarker();
                store.summary = Optional.of(log.summary());
            }
        }
        bound.setHasCompactedLog(store.summary.isPresent());
        return store;
    }

    /** Returns the summary of the durable compacted log, or empty if there is none. Does not block. */
    public Optional<CompactedLogSummary> summary() {
        return summary;
    }

    /** Opens the compacted log, or returns null if there is none. The caller must close it. */
    public synchronized @Nullable CompactedLog open() throws IOException {
        checkOpen();
        return summary.isEmpty() ? null : openFile();
    }

    private CompactedLog openFile() throws IOException {
        try {
            return CompactedLog.open(storage, FILE);
        } catch (NoSuchFileException e) {
            throw new LogCorruptedException(storage, FILE, 0, "the file is missing");
        }
    }

    /** Creates a temporary file for a new compacted log. The caller must close it. */
    public synchronized PendingFile createPending() throws IOException {
        checkOpen();
        // The prefix makes the sort order independent of the number, which keeps simulations deterministic.
        String name = "pending-" + SegmentHeader.digits(PENDING_NUMBERS.incrementAndGet()) + PENDING_SUFFIX;
        return new PendingFile(name, storage.create(name), generation);
    }

    /**
     * Atomically and durably replaces the compacted log with a complete file.
     *
     * @return false if nothing was changed, because the file ends before the current one or before the Raft log starts
     */
    public synchronized boolean install(PendingFile pending) throws IOException {
        checkOpen();
        CompactedLogSummary next = pending.summary;
        if (next == null) {
            throw new IllegalStateException(pending.name + " is incomplete");
        }
        if (next.endOffset() < summary.map(CompactedLogSummary::endOffset).orElse(raftStartOffset)) {
            return false;
        }
        generation++;
        mayExist = true;
        storage.rename(pending.name, FILE);
        storage.syncDirectory();
        createMarker();
        bound.setHasCompactedLog(true);
        summary = Optional.of(next);
        return true;
    }

    /** Like {@link #install}, but also returns false if the compacted log has changed since {@link #createPending}. */
    public synchronized boolean installIfUnchanged(PendingFile pending) throws IOException {
        return pending.createdInGeneration == generation && install(pending);
    }

    private void createMarker() throws IOException {
        if (!storage.list().contains(MARKER)) {
            storage.create(MARKER).close();
        }
        storage.syncDirectory();
    }

    /** Durably deletes the compacted log if it ends at or before this offset, which must be a log start offset. */
    public synchronized void deleteIfBelow(long logStartOffset) throws IOException {
        checkOpen();
        if (summary.isPresent() && summary.get().endOffset() <= logStartOffset) {
            delete();
        }
    }

    /** Must be called before the first offset of the Raft log changes on disk. */
    synchronized void beforeRaftLogStartsAt(long offset) throws IOException {
        raftStartOffset = offset;
        if (summary.map(current -> current.endOffset() < offset).orElse(mayExist)) {
            delete();
        }
    }

    private void delete() throws IOException {
        bound.beforeCompactedLogIsDeleted();
        generation++;
        summary = Optional.empty();
        mayExist = true;
        deleteFiles(storage);
        mayExist = false;
    }

    /** Durably deletes the marker and then the compacted log, if they exist. */
    static void deleteFiles(Storage storage) throws IOException {
        for (String name : List.of(MARKER, FILE)) {
            storage.delete(name);
            storage.syncDirectory();
        }
    }

    /** Waits for a change in progress and rejects later ones. */
    synchronized void close() {
        closed = true;
    }

    private void checkOpen() throws LogClosedException {
        if (closed) {
            throw new LogClosedException("The log in " + storage + " is closed");
        }
    }

    /**
     * A temporary file that is filled by a {@link CompactedLogWriter}, or with the raw bytes of another replica's file.
     * Closing it deletes it unless it was installed. Not thread-safe.
     */
    public final class PendingFile implements Closeable {
        private final String name;
        private final StorageFile file;
        private final long createdInGeneration;
        private long sizeBytes;
        private long flushedBytes;
        private @Nullable CompactedLogSummary summary;

        private PendingFile(String name, StorageFile file, long createdInGeneration) {
            this.name = name;
            this.file = file;
            this.createdInGeneration = createdInGeneration;
        }

        /** Appends the remaining bytes. After a failure, the file must be closed. */
        public void append(ByteBuffer bytes) throws IOException {
            int length = bytes.remaining();
            file.write(bytes, sizeBytes);
            sizeBytes += length;
            if (sizeBytes - flushedBytes >= UNFLUSHED_BYTES_MAX) {
                file.flush();
                flushedBytes = sizeBytes;
            }
        }

        public long sizeBytes() {
            return sizeBytes;
        }

        /**
         * Reads and verifies the whole file, and flushes it. It can then be installed.
         *
         * @throws LogCorruptedException if the appended bytes are not a valid compacted log
         */
        public CompactedLogSummary verify() throws IOException {
            try (CompactedLog log = CompactedLog.open(storage, name)) {
                for (long position = 0; position < log.summary().sizeBytes(); ) {
                    position = log.verify(position, Integer.MAX_VALUE);
                }
                complete(log.summary());
                return log.summary();
            }
        }

        void complete(CompactedLogSummary contents) throws IOException {
            file.flush();
            summary = contents;
        }

        @Override
        public void close() throws IOException {
            try (file) {
                storage.delete(name);
            }
        }
    }
}
