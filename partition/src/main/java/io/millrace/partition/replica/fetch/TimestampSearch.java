package io.millrace.partition.replica.fetch;

import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.log.cache.ReplicaLog;
import io.millrace.raft.model.Entry;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;

/**
 * A search for the first readable record with a given timestamp or a later one. The log's index also finds records
 * before the log start offset. In that case the search reads on from that offset, which ends at the first record unless
 * the timestamps are out of order. The compacted log is searched first. The caller must repeat the search if the end
 * of the compacted log changes meanwhile.
 *
 * @param toIndex the last entry to search
 * @param executor reads and decodes the batches
 */
record TimestampSearch(ReplicaLog log, long timestampMillis, long logStartOffset, long toIndex, Executor executor) {
    private static final int READ_BYTES = 256 << 10;

    CompletionStage<Optional<OffsetAndTimestamp>> start(long highWatermark) {
        if (logStartOffset >= highWatermark) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        long compactedEnd = log.compactedEndOffset();
        if (logStartOffset < compactedEnd) {
            TimestampSearch inEntries = new TimestampSearch(log, timestampMillis, compactedEnd, toIndex, executor);
            return log.findCompactedTimestamp(timestampMillis, logStartOffset, highWatermark, executor)
                    .thenCompose(found -> found.isPresent()
                            ? CompletableFuture.completedFuture(found)
                            : inEntries.start(highWatermark));
        }
        return log.findTimestamp(timestampMillis, toIndex, executor)
                .thenCompose(found -> found.isPresent() && found.get().offset() < logStartOffset
                        ? scan(log.readFromOffset(logStartOffset, toIndex, READ_BYTES))
                        : CompletableFuture.completedFuture(found));
    }

    private CompletionStage<Optional<OffsetAndTimestamp>> scan(CompletionStage<List<Entry>> read) {
        return read.thenComposeAsync(
                entries -> {
                    Optional<OffsetAndTimestamp> found = entries.stream()
                            .flatMap(entry ->
                                    OffsetAndTimestamp.firstIn(entry, timestampMillis, logStartOffset).stream())
                            .findFirst();
                    long last = entries.isEmpty()
                            ? toIndex
                            : entries.get(entries.size() - 1).index();
                    return found.isPresent() || last >= toIndex
                            ? CompletableFuture.completedFuture(found)
                            : scan(log.read(last + 1, toIndex, READ_BYTES));
                },
                executor);
    }
}
