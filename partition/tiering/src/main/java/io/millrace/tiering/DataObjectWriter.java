package io.millrace.tiering;

import io.millrace.objectstore.ObjectStore;
import io.millrace.partition.producer.Generation;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.protocol.record.RecordBatch;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;

/**
 * The builder of one data object in memory. It writes the {@link Block}s, followed by their index. Confined to one
 * thread.
 */
final class DataObjectWriter {
    /**
     * The buffer of each upload thread. It is reused, because a new large array for each upload would fill the old
     * generation of the heap. An idle upload thread ends, which releases its buffer.
     */
    private static final ThreadLocal<byte[]> BUFFER = ThreadLocal.withInitial(() -> new byte[0]);

    private final List<Block> blocks = new ArrayList<>();
    private final BitSet aborted = new BitSet();
    private final long baseOffset;
    private final int objectBytes;
    private ByteBuffer buffer = ByteBuffer.wrap(BUFFER.get());
    private long endOffset;
    private int blockPosition;
    private int blockBatches;
    private long blockMillisMax = Long.MIN_VALUE;

    DataObjectWriter(long baseOffset, int objectBytes) {
        this.baseOffset = baseOffset;
        this.endOffset = baseOffset;
        this.objectBytes = objectBytes;
    }

    /**
     * Copies batches from the local log until the object is full or has reached {@code limitOffset}, which must be the
     * end of a batch.
     */
    void fill(LocalBatches local, long limitOffset, Consumer<RecordBatch> onAdded) throws IOException {
        while (hasRoom(limitOffset)) {
            long before = endOffset;
            RemoteLog.Batches read = local.read(endOffset);
            for (RecordBatch batch : read.slice().batches()) {
                if (hasRoom(limitOffset)) {
                    add(batch, read.isAborted().test(batch));
                    onAdded.accept(batch);
                }
            }
            if (endOffset <= before) {
                throw new IOException("the local log has no batch at offset " + before);
            }
        }
    }

    private boolean hasRoom(long limitOffset) {
        return endOffset < limitOffset && buffer.position() < objectBytes;
    }

    private void add(RecordBatch batch, boolean isAborted) {
        if (blockBatches > 0 && buffer.position() - blockPosition + batch.sizeInBytes() > Block.BATCH_BYTES) {
            endBlock();
        }
        reserve(batch.sizeInBytes()).put(batch.bytes().asByteBuffer());
        aborted.set(blockBatches++, isAborted);
        blockMillisMax = Math.max(blockMillisMax, batch.maxTimestampMillis());
        endOffset = batch.nextOffset();
    }

    private void endBlock() {
        int batchBytes = buffer.position() - blockPosition;
        byte[] flags = aborted.toByteArray();
        reserve(flags.length).put(flags);
        blocks.add(new Block(
                endOffset, blockMillisMax, blockPosition, batchBytes, flags.length, checksumFrom(blockPosition)));
        aborted.clear();
        blockPosition = buffer.position();
        blockBatches = 0;
        blockMillisMax = Long.MIN_VALUE;
    }

    /** Appends the index and uploads the object. The object must contain at least one batch. */
    ObjectRef upload(ObjectStore store, String directory, Generation generation) throws IOException {
        endBlock();
        blocks.forEach(block -> block.writeTo(reserve(Block.ENTRY_BYTES)));
        String key = ObjectKeys.range(directory, ObjectKeys.DATA, baseOffset, endOffset, generation);
        int checksum = checksumFrom(blockPosition);
        store.put(key, buffer.array(), buffer.position());
        long millisMax =
                blocks.stream().mapToLong(Block::maxTimestampMillis).max().orElseThrow();
        return new ObjectRef(
                key,
                0,
                baseOffset,
                endOffset,
                millisMax,
                buffer.position(),
                buffer.position() - blockPosition,
                checksum);
    }

    private int checksumFrom(int position) {
        return Block.checksum(buffer.array(), position, buffer.position() - position);
    }

    private ByteBuffer reserve(int bytes) {
        if (buffer.remaining() < bytes) {
            int needed = buffer.position() + bytes;
            buffer = ByteBuffer.allocate(Math.min(4 * needed, Math.max(needed, objectBytes) + Block.BATCH_BYTES))
                    .put(buffer.flip());
            BUFFER.set(buffer.array());
        }
        return buffer;
    }
}
