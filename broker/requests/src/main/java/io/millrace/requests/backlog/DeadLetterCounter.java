package io.millrace.requests.backlog;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.partition.replica.api.PartitionReply.Offsets;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The counter of a group's open dead letters in {@code TOPIC.dlq}, which are those that were neither redriven nor
 * purged. All groups share that topic, so only the records say whose they are. The counter remembers how far it has
 * read, and then reads only the new records. It starts again when the first open offset changes. Thread-safe.
 */
final class DeadLetterCounter {
    /** Bounds the work of one call. The next call continues. */
    static final int READS_MAX = 8;

    /** An entry takes about 200 bytes. */
    private static final int ENTRIES_MAX = 20_000;

    /** The letters of one group and one topic in a dead-letter topic. */
    record Letters(String group, String topic, long deadLetterTopicId) {}

    /** The number of letters from one offset to below another, including those that were redriven individually. */
    record Tally(long from, long until, long count) {}

    /** The access to a dead-letter topic. */
    interface Log {
        /** Reads some records from an offset on, and applies a function to them. */
        CompletionStage<Tally> read(long offset, Function<ReadResult, Tally> then);
    }

    private final Cache<Letters, Tally> tallies = CacheBuilder.newBuilder()
            .maximumSize(ENTRIES_MAX)
            .expireAfterAccess(Duration.ofHours(1))
            .build();

    /**
     * Returns the number of open letters, or empty if it has not read all of them yet. Fails if a read fails.
     *
     * @param redrives the group's redrive cursor, or the default instance
     * @param offsets the current offsets of the dead-letter topic
     */
    CompletionStage<OptionalLong> count(Letters letters, StoredCursor redrives, Offsets offsets, Log log) {
        long from = Math.max(redrives.getResolvedOffset(), offsets.logStartOffset());
        long end = Math.max(from, offsets.lastStableOffset());
        Tally known = tallies.getIfPresent(letters);
        Tally start = known != null && known.from() == from && known.until() <= end ? known : new Tally(from, from, 0);
        long redriven = redrives.getRedrivenOffsetsList().stream()
                .filter(offset -> offset >= from && offset < end)
                .count();
        return extend(letters, start, end, log, READS_MAX)
                .thenApply(tally ->
                        tally.until() < end ? OptionalLong.empty() : OptionalLong.of(tally.count() - redriven));
    }

    private CompletionStage<Tally> extend(Letters letters, Tally tally, long end, Log log, int readsLeft) {
        tallies.put(letters, tally);
        if (tally.until() >= end || readsLeft == 0) {
            return CompletableFuture.completedFuture(tally);
        }
        return log.read(tally.until(), read -> add(letters, tally, read, end))
                .thenCompose(extended -> extend(letters, extended, end, log, readsLeft - 1));
    }

    private static Tally add(Letters letters, Tally tally, ReadResult read, long end) {
        long found = read.records().stream()
                .filter(record -> record.offset() < end)
                .flatMap(record -> DeadLetterHeaders.parse(record).stream())
                .filter(headers -> headers.isFrom(letters.group(), letters.topic()))
                .count();
        return new Tally(tally.from(), Math.min(read.nextOffset(), end), tally.count() + found);
    }
}
