package io.millrace.partition.producer;

import java.util.ArrayList;
import java.util.List;

/**
 * A log entry that describes a proposal in a partition with content deduplication. It precedes the records in the log:
 *
 * <pre>
 * DIGEST: time, hashes of a, b, c; producer batches │ DATA: a, b, c │ DIGEST: time, no hashes; producer batches │ …
 * </pre>
 * A digest with hashes describes the next records in the log and has no effect without them. A digest without hashes
 * means that the producers sent only duplicates.
 *
 * <p>The on-disk format is big endian:
 *
 * <pre>
 * version, 1 byte: 1 │ milliseconds, 8 │ base offset, 8 │ hashes, 4 │ each: high, 8 │ low, 8
 * batches, 4 │ each: producer, 8 │ epoch, 2 │ base sequence, 4 │ records, 4 │ base offset, 8 │ duplicates, 4
 * </pre>
 *
 * @param millis the time of the proposal in epoch milliseconds, by the leader's clock
 * @param baseOffset the offset of the first record
 * @param hashes the hashes of the records, in order
 * @param batches all batches of idempotent producers in the proposal, in order
 */
public record Digest(long millis, long baseOffset, List<ContentHash> hashes, List<SequencedBatch> batches) {
    /**
     * A batch as its idempotent producer sent it.
     *
     * @param baseOffset the offset of its first written record, or the next offset if none is written
     * @param duplicateCount the number of its records that were dropped as duplicates
     */
    public record SequencedBatch(ProducerBatch batch, long baseOffset, int duplicateCount) {}

    private static final int VERSION = 1;
    private static final int HASH_BYTES = 2 * 8;
    private static final int BATCH_BYTES = 8 + 2 + 4 + 4 + 8 + 4;
    private static final int SIZE_MIN = 1 + 2 * 8 + 2 * 4;

    public Digest {
        hashes = List.copyOf(hashes);
        batches = List.copyOf(batches);
    }

    public byte[] toBytes() {
        ByteWriter to = new ByteWriter(SIZE_MIN + HASH_BYTES * hashes.size() + BATCH_BYTES * batches.size());
        to.put(VERSION, 1);
        to.put(millis, 8);
        to.put(baseOffset, 8);
        to.put(hashes.size(), 4);
        for (ContentHash hash : hashes) {
            to.put(hash.high(), 8);
            to.put(hash.low(), 8);
        }
        to.put(batches.size(), 4);
        for (SequencedBatch sequenced : batches) {
            ProducerBatch batch = sequenced.batch();
            to.put(batch.producerId(), 8);
            to.put(batch.epoch(), 2);
            to.put(batch.baseSequence(), 4);
            to.put(batch.recordCount(), 4);
            to.put(sequenced.baseOffset(), 8);
            to.put(sequenced.duplicateCount(), 4);
        }
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the bytes were not produced by {@link #toBytes} */
    public static Digest fromBytes(byte[] bytes) {
        ByteReader from = new ByteReader("digest", bytes);
        from.requireVersion(VERSION);
        long millis = from.get(8);
        long baseOffset = from.get(8);
        List<ContentHash> hashes = new ArrayList<>();
        for (long remaining = from.count(HASH_BYTES); remaining > 0; remaining--) {
            hashes.add(new ContentHash(from.get(8), from.get(8)));
        }
        List<SequencedBatch> batches = new ArrayList<>();
        for (long remaining = from.count(BATCH_BYTES); remaining > 0; remaining--) {
            ProducerBatch batch =
                    new ProducerBatch(from.get(8), (short) from.get(2), (int) from.get(4), (int) from.get(4));
            batches.add(new SequencedBatch(batch, from.get(8), (int) from.get(4)));
        }
        from.requireEnd();
        return new Digest(millis, baseOffset, hashes, batches);
    }
}
