package io.millrace.requests.trace;

import io.millrace.errors.PartitionError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.RecordLimits;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * One bounded search for the latest matching records of a partition, including those of open and aborted transactions.
 * A log can only be read forwards, so the search reads windows of doubling size, from the newest to the oldest. One
 * thread uses it at a time.
 */
final class LogSearch<T> {
    /** The limit on the bytes of one search, after decompression. The last batch may exceed it. */
    static final long BYTES_MAX = 64 << 20;

    private static final int FETCH_BYTES = 256 << 10;
    private static final int FIRST_WINDOW_OFFSETS = 16;

    /** The selection of records. It runs on the reader's threads. */
    interface Matcher<T> {
        /** Puts a value into {@code matches} if the record matches. The value must not retain the batch's bytes. */
        void match(RecordBatch batch, RecordCursor record, Map<String, T> matches);
    }

    /**
     * @param matches the latest match for each name
     * @param searchedFrom the offset from which all records were examined
     * @param gaveUp whether a limit ended the search
     * @param bytes how much was read
     */
    record Result<T>(Map<String, T> matches, long searchedFrom, boolean gaveUp, long bytes) {}

    private final TraceContext context;
    private final PartitionTarget target;
    private final int namesWanted;
    private final Matcher<T> matcher;
    private final long giveUpAtMillis;
    private final Map<String, T> matches = new HashMap<>();
    /** These count only when the window is complete, because its remainder could have a later match. */
    private final Map<String, T> windowMatches = new HashMap<>();

    private long startOffset;
    private long windowStart;
    private long windowEnd;
    private long position;
    private long bytes;

    /** @param namesWanted the search ends when it has matches for this many names */
    LogSearch(TraceContext context, PartitionTarget target, int namesWanted, Matcher<T> matcher) {
        this.context = context;
        this.target = target;
        this.namesWanted = namesWanted;
        this.matcher = matcher;
        this.giveUpAtMillis = context.stepDeadlineMillis();
    }

    /** Searches the offsets from {@code start} to {@code end}, exclusive, which must be within the committed log. */
    CompletionStage<Result<T>> run(long start, long end) {
        startOffset = start;
        windowStart = end;
        windowEnd = end;
        position = end;
        return next().whenComplete((result, thrown) -> context.charge(bytes));
    }

    private CompletionStage<Result<T>> next() {
        if (position >= windowEnd) {
            windowMatches.forEach(matches::putIfAbsent);
            windowMatches.clear();
            long size = Math.max(FIRST_WINDOW_OFFSETS, 2 * (windowEnd - windowStart));
            windowEnd = windowStart;
            windowStart = Math.max(startOffset, windowEnd - size);
            position = windowStart;
        }
        boolean complete = matches.size() >= namesWanted || windowEnd <= startOffset;
        if (complete || bytes >= BYTES_MAX || (bytes > 0 && context.nowMillis() >= giveUpAtMillis)) {
            return CompletableFuture.completedFuture(new Result<>(matches, windowEnd, !complete, bytes));
        }
        return context.backend()
                .reader(context.caller())
                .readUncommitted(target, position, FETCH_BYTES, context.deadlineMillis(), this::examine)
                .thenCompose(done -> next());
    }

    private void examine(List<RecordBatch> batches) {
        if (batches.isEmpty()) { // only a deposed leader lacks an offset below the high watermark
            throw new PartitionError.NoLeader(target.topic(), target.partition(), OptionalInt.empty(), Optional.empty())
                    .asException();
        }
        for (RecordBatch batch : batches) {
            if (position >= windowEnd || bytes >= BYTES_MAX) {
                return;
            }
            // The window grows to the start of its first batch, so that no batch is decompressed twice.
            windowStart = Math.max(startOffset, Math.min(windowStart, batch.baseOffset()));
            bytes += RecordBatch.HEADER_SIZE;
            for (RecordCursor record = batch.cursor(); record.next(); ) {
                bytes += record.sizeInBytes() + RecordLimits.headerOverheadBytes(record.headerCount());
                if (record.offset() >= windowStart && record.offset() < windowEnd) {
                    matcher.match(batch, record, windowMatches);
                }
            }
            position = Math.max(position, batch.nextOffset());
        }
    }
}
