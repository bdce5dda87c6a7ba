package io.millrace.raft.log.segment;

import io.millrace.raft.log.storage.StorageFile;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The fsyncs of an active segment, which its writer and the redo log's checkpoint both need. The kernel reports a lost
 * write to only one fsync, so the first failure is kept for all later ones. Thread-safe.
 */
public final class SegmentFile {
    private final StorageFile file;

    /** The number of appends that the redo log has made durable instead of an fsync. */
    private final AtomicLong deferred = new AtomicLong();

    /** How many of those an fsync has covered since. Guarded by this. */
    private long flushed;

    private volatile @Nullable IOException failure;

    SegmentFile(StorageFile file) {
        this.file = file;
    }

    /** Records that the bytes written so far need {@link #flushDeferred}. Throws if an fsync has failed. */
    public void deferFlush() throws IOException {
        checkNotFailed();
        deferred.incrementAndGet();
    }

    /** Returns only if all deferred appends are durable in this file. The file may be closed. */
    public synchronized void flushDeferred() throws IOException {
        if (flushed < deferred.get()) {
            flush();
        }
    }

    synchronized void flush() throws IOException {
        checkNotFailed();
        long covered = deferred.get();
        try {
            file.flush();
        } catch (IOException e) {
            failure = e;
            throw e;
        }
        flushed = covered;
    }

    public void checkNotFailed() throws IOException {
        if (failure != null) {
            throw new IOException("an earlier fsync has failed: " + failure.getMessage(), failure);
        }
    }

    synchronized void close() throws IOException {
        try {
            flushDeferred();
        } catch (IOException e) {
            // The next checkpoint restores the appends from the redo log.
        } finally {
            file.close();
        }
    }
}
