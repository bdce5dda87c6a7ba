package io.millrace.tiering;

import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.zip.CRC32C;

/**
 * An entry of a data object's index, which describes one block. A block is the unit of downloads and checksums. It
 * holds unchanged record batches, followed by one flag bit for each batch. The bit is set if the batch belongs to an
 * aborted transaction.
 *
 * @param endOffset the offset after the last batch
 * @param position the position of the block in its object, in bytes
 * @param checksum the CRC32C of the batches and the flags
 */
record Block(long endOffset, long maxTimestampMillis, int position, int batchBytes, int flagBytes, int checksum) {
    static final int ENTRY_BYTES = 32;

    /**
     * The limit on the total size of a block's batches. A larger batch gets a block of its own. The limit equals the
     * usual size of a fetch, so that a fetch downloads little that it does not return.
     */
    static final int BATCH_BYTES = 1 << 20;

    int sizeBytes() {
        return batchBytes + flagBytes;
    }

    void writeTo(ByteBuffer to) {
        to.putLong(endOffset)
                .putLong(maxTimestampMillis)
                .putInt(position)
                .putInt(batchBytes)
                .putInt(flagBytes)
                .putInt(checksum);
    }

    /** @throws IllegalArgumentException if the bytes are not the index of this object */
    static List<Block> parseIndex(byte[] bytes, ObjectRef object) {
        List<Block> blocks = new ArrayList<>();
        long position = 0;
        long offset = object.baseOffset();
        for (ByteBuffer from = ByteBuffer.wrap(bytes); from.remaining() >= ENTRY_BYTES; ) {
            Block block = new Block(
                    from.getLong(), from.getLong(), from.getInt(), from.getInt(), from.getInt(), from.getInt());
            if (block.position != position
                    || block.endOffset <= offset
                    || block.batchBytes <= 0
                    || block.sizeBytes() < block.batchBytes) {
                throw new IllegalArgumentException("invalid index entry " + blocks.size());
            }
            blocks.add(block);
            position += block.sizeBytes();
            offset = block.endOffset;
        }
        if (offset != object.endOffset() || position != object.sizeBytes() - bytes.length) {
            throw new IllegalArgumentException("the index does not cover the object");
        }
        return blocks;
    }

    /**
     * Returns the reference to a data object, given all of its bytes.
     *
     * @throws IllegalArgumentException if its index is corrupt
     */
    static ObjectRef describe(String key, long baseOffset, long endOffset, byte[] object) {
        int last = object.length - ENTRY_BYTES;
        ByteBuffer view = ByteBuffer.wrap(object);
        int index = last < 0 ? -1 : view.getInt(last + 16) + view.getInt(last + 20) + view.getInt(last + 24);
        if (index < 1 || index > last) {
            throw new IllegalArgumentException("it does not end with an index");
        }
        int indexBytes = object.length - index;
        int checksum = checksum(object, index, indexBytes);
        ObjectRef undated = new ObjectRef(key, 0, baseOffset, endOffset, 0, object.length, indexBytes, checksum);
        long millis = parseIndex(Arrays.copyOfRange(object, index, object.length), undated).stream()
                .mapToLong(Block::maxTimestampMillis)
                .max()
                .orElseThrow();
        return new ObjectRef(key, 0, baseOffset, endOffset, millis, object.length, indexBytes, checksum);
    }

    /**
     * Returns batches from the downloaded bytes of this block, starting with the first that ends after {@code offset}.
     * The first batch is returned even if it is larger than {@code maxBytes}.
     */
    RemoteLog.Batches slice(byte[] bytes, long offset, int maxBytes) {
        BitSet flags = BitSet.valueOf(ByteBuffer.wrap(bytes, batchBytes, flagBytes));
        Set<Long> aborted = new HashSet<>();
        int from = 0;
        int size = 0;
        int number = 0;
        for (RecordBatch batch : RecordBatches.iterate(Bytes.wrap(bytes, 0, batchBytes))) {
            boolean isAborted = flags.get(number++);
            if (batch.nextOffset() <= offset) {
                from += batch.sizeInBytes();
                continue;
            }
            if (size > 0 && batch.sizeInBytes() > maxBytes - size) {
                break;
            }
            size += batch.sizeInBytes();
            if (isAborted) {
                aborted.add(batch.baseOffset());
            }
        }
        // A view keeps the whole block in memory, but a response is charged only for its own size. A small slice is
        // therefore copied.
        Payload view = Payload.wrap(bytes, from, size);
        return new RemoteLog.Batches(
                LogSlice.of(size < batchBytes / 2 ? Payload.wrap(view.toByteArray()) : view),
                batch -> aborted.contains(batch.baseOffset()));
    }

    static int checksum(byte[] bytes, int from, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, from, length);
        return (int) crc.getValue();
    }
}
