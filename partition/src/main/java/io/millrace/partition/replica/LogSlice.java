package io.millrace.partition.replica;

import io.millrace.partition.log.FileSlice;
import io.millrace.partition.log.OffsetReader;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.Payload;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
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
    private static final int PIECE_BYTES_MIN = 16 << 10;

    /** A chunk is copied if it is smaller than its entry's array divided by this number. */
    private static final int COPIED_PART = 8;

    private static final OffsetReader OFFSETS = OffsetReader.recordBatches();

    private final List<Payload> pieces;
    private final @Nullable FileSlice files;
    private final int sizeBytes;

    private LogSlice(List<Payload> pieces) {
        this.pieces = pieces;
        this.files = null;
        this.sizeBytes = pieces.stream().mapToInt(Payload::sizeBytes).sum();
    }

    private LogSlice(FileSlice files) {
        this.pieces = List.of();
        this.files = files;
        this.sizeBytes = files.sizeBytes();
    }

    static LogSlice in(FileSlice files) {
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
    static LogSlice from(List<Entry> entries, long offset, int maxBytes) {
        List<Payload> pieces = new ArrayList<>(entries.size());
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
                if (total > 0 && total + size > maxBytes) {
                    full = true;
                    break;
                }
                from = from < 0 ? batch.position() : from;
                to = batch.position() + size;
                total += size;
            }
            if (from >= 0) {
                pieces.add(pieceOf(payload, from, to - from));
            }
            if (full) {
                break;
            }
        }
        return pieces.size() > 1 && total / pieces.size() < PIECE_BYTES_MIN
                ? of(joined(pieces, total))
                : new LogSlice(pieces);
    }

    /** Copies a small chunk, which would otherwise keep its whole entry in memory until the client has read it. */
    private static Payload pieceOf(Payload entry, int from, int bytes) {
        Payload piece = entry.slice(from, bytes);
        return bytes < entry.array().length / COPIED_PART ? Payload.wrap(piece.toByteArray()) : piece;
    }

    private static Payload joined(List<Payload> pieces, int total) {
        byte[] joined = new byte[total];
        int at = 0;
        for (Payload piece : pieces) {
            System.arraycopy(piece.array(), piece.arrayOffset(), joined, at, piece.sizeBytes());
            at += piece.sizeBytes();
        }
        return Payload.wrap(joined);
    }

    private static Iterable<RecordBatch> batchesIn(Payload payload) {
        return RecordBatches.iterate(Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes()));
    }

    /** Returns non-empty chunks of whole batches. The list is empty if the batches are in {@link #files()}. */
    public List<Payload> pieces() {
        return pieces;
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
        pieces.forEach(piece -> batchesIn(piece).forEach(batches::add));
        return batches;
    }

    /** Returns the offset of the first record. The slice must not be empty. */
    public long baseOffset() {
        return files != null ? files.baseOffset() : OFFSETS.baseOffset(pieces.get(0));
    }

    /** Returns the offset after the last record. The slice must not be empty. */
    public long nextOffset() {
        if (files != null) {
            return files.nextOffset();
        }
        Payload last = pieces.get(pieces.size() - 1);
        return OFFSETS.nextOffset(last, OFFSETS.baseOffset(last));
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
        return joined(pieces, pieces.isEmpty() ? 0 : sizeBytes);
    }

    @Override
    public String toString() {
        return sizeBytes + " bytes in " + (files != null ? "files" : pieces.size() + " pieces");
    }
}
