package io.millrace.raft.log;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.log.CompactedLog.Slot;
import io.millrace.raft.log.CompactedLogSummary.Span;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** The encoder of a {@link CompactedLog}. Its memory does not depend on the size of the file. Not thread-safe. */
public final class CompactedLogWriter {
    static final int BATCH_BYTES_MAX = 2 * RecordBatch.DECOMPRESSED_BYTES_MAX;

    private static final int SLOTS_MAX = 1 << 16;

    private final CompactedLogStore.PendingFile file;
    private final long startOffset;
    private final ByteBuffer buffer = ByteBuffer.allocate(64 << 10);
    private final List<Span> spans = new ArrayList<>();
    private List<Slot> slots = new ArrayList<>();
    private long slotIntervalBytes = 4096;
    private long lastSlotPosition;
    private long position;
    private long nextOffset;
    private long maxTimestamp = RecordBatch.NO_TIMESTAMP;
    private long oldestTombstoneMillis = CompactedLog.NO_TOMBSTONES;
    private boolean hasNewTombstones;

    /** @param startOffset see {@link CompactedLogSummary#startOffset()}; the first batch may begin before it */
    public CompactedLogWriter(CompactedLogStore.PendingFile file, long startOffset) {
        this.file = file;
        this.startOffset = startOffset;
        this.nextOffset = startOffset;
    }

    /**
     * Appends a batch.
     *
     * @param tombstoneMillis see {@link CompactedLog.Frame}; may be {@link CompactedLog#WHEN_COMPLETED}
     * @throws IllegalArgumentException if the batch does not follow the previous one, or is too large
     */
    public void append(RecordBatch batch, long tombstoneMillis) throws IOException {
        Bytes bytes = batch.bytes();
        if ((position == 0 ? batch.lastOffset() : batch.baseOffset()) < nextOffset || bytes.size() > BATCH_BYTES_MAX) {
            throw new IllegalArgumentException("cannot append " + batch + " at offset " + nextOffset);
        }
        if (position - lastSlotPosition >= slotIntervalBytes) {
            addSlot(batch.baseOffset());
        }
        addToSpans(batch);
        ByteBuffer header = ByteBuffer.allocate(CompactedLog.FRAME_HEADER_BYTES - Integer.BYTES);
        header.putInt(bytes.size()).putLong(tombstoneMillis).flip();
        putChecksummed(header, ByteBuffer.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size()));
        nextOffset = batch.nextOffset();
        maxTimestamp = Math.max(maxTimestamp, batch.maxTimestampMillis());
        if (tombstoneMillis == CompactedLog.WHEN_COMPLETED) {
            hasNewTombstones = true;
        } else {
            oldestTombstoneMillis = Math.min(oldestTombstoneMillis, tombstoneMillis);
        }
    }

    private void addSlot(long baseOffset) {
        if (slots.size() == SLOTS_MAX) {
            List<Slot> all = slots;
            slots = new ArrayList<>(IntStream.range(0, SLOTS_MAX / 2)
                    .mapToObj(i -> all.get(2 * i + 1))
                    .toList());
            slotIntervalBytes *= 2;
        }
        slots.add(new Slot(baseOffset, maxTimestamp, position));
        lastSlotPosition = position;
    }

    /**
     * Extends the last span until it is half as large as all earlier ones together. There are then few spans, but those
     * with the oldest records are small, so that newer records do not keep expired ones from being deleted.
     */
    private void addToSpans(RecordBatch batch) {
        long bytes = CompactedLog.FRAME_HEADER_BYTES + (long) batch.sizeInBytes();
        long timestamp = batch.maxTimestampMillis();
        if (!spans.isEmpty() && 3 * spans.get(spans.size() - 1).sizeBytes() < position) {
            Span last = spans.remove(spans.size() - 1);
            bytes += last.sizeBytes();
            timestamp = Math.max(timestamp, last.maxTimestamp());
        }
        spans.add(new Span(batch.nextOffset(), bytes, timestamp));
    }

    /** Completes the file, which ends with the last appended batch, and flushes it. It can then be installed. */
    public CompactedLogSummary finish(long cleanOffset, long nowMillis) throws IOException {
        CompactedLogSummary summary = new CompactedLogSummary(
                startOffset,
                nextOffset,
                cleanOffset,
                nowMillis,
                hasNewTombstones ? Math.min(nowMillis, oldestTombstoneMillis) : oldestTombstoneMillis,
                position,
                slots.size(),
                List.copyOf(spans));
        for (Slot slot : slots) {
            putChecksummed(ByteBuffer.allocate(CompactedLog.SLOT_BYTES - Integer.BYTES)
                    .putLong(slot.baseOffset())
                    .putLong(slot.maxTimestampBefore())
                    .putLong(slot.position())
                    .flip());
        }
        ByteBuffer encoded = summary.encode();
        ByteBuffer trailer = ByteBuffer.allocate(CompactedLog.TRAILER_BYTES)
                .putInt(CompactedLog.checksum(position, encoded))
                .putInt(encoded.remaining())
                .putInt(CompactedLog.MAGIC);
        put(encoded);
        put(trailer.flip());
        file.append(buffer.flip());
        file.complete(summary);
        return summary;
    }

    private void putChecksummed(ByteBuffer... parts) throws IOException {
        put(ByteBuffer.allocate(Integer.BYTES).putInt(0, CompactedLog.checksum(position, parts)));
        for (ByteBuffer part : parts) {
            put(part);
        }
    }

    private void put(ByteBuffer bytes) throws IOException {
        position += bytes.remaining();
        while (bytes.remaining() > buffer.remaining()) {
            int fitting = buffer.remaining();
            buffer.put(bytes.slice(bytes.position(), fitting));
            bytes.position(bytes.position() + fitting);
            file.append(buffer.flip());
            buffer.clear();
        }
        buffer.put(bytes);
    }
}
