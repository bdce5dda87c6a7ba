package io.millrace.copy.mirror;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.Sha256;
import io.millrace.protocol.record.StoredRecord;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The number of records in an offset range, and the sum of their 64-bit hashes. A hash includes the record's offset, so
 * the sum also depends on the order.
 */
record RangeChecksum(long records, long sum) {
    static final RangeChecksum EMPTY = new RangeChecksum(0, 0);

    /** A range that can be read several times. */
    interface Range {
        void forEach(Consumer<StoredRecord> visitor);
    }

    static RangeChecksum ofAll(Range range, boolean withTimestamps) {
        MessageDigest digest = Sha256.newDigest();
        LongSummaryStatistics hashes = new LongSummaryStatistics();
        range.forEach(record -> hashes.accept(hash(digest, record, withTimestamps)));
        return new RangeChecksum(hashes.getCount(), hashes.getSum());
    }

    /**
     * Covers only the latest record of each key that is not deleted, so that compaction does not change the result.
     *
     * @param keysMax the most keys in memory; with more, the range is read once for each share of the keys
     */
    static RangeChecksum ofLatest(Range range, boolean withTimestamps, int keysMax) {
        MessageDigest digest = Sha256.newDigest();
        RangeChecksum total = EMPTY;
        for (long[] bounds = {0, Long.MAX_VALUE}; ; bounds = new long[] {bounds[1] + 1, Long.MAX_VALUE}) {
            long[] share = bounds;
            NavigableMap<Long, Long> latest = new TreeMap<>();
            range.forEach(record -> {
                add(digest, record.key());
                long key = finish(digest) >>> 1;
                if (record.value() == null) {
                    latest.remove(key);
                } else if (record.key() != null && key >= share[0] && key <= share[1]) {
                    latest.put(key, hash(digest, record, withTimestamps));
                    if (latest.size() > keysMax) {
                        share[1] = latest.pollLastEntry().getKey() - 1; // left for the next pass
                    }
                }
            });
            total = total.plus(new RangeChecksum(
                    latest.size(),
                    latest.values().stream().mapToLong(Long::longValue).sum()));
            if (share[1] == Long.MAX_VALUE) {
                return total;
            }
        }
    }

    RangeChecksum plus(RangeChecksum other) {
        return new RangeChecksum(records + other.records, sum + other.sum);
    }

    private static long hash(MessageDigest digest, StoredRecord record, boolean withTimestamp) {
        digest.update(ByteBuffer.allocate(2 * Long.BYTES)
                .putLong(record.offset())
                .putLong(withTimestamp ? record.timestampMillis() : 0)
                .array());
        add(digest, record.key());
        add(digest, record.value());
        record.headers().forEach(header -> {
            add(digest, Bytes.utf8(header.key()));
            add(digest, header.value());
        });
        return finish(digest);
    }

    private static void add(MessageDigest digest, @Nullable Bytes bytes) {
        digest.update(ByteBuffer.allocate(Integer.BYTES)
                .putInt(bytes == null ? -1 : bytes.size())
                .array());
        if (bytes != null) {
            digest.update(bytes.asByteBuffer());
        }
    }

    private static long finish(MessageDigest digest) {
        return ByteBuffer.wrap(digest.digest()).getLong();
    }

    @Override
    public String toString() {
        return String.format(Locale.ROOT, "%d records, checksum %016x", records, sum);
    }
}
