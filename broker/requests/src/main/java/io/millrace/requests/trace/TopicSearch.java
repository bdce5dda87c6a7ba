package io.millrace.requests.trace;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.routing.PartitionTarget;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntFunction;

/**
 * A {@link LogSearch} of several partitions, one after another. It starts no further partition once it has reached the
 * limits of one search. One thread uses it at a time.
 */
final class TopicSearch<T> {
    /**
     * @param firstSearched the highest offset at which the search of a partition began or gave up, so that 0 means
     *     that no record was missed or deleted
     * @param gaveUp whether a limit ended the search
     */
    record Result<T>(Map<String, T> matches, long firstSearched, boolean gaveUp) {}

    private final TraceContext context;
    private final TopicMetadata topic;
    private final int namesWanted;
    private final IntFunction<LogSearch.Matcher<T>> matchers;
    private final long giveUpAtMillis;
    private final Map<String, T> matches = new HashMap<>();

    private long firstSearched;
    private long bytes;

    /** @param matchers returns the matcher for a partition */
    TopicSearch(
            TraceContext context, TopicMetadata topic, int namesWanted, IntFunction<LogSearch.Matcher<T>> matchers) {
        this.context = context;
        this.topic = topic;
        this.namesWanted = namesWanted;
        this.matchers = matchers;
        this.giveUpAtMillis = context.stepDeadlineMillis();
    }

    /** Searches the partitions from {@code partition} to {@code end}, exclusive. */
    CompletionStage<Result<T>> run(int partition, int end) {
        if (partition == end || matches.size() >= namesWanted) {
            return CompletableFuture.completedFuture(new Result<>(matches, firstSearched, false));
        }
        PartitionTarget target = context.backend().topics().partition(topic, partition);
        return context.backend().reader(context.caller()).offsets(target.key()).thenCompose(log -> {
            if (bytes >= LogSearch.BYTES_MAX || (bytes > 0 && context.nowMillis() >= giveUpAtMillis)) {
                return gaveUp(Math.max(1, log.highWatermark()));
            }
            return new LogSearch<>(context, target, namesWanted, matchers.apply(partition))
                    .run(log.logStartOffset(), log.highWatermark())
                    .thenCompose(result -> {
                        result.matches().forEach(matches::putIfAbsent);
                        bytes += result.bytes();
                        firstSearched = Math.max(firstSearched, result.searchedFrom());
                        return result.gaveUp() ? gaveUp(firstSearched) : run(partition + 1, end);
                    });
        });
    }

    private CompletionStage<Result<T>> gaveUp(long offset) {
        return CompletableFuture.completedFuture(new Result<>(matches, Math.max(firstSearched, offset), true));
    }
}
