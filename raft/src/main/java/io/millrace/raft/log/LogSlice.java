package io.millrace.raft.log;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive record batches from a log, as returned by a fetch. To avoid copying, the slice has one chunk per log
 * entry, unless the entries are small. Alternatively it refers to the log's files, for a zero-copy send.
 */
public final class LogSlice {
    public static final LogSlice EMPTY = new LogSlice(List.of());

    /** Handling a separate chunk costs about as much as copying this many bytes. */
    private static final int CHUNK_BYTES_MIN = 16 << 10;

    /** A chunk is copied if it is smaller than its entry's array divided by this number. */
    private static final int COPY_RATIO = 8;

    private static final OffsetReader OFFSETS = OffsetReader.recordBatches();

    private final List<Payload> chunks;
    private final @Nullable FileSlice files;
    private final int sizeBytes;

    private LogSlice(List<Payload> chunks) {
        this.chunks = chunks;
        this.files = null;
        this.sizeBytes = chunks.stream().mapToInt(Payload::sizeBytes).sum();
    }

    private LogSlice(FileSlice files) {
        this.chunks = List.of();
        this.files = files;
        this.sizeBytes = files.sizeBytes();
    }

    public static LogSlice ofFiles(FileSlice files) {
        return new LogSlice(files);
    }

    /** Returns a slice with a single chunk. */
    public static LogSlice of(Payload batches) {
        return batches.sizeBytes() == 0 ? EMPTY : new LogSlice(List.of(batches));
    }

    /**
     * Returns the batches starting with the one that contains {@code offset}.
     *
     * @param maxBytes the size limit; at least one batch is returned even if it is larger
     */
    public static LogSlice from(List<Entry> entries, long offset, int maxBytes) {
        return from(entries, offset, Long.MAX_VALUE, maxBytes);
    }

    /** Also ends before a batch that starts at or above {@code endOffset}, unless that is the first one. */
    public static LogSlice from(List<Entry> entries, long offset, long endOffset, int maxBytes) {
        List<Payload> chunks = new ArrayList<>(entries.size());
        int total = 0;
        for (Entry entry : entries) {
            if (entry.type() != EntryType.DATA) {
                continue;
            }
            Payload payload = entry.payload();
            int from = -1;
            int to = 0;
            boolean full = false;
            for (RecordBatch batch : batchesIn(payload)) {
                if (batch.lastOffset() < offset) {
                    continue;
                }
                int size = batch.sizeInBytes();
                if (total > 0 && (total + size > maxBytes || batch.baseOffset() >= endOffset)) {
                    full = true;
                    break;
                }
                from = from < 0 ? batch.position() : from;
                to = batch.position() + size;
                total += size;
            }
            if (from >= 0) {
                chunks.add(payload.slice(from, to - from));
            }
            if (full) {
                break;
            }
        }
        if (chunks.size() > 1 && total / chunks.size() < CHUNK_BYTES_MIN) {
            return of(concatenate(chunks, total));
        }
        chunks.replaceAll(LogSlice::copyIfSmall);
        return new LogSlice(chunks);
    }

    /** Copies a small chunk, which would otherwise keep its whole entry in memory until the client has read it. */
    private static Payload copyIfSmall(Payload chunk) {
        return chunk.sizeBytes() < chunk.array().length / COPY_RATIO ? Payload.wrap(chunk.toByteArray()) : chunk;
    }

    /**
     * Returns a copy if this slice would keep much more than its own size in memory. That happens if it has one of
     * several batches of an entry, and no cache holds that entry anyway.
     */
    public LogSlice detached() {
        long retainedBytes = chunks.stream()
                .map(Payload::array)
                .distinct()
                .mapToLong(array -> array.length)
                .sum();
        return retainedBytes > sizeBytes * 3L / 2 ? of(concatenate(chunks, sizeBytes)) : this;
    }

    private static Payload concatenate(List<Payload> chunks, int total) {
        byte[] joined = new byte[total];
        int at = 0;
        for (Payload chunk : chunks) {
            System.arraycopy(chunk.array(), chunk.arrayOffset(), joined, at, chunk.sizeBytes());
            at += chunk.sizeBytes();
        }
        return Payload.wrap(joined);
    }

    private static Iterable<RecordBatch> batchesIn(Payload payload) {
        return RecordBatches.iterate(Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes()));
    }

    /** Returns non-empty chunks of whole batches. The list is empty if the batches are in {@link #files()}. */
    public List<Payload> chunks() {
        return chunks;
    }

    /** Returns the file regions, or null unless the fetch allowed a zero-copy response. */
    public @Nullable FileSlice files() {
        return files;
    }

    public int sizeBytes() {
        return sizeBytes;
    }

    public boolean isEmpty() {
        return sizeBytes == 0;
    }

    public List<RecordBatch> batches() {
        List<RecordBatch> batches = new ArrayList<>();
        chunks.forEach(chunk -> batchesIn(chunk).forEach(batches::add));
        return batches;
    }

    /** Returns the base offset of the first batch. The slice must not be empty. */
    public long baseOffset() {
        return files != null ? files.baseOffset() : OFFSETS.baseOffset(chunks.get(0));
    }

    /** Returns the offset after the last batch. The slice must not be empty. */
    public long nextOffset() {
        if (files != null) {
            return files.nextOffset();
        }
        long next = 0;
        for (RecordBatch batch : batchesIn(chunks.get(chunks.size() - 1))) {
            next = batch.nextOffset();
        }
        return next;
    }

    /** Returns the number of records from this offset on. It may be too high if the first batch is compacted. */
    public long recordCount(long fromOffset) {
        if (files != null) {
            return files.nextOffset() - Math.max(files.baseOffset(), fromOffset);
        }
        long count = 0;
        for (Payload chunk : chunks) {
            for (RecordBatch batch : batchesIn(chunk)) {
                count += Math.min(batch.recordCount(), batch.nextOffset() - fromOffset);
            }
        }
        return count;
    }

    /** Compares by content, regardless of chunk boundaries. */
    @Override
    public boolean equals(Object other) {
        return other instanceof LogSlice that
                && files == that.files
                && content().equals(that.content());
    }

    @Override
    public int hashCode() {
        return content().hashCode();
    }

    private Payload content() {
        return concatenate(chunks, chunks.isEmpty() ? 0 : sizeBytes);
    }

    @Override
    public String toString() {
        return sizeBytes + " bytes in " + (files != null ? "files" : chunks.size() + " pieces");
    }
}
