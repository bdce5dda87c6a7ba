package io.millrace.raft.log;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Payload;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Predicate;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * An open, immutable file with the record batches that survived compaction (docs/dev/partitions.md#log-compaction).
 * It stays readable until it is closed, even if {@link CompactedLogStore} replaces or deletes the file. Thread-safe.
 *
 * <p>The format is big endian. Each CRC32C covers its position in the file and the rest of its element.
 *
 * <pre>
 * file:    frames │ index slots │ {@link CompactedLogSummary} │ trailer
 * frame:   CRC, 4 │ batch size, 4 │ tombstone time, 8 │ record batch
 * slot:    CRC, 4 │ base offset, 8 │ maximum timestamp of all earlier batches, 8 │ position of the frame, 8
 * trailer: CRC of the summary, 4 │ size of the summary, 4 │ magic number and version, 4
 * </pre>
 *
 * <p>The index is searched in the file and takes no memory. Reads throw {@link LogCorruptedException} if the data is
 * corrupt.
 */
public final class CompactedLog implements Closeable {
    /** The tombstone time of a batch that has no tombstones, or whose keys have not all been compacted yet. */
    public static final long NO_TOMBSTONES = Long.MAX_VALUE;

    /** A tombstone time for {@link CompactedLogWriter#append} that stands for the time when the file is completed. */
    public static final long WHEN_COMPLETED = Long.MIN_VALUE;

    static final int MAGIC = 0x4d52_4301;
    public static final int FRAME_HEADER_BYTES = 16;
    static final int SLOT_BYTES = 28;
    static final int TRAILER_BYTES = 12;

    private static final int CHUNK_BYTES = 64 << 10;

    private final Storage storage;
    private final String name;
    private final StorageFile file;
    private final CompactedLogSummary summary;

    /**
     * A stored batch.
     *
     * @param tombstoneMillis when the records that its tombstones delete were removed, or {@link #NO_TOMBSTONES}
     */
    public record Frame(RecordBatch batch, long tombstoneMillis) {}

    record Slot(long baseOffset, long maxTimestampBefore, long position) {}

    private CompactedLog(Storage storage, String name, StorageFile file) throws IOException {
        this.storage = storage;
        this.name = name;
        this.file = file;
        this.summary = readSummary();
    }

    /** Opens a file and verifies its summary. */
    static CompactedLog open(Storage storage, String name) throws IOException {
        StorageFile file = storage.open(name);
        try {
            return new CompactedLog(storage, name, file);
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    private CompactedLogSummary readSummary() throws IOException {
        long size = file.size();
        require(size >= TRAILER_BYTES, size, "the file is truncated");
        ByteBuffer trailer = readFully(size - TRAILER_BYTES, TRAILER_BYTES);
        int bytes = trailer.getInt(4);
        long position = size - TRAILER_BYTES - bytes;
        boolean plausible = trailer.getInt(8) == MAGIC && CompactedLogSummary.isValidSize(bytes) && position >= 0;
        require(plausible, size - TRAILER_BYTES, "the trailer is invalid");
        ByteBuffer encoded = readFully(position, bytes);
        require(trailer.getInt(0) == checksum(position, encoded), position, "the summary has a wrong checksum");
        CompactedLogSummary found = CompactedLogSummary.decode(encoded);
        require(found.sizeBytes() == size, position, "the summary does not match the file size");
        return found;
    }

    public CompactedLogSummary summary() {
        return summary;
    }

    /**
     * Returns whole batches, starting with the first one that ends after {@code offset}.
     *
     * @param limitOffset no batch that contains this offset or a later one is returned
     * @param maxBytes the size limit; the first batch is returned even if it is larger
     */
    public Payload read(long offset, long limitOffset, int maxBytes) throws IOException {
        ByteArrayOutputStream batches = new ByteArrayOutputStream();
        Cursor cursor = cursor(offset);
        for (Frame frame = cursor.next(); frame != null; frame = cursor.next()) {
            Bytes batch = frame.batch().bytes();
            if (frame.batch().nextOffset() > limitOffset
                    || (batches.size() > 0 && batch.size() > maxBytes - batches.size())) {
                break;
            }
            batches.write(batch.unsafeArray(), batch.unsafeOffset(), batch.size());
        }
        return Payload.wrap(batches.toByteArray());
    }

    /** Returns a cursor over the batches that end after this offset. */
    public Cursor cursor(long offset) throws IOException {
        return cursor(offset, Long.MIN_VALUE);
    }

    /** Like {@link #cursor(long)}, but may skip leading batches whose timestamps are all before the given one. */
    public Cursor cursor(long offset, long timestampMillis) throws IOException {
        return new Cursor(
                offset, floor(slot -> slot.baseOffset() <= offset || slot.maxTimestampBefore() < timestampMillis));
    }

    /** Returns the position of the last slot that matches, or 0. The matching slots must be a prefix of the index. */
    private long floor(Predicate<Slot> matches) throws IOException {
        long position = 0;
        int low = 0;
        int high = summary.slotCount() - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            Slot slot = slot(middle);
            if (matches.test(slot)) {
                position = slot.position();
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return position;
    }

    private Slot slot(int number) throws IOException {
        long position = summary.framesBytes() + (long) number * SLOT_BYTES;
        ByteBuffer bytes = readFully(position, SLOT_BYTES);
        require(bytes.getInt() == checksum(position, bytes), position, "an index slot has a wrong checksum");
        return new Slot(bytes.getLong(), bytes.getLong(), bytes.getLong());
    }

    /**
     * Verifies about {@code maxBytes} of the file. Start at position 0, and continue at the returned position until it
     * is the size of the file.
     */
    public long verify(long position, int maxBytes) throws IOException {
        Cursor cursor = new Cursor(Long.MIN_VALUE, position);
        while (cursor.next() != null) {
            if (cursor.position - position >= maxBytes) {
                return cursor.position;
            }
        }
        for (int slot = 0; slot < summary.slotCount(); slot++) {
            var _ = slot(slot);
        }
        return summary.sizeBytes();
    }

    /**
     * Returns unverified bytes of the file, for a transfer to another replica. The result is shorter than
     * {@code maxBytes} only at the end of the file.
     */
    public Payload readRaw(long position, int maxBytes) throws IOException {
        int bytes = (int) Math.max(0, Math.min(maxBytes, summary.sizeBytes() - position));
        return Payload.wrap(readFully(position, bytes).array());
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    /** A sequential reader that verifies each frame. Returned batches stay valid. Not thread-safe. */
    public final class Cursor {
        private final long offset;
        private long position;
        /** The bytes from {@code position} on that have been read ahead. */
        private ByteBuffer ahead = ByteBuffer.allocate(0);

        private Cursor(long offset, long position) {
            this.offset = offset;
            this.position = position;
        }

        /** Returns the next batch, or null after the last one. */
        public @Nullable Frame next() throws IOException {
            while (position < summary.framesBytes()) {
                int batchBytes = peek(FRAME_HEADER_BYTES).getInt(4);
                require(batchBytes > 0 && batchBytes <= CompactedLogWriter.BATCH_BYTES_MAX, position, "invalid size");
                ByteBuffer bytes = peek(FRAME_HEADER_BYTES + batchBytes);
                require(bytes.getInt() == checksum(position, bytes), position, "a frame has a wrong checksum");
                RecordBatch batch = batchIn(bytes, batchBytes);
                position += bytes.limit();
                ahead.position(ahead.position() + bytes.limit());
                if (batch.nextOffset() > offset) {
                    long millis = bytes.getLong(8);
                    return new Frame(batch, millis == WHEN_COMPLETED ? summary.createdMillis() : millis);
                }
            }
            return null;
        }

        private RecordBatch batchIn(ByteBuffer frame, int batchBytes) throws LogCorruptedException {
            try {
                return RecordBatch.at(
                        Bytes.wrap(frame.array(), frame.arrayOffset() + FRAME_HEADER_BYTES, batchBytes), 0);
            } catch (CorruptRecordBatchException e) {
                throw new LogCorruptedException(storage, name, position, String.valueOf(e.getMessage()));
            }
        }

        private ByteBuffer peek(int bytes) throws IOException {
            if (ahead.remaining() < bytes) {
                long left = summary.framesBytes() - position;
                require(bytes <= left, position, "a frame extends into the index");
                ahead = readFully(position, (int) Math.min(left, Math.max(bytes, CHUNK_BYTES)));
            }
            return ahead.slice(ahead.position(), bytes);
        }
    }

    private ByteBuffer readFully(long position, int bytes) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(bytes);
        require(file.read(buffer, position) == bytes, position, "the file is truncated");
        return buffer.flip();
    }

    private void require(boolean valid, long position, String problem) throws LogCorruptedException {
        if (!valid) {
            throw new LogCorruptedException(storage, name, position, problem);
        }
    }

    /** Returns the checksum of a position and the remaining bytes of the buffers, which are not consumed. */
    static int checksum(long position, ByteBuffer... parts) {
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(Long.BYTES).putLong(0, position));
        for (ByteBuffer part : parts) {
            crc.update(part.duplicate());
        }
        return (int) crc.getValue();
    }
}
