package io.millrace.raft.log.redo;

import io.millrace.raft.log.storage.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The records that share one write and one fsync. Each appending thread reserves space under the queue's lock, and then
 * copies its record without a lock. The commit thread, which all partitions share, therefore copies nothing.
 */
final class RedoGroup {
    /** The caller that waits for one record. {@link RedoLog.Handle#append} describes the components. */
    record Waiter(BooleanSupplier onLogged, CompletableFuture<Void> durable) {}

    private @Nullable ByteBuffer buffer;
    private final List<Waiter> waiting = new ArrayList<>();
    private final Semaphore copied = new Semaphore(0);
    private volatile @Nullable Throwable failure;
    private int sizeBytes;

    RedoGroup() {
        try {
            buffer = BufferPool.SHARED.acquire();
        } catch (OutOfMemoryError e) {
            // Do not throw here. The group must fail only after the groups before it have been written, because a
            // checkpoint assumes that all records of a log are finished once its latest one is.
            failure = e;
        }
    }

    int sizeBytes() {
        return sizeBytes;
    }

    /** Returns one waiter for each record, in their order. */
    List<Waiter> waiting() {
        return waiting;
    }

    /** Returns the position of the next record, which the caller must pass to {@link #copy}. */
    int reserve(int bytes, Waiter waiter) {
        int position = RedoFile.HEADER_BYTES + sizeBytes;
        waiting.add(waiter);
        sizeBytes += bytes;
        return position;
    }

    void copy(RedoRecord record, int position) {
        try {
            if (buffer != null) {
                record.writeTo(buffer.duplicate().position(position));
            }
        } catch (RuntimeException | Error e) {
            // Fail the whole group. The buffer comes from a pool, so the reserved space still holds unrelated bytes,
            // which would otherwise be written with a valid checksum.
            failure = e;
        } finally {
            copied.release();
        }
    }

    /** Waits for all copies, and returns the buffer, positioned after them. The group must have left the queue. */
    ByteBuffer awaitRecords() throws IOException {
        copied.acquireUninterruptibly(waiting.size());
        if (failure != null || buffer == null) {
            throw new IOException("cannot encode a record: " + failure, failure);
        }
        return buffer.position(RedoFile.HEADER_BYTES + sizeBytes);
    }

    /** Returns the buffer to its pool. Call it once, after {@link #awaitRecords}. */
    void release() {
        if (buffer != null) {
            BufferPool.SHARED.release(buffer);
        }
    }
}
