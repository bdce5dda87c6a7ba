package io.millrace.requests.backlog;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.partition.replica.api.PartitionReply.Offsets;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The lookups of timestamps in a log, whose results are reused for as long as its offsets prove them right. A passive
 * partition reports its offsets without waking, but a lookup wakes it. Without the cache, monitoring would thus keep
 * the partitions of all idle queues with a backlog running. Thread-safe.
 */
final class TimestampCache {
    /** An entry takes about 200 bytes. */
    private static final int ENTRIES_MAX = 20_000;

    /** Compaction can remove a record without changing the offsets of its log. */
    private static final Duration AGE_MAX = Duration.ofHours(1);

    /** Why a log is searched. The times of the searches for one purpose normally rise. */
    enum Purpose {
        START,
        DELAY,
        EXPIRY
    }

    private record SearchKey(PartitionKey partition, Purpose purpose) {}

    private record Search(long sinceMillis, Offsets result) {}

    private record ReadKey(PartitionKey partition, long offset, boolean readCommitted) {}

    private record Read(OptionalLong timestampMillis, Offsets logBefore) {}

    private final Cache<SearchKey, Search> searches = newCache();
    private final Cache<ReadKey, Read> reads = newCache();

    private static <K, V> Cache<K, V> newCache() {
        return CacheBuilder.newBuilder()
                .maximumSize(ENTRIES_MAX)
                .expireAfterWrite(AGE_MAX)
                .build();
    }

    /**
     * Returns the offset of the first record with this timestamp or a later one, or else {@link Long#MAX_VALUE}.
     *
     * @param log the current offsets of the partition
     */
    CompletionStage<Long> firstSince(
            PartitionKey partition, Purpose purpose, long sinceMillis, Offsets log, PartitionReader reader) {
        return firstSince(
                partition, purpose, sinceMillis, log, () -> reader.offsets(partition, OptionalLong.of(sinceMillis)));
    }

    CompletionStage<Long> firstSince(
            PartitionKey partition,
            Purpose purpose,
            long sinceMillis,
            Offsets log,
            Supplier<CompletionStage<Offsets>> search) {
        if (log.logStartOffset() == log.highWatermark()) {
            return CompletableFuture.completedFuture(Long.MAX_VALUE);
        }
        SearchKey key = new SearchKey(partition, purpose);
        Search known = searches.getIfPresent(key);
        if (known != null && known.sinceMillis() <= sinceMillis && stillHolds(known.result(), sinceMillis, log)) {
            return CompletableFuture.completedFuture(offsetOf(known.result()));
        }
        return search.get().thenApply(result -> {
            searches.put(key, new Search(sinceMillis, result));
            return offsetOf(result);
        });
    }

    private static boolean stillHolds(Offsets result, long sinceMillis, Offsets log) {
        return result.atTimestamp()
                .map(found -> found.timestampMillis() >= sinceMillis && found.offset() >= log.logStartOffset())
                .orElseGet(() -> !hasGrown(result, log));
    }

    private static long offsetOf(Offsets result) {
        return result.atTimestamp().map(OffsetAndTimestamp::offset).orElse(Long.MAX_VALUE);
    }

    /**
     * Returns the timestamp of the first record from an offset on, or empty if there is none.
     *
     * @param log the current offsets of the partition
     * @param read reads that timestamp from the log
     */
    CompletionStage<OptionalLong> timestampAt(
            PartitionKey partition,
            long offset,
            boolean readCommitted,
            Offsets log,
            Supplier<CompletionStage<OptionalLong>> read) {
        ReadKey key = new ReadKey(partition, Math.max(offset, log.logStartOffset()), readCommitted);
        Read known = reads.getIfPresent(key);
        if (known != null && (known.timestampMillis().isPresent() || !hasGrown(known.logBefore(), log))) {
            return CompletableFuture.completedFuture(known.timestampMillis());
        }
        return read.get().thenApply(timestampMillis -> {
            reads.put(key, new Read(timestampMillis, log));
            return timestampMillis;
        });
    }

    private static boolean hasGrown(Offsets before, Offsets now) {
        return now.highWatermark() > before.highWatermark() || now.lastStableOffset() > before.lastStableOffset();
    }
}
