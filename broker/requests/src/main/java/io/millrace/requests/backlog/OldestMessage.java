package io.millrace.requests.backlog;

import io.millrace.coordinator.transfer.model.ReadResult;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The search for a share group's oldest unfinished message. It reads the log, because a coordinator does not track the
 * messages of a group without consumers.
 */
final class OldestMessage {
    static final int READS_MAX = 16;

    /**
     * A partition with a backlog.
     *
     * @param distance the offsets from its first unfinished message to the end of its log
     * @param timestamp reads that message's timestamp, and returns empty if the backlog has no message
     */
    record Candidate(long distance, Supplier<CompletionStage<OptionalLong>> timestamp) {}

    /**
     * The highest age that was found.
     *
     * @param millis empty if no message was found
     * @param isLowerBound whether a read has failed, or there were more than {@link #READS_MAX} candidates
     */
    record Age(OptionalLong millis, boolean isLowerBound, boolean hasFailedRead) {}

    private OldestMessage() {}

    /** Reads from the partitions that are furthest behind. The stage never fails. */
    static CompletionStage<Age> find(Collection<Candidate> candidates, long nowMillis) {
        List<CompletableFuture<OptionalLong>> reads = candidates.stream()
                .sorted(Comparator.comparingLong(Candidate::distance).reversed())
                .limit(READS_MAX)
                .map(candidate -> candidate.timestamp().get().toCompletableFuture())
                .toList();
        return CompletableFuture.allOf(reads.toArray(CompletableFuture<?>[]::new))
                .handle((done, failure) -> {
                    OptionalLong millis = reads.stream()
                            .filter(read -> !read.isCompletedExceptionally())
                            .flatMapToLong(read -> read.join().stream())
                            .map(timestampMillis -> Math.max(0, nowMillis - timestampMillis))
                            .max();
                    return new Age(millis, failure != null || reads.size() < candidates.size(), failure != null);
                });
    }

    /** Returns the first record's timestamp. Throws if it has none, or if the read ended before a record. */
    static OptionalLong timestampOf(ReadResult read) {
        if (read.records().isEmpty() && read.nextOffset() >= read.endOffset()) {
            return OptionalLong.empty();
        } else if (read.records().isEmpty() || read.records().get(0).timestampMillis() < 0) {
            throw new NoSuchElementException("the read has found no timestamp");
        }
        return OptionalLong.of(read.records().get(0).timestampMillis());
    }
}
