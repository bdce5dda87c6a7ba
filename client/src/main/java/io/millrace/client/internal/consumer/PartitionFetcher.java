package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.OffsetResetStrategy;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordCursor;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The fetcher for one partition of a consumer. It prefetches while its buffer has space, with one fetch in flight, and
 * returns the records one by one. It holds no thread and never blocks other partitions.
 *
 * <pre>
 *               offsets listed          buffer space              response
 * ──▶ no position ──────────▶ idle ──────────────▶ fetching ──────────────▶ idle
 *        ▲                     ▲                      │
 *        │                     └──────────────────────┤ retriable error: back off
 *        └────────────────────────────────────────────┤ out of range: reset the offset
 *                                                     └──▶ failed, until the application seeks
 * </pre>
 *
 * <p>If access is denied, the fetcher reports the error once, backs off and tries again.
 */
final class PartitionFetcher {
    private static final Logger LOG = LoggerFactory.getLogger(PartitionFetcher.class);

    /** The fetcher's view of its consumer. */
    interface Context {
        /** Signals that records or an error are available. Called without a lock. */
        void onChange();

        /**
         * Signals that the position is about to be reset to below the given offset, because the log was truncated. It
         * is called under the fetcher's lock, so that no thread can commit the new position first, and must not block.
         */
        void onLogTruncated(long offset);

        /**
         * Returns whether the group assigned the partition. If so, unknown-topic and unknown-partition errors are
         * retried.
         */
        boolean isAssignedByGroup();

        /** Reports an error that the fetcher retries. */
        void onRetry(MillraceException error);

        /** Returns the number of partitions that share {@link ConsumerSettings#bufferBytesMax}. */
        int partitions();
    }

    private final TopicPartition partition;
    private final ConsumerSettings settings;
    private final DefaultPartitionReader reader;
    private final RetryPolicy retryPolicy;
    private final Timers timers;
    private final RandomGenerator random;
    private final Context context;

    private final ArrayDeque<FetchedBatches> buffered = new ArrayDeque<>();
    private long bufferedBytes;
    private long lastTakenBytes;

    /** The unresolved start position. Null once it is resolved to {@link #position}. */
    private @Nullable StartPosition start;
    /** The offset of the next record to return. */
    private long position;
    /** The offset of the next record to fetch. */
    private long fetchOffset;

    /** The id of the topic that the offsets refer to, or 0 if it is not known yet. */
    private long topicId;

    private @Nullable OffsetRange available;
    private @Nullable MillraceException failure;
    private @Nullable MillraceException reportedFailure;

    /** Why the position is being reset automatically, or null. */
    private @Nullable MillraceException resetCause;

    private boolean paused;
    private boolean closed;
    /** Whether a request is in flight or a backoff is running. */
    private boolean busy;
    /** Incremented by every seek. Responses to requests of an earlier generation are ignored. */
    private long generation;
    /** The number of consecutive failed requests. */
    private int consecutiveFailures;

    PartitionFetcher(
            StartPosition start,
            ConsumerSettings settings,
            DefaultPartitionReader reader,
            RetryPolicy retryPolicy,
            Timers timers,
            RandomGenerator random,
            Context context) {
        this.partition = reader.partition();
        this.start = start;
        this.settings = settings;
        this.reader = reader;
        this.retryPolicy = retryPolicy;
        this.timers = timers;
        this.random = random;
        this.context = context;
    }

    TopicPartition partition() {
        return partition;
    }

    // ----------------------------------------------------------------------------------------------- application calls

    void seek(StartPosition to) {
        synchronized (this) {
            generation++;
            busy = false;
            consecutiveFailures = 0;
            failure = null;
            buffered.clear();
            bufferedBytes = 0;
            topicId = 0;
            start = to;
            resetCause = null;
            position = 0;
        }
        maybeFetch();
    }

    /** Stops fetching and returning records until {@link #resume}. Buffered records are kept. */
    synchronized void pause() {
        paused = true;
    }

    void resume() {
        synchronized (this) {
            paused = false;
        }
        maybeFetch();
        context.onChange();
    }

    synchronized boolean isPaused() {
        return paused;
    }

    void close() {
        synchronized (this) {
            closed = true;
            generation++;
            buffered.clear();
        }
    }

    /** Returns the offset of the next record to return, or empty while it is unknown. */
    synchronized OptionalLong position() {
        return start == null ? OptionalLong.of(position) : OptionalLong.empty();
    }

    /** Returns the number of records after the position as of the latest response, or empty while it is unknown. */
    synchronized OptionalLong lag() {
        return available == null || start != null
                ? OptionalLong.empty()
                : OptionalLong.of(Math.max(0, available.latest() - position));
    }

    /** Returns the readable offset range from the latest response, or null before the first. */
    synchronized @Nullable OffsetRange available() {
        return available;
    }

    /**
     * Returns the error that stopped the fetcher, or null. The error is withheld until all buffered records are taken.
     */
    synchronized @Nullable MillraceException failure() {
        return paused || !buffered.isEmpty() ? null : failure;
    }

    /** Records that the application has received the error. */
    void onFailureReported(MillraceException reported) {
        long requestGeneration;
        synchronized (this) {
            if (!reported.equals(failure) || !RetryRules.isAccessDenied(reported)) {
                return;
            }
            failure = null;
            busy = true;
            requestGeneration = generation;
        }
        timers.schedule(RetryRules.ACCESS_DENIED_BACKOFF, () -> onBackoffElapsed(requestGeneration));
    }

    /** Like {@link #failure}, but returns each error only once. */
    synchronized @Nullable MillraceException takeNewFailure() {
        MillraceException current = failure();
        if (current == null || current.equals(reportedFailure)) {
            return null;
        }
        reportedFailure = current;
        return current;
    }

    /** Appends buffered records to the list until one of the limits is reached. Returns their heap size. */
    long take(List<ConsumerRecord> records, int max, long bytesMax) {
        long bytes = 0;
        synchronized (this) {
            for (int i = 0; i < max && bytes < bytesMax; i++) {
                ConsumerRecord taken = takeIfActive();
                if (taken == null) {
                    break;
                }
                records.add(taken);
                bytes += lastTakenBytes;
            }
        }
        maybeFetch();
        return bytes;
    }

    /** Returns the next buffered record, or null if there is none. */
    @Nullable ConsumerRecord take() {
        ConsumerRecord taken;
        synchronized (this) {
            taken = takeIfActive();
        }
        maybeFetch();
        return taken;
    }

    private @Nullable ConsumerRecord takeIfActive() {
        return paused || closed ? null : takeBuffered();
    }

    private @Nullable ConsumerRecord takeBuffered() {
        while (!buffered.isEmpty()) {
            FetchedBatches first = buffered.getFirst();
            try {
                RecordCursor record = first.next();
                position = Math.max(position, first.nextOffset());
                if (record != null) {
                    lastTakenBytes = record.heapBytes();
                    return new ConsumerRecord(
                            partition,
                            record.offset(),
                            record.timestampMillis(),
                            record.key(),
                            record.value(),
                            record.headers());
                }
                buffered.removeFirst();
                bufferedBytes -= first.sizeBytes();
            } catch (MillraceException corrupt) {
                generation++; // discard the fetch in flight, which is past the corrupt batch
                busy = false;
                buffered.clear();
                bufferedBytes = 0;
                failure = corrupt;
            }
        }
        return null;
    }

    // -------------------------------------------------------------------------------------------------------- fetching

    /** Sends the next request if the buffer has space. */
    void maybeFetch() {
        Runnable request = nextRequest();
        if (request != null) {
            request.run();
        }
    }

    private synchronized @Nullable Runnable nextRequest() {
        StartPosition from = start;
        if (closed || busy || failure != null) {
            return null;
        }
        long requestGeneration = generation;
        if (from instanceof StartPosition.At at) {
            start = null;
            position = at.offset();
            fetchOffset = at.offset();
        } else if (from instanceof StartPosition.None) {
            failure = noPosition();
            return context::onChange;
        } else if (from != null) {
            busy = true;
            return () -> listOffsets(requestGeneration, from);
        }
        int capacityBytes = prefetchLimitBytes();
        int bytesMax = Math.min(settings.fetchBytesMax(), capacityBytes);
        boolean full = !buffered.isEmpty() && bufferedBytes + bytesMax > capacityBytes;
        if (paused || full) {
            return null;
        }
        busy = true;
        long offset = fetchOffset;
        return () -> fetch(requestGeneration, offset, bytesMax);
    }

    private MillraceException noPosition() {
        return new MillraceException(
                ErrorCode.OFFSET_OUT_OF_RANGE,
                "no position for " + partition + " and automatic offset reset is disabled; seek to an offset first",
                Map.of("topic", partition.topic(), "partition", Integer.toString(partition.partition())));
    }

    private void listOffsets(long requestGeneration, StartPosition from) {
        OptionalLong time =
                from instanceof StartPosition.AtTime at ? OptionalLong.of(at.timestampMillis()) : OptionalLong.empty();
        Futures.onComplete(
                reader.listOffsets(time, settings.isolationLevel()),
                response -> {
                    OffsetRange range = DefaultPartitionReader.rangeOf(response, settings.isolationLevel());
                    if (from instanceof StartPosition.Earliest) {
                        onPositionResolved(requestGeneration, range.earliest(), range);
                    } else {
                        onPositionResolved(
                                requestGeneration,
                                response.hasOffsetAtTimestamp() ? response.getOffsetAtTimestamp() : range.latest(),
                                range);
                    }
                },
                error -> onError(requestGeneration, error));
    }

    private void onPositionResolved(long requestGeneration, long offset, OffsetRange range) {
        synchronized (this) {
            if (requestGeneration != generation) {
                return;
            }
            if (offset < position) {
                context.onLogTruncated(position);
            }
            if (resetCause != null) {
                LOG.warn(
                        "Reset {} from offset {} to {} (autoOffsetReset={}), which skips {} offsets: {}",
                        partition,
                        position,
                        offset,
                        settings.autoOffsetReset(),
                        Math.max(0, offset - position),
                        resetCause.getMessage());
                resetCause = null;
            }
            busy = false;
            consecutiveFailures = 0;
            start = null;
            position = offset;
            fetchOffset = offset;
            available = range;
        }
        maybeFetch();
        context.onChange();
    }

    private void fetch(long requestGeneration, long offset, int bytesMax) {
        FetchOptions options = new FetchOptions(
                        bytesMax, Math.min(settings.fetchBytesMin(), bytesMax), settings.fetchWaitMax())
                .withFollowerRead(settings.followerRead())
                .withFilter(settings.filter())
                .withIsolationLevel(settings.isolationLevel());
        Futures.onComplete(
                reader.fetchEncoded(offset, options)
                        .thenApply(response -> new FetchResult(
                                response.getTopicId(),
                                new FetchedBatches(partition, offset, response.getRecordBatches()),
                                DefaultPartitionReader.rangeOf(response, settings.isolationLevel()))),
                response -> onFetchResult(requestGeneration, response),
                error -> onError(requestGeneration, error));
    }

    private void onFetchResult(long requestGeneration, FetchResult response) {
        if (isTopicRecreated(response)) {
            onError(requestGeneration, topicRecreated());
            return;
        }
        synchronized (this) {
            if (requestGeneration != generation) {
                return;
            }
            topicId = response.topicId() == 0 ? topicId : response.topicId();
            busy = false;
            consecutiveFailures = 0;
            available = response.range();
            fetchOffset = response.batches().endOffset();
            if (response.batches().sizeBytes() > 0) {
                buffered.add(response.batches());
                bufferedBytes += response.batches().sizeBytes();
            }
        }
        // Claim the next fetch before waking the polling thread, and send it afterwards. That thread then gets its
        // records first and does not have to send the fetch itself.
        Runnable request = nextRequest();
        context.onChange();
        if (request != null) {
            request.run();
        }
    }

    private synchronized boolean isTopicRecreated(FetchResult response) {
        return topicId != 0 && response.topicId() != 0 && response.topicId() != topicId;
    }

    private MillraceException topicRecreated() {
        return new MillraceException(
                ErrorCode.OFFSET_OUT_OF_RANGE,
                "the topic of " + partition + " was deleted and created again, so the position is invalid",
                Map.of("topic", partition.topic(), "partition", Integer.toString(partition.partition())));
    }

    private void onError(long requestGeneration, MillraceException error) {
        Duration backoff;
        synchronized (this) {
            if (requestGeneration != generation) {
                return;
            }
            boolean shouldReset = error.errorCode() == ErrorCode.OFFSET_OUT_OF_RANGE
                    && settings.autoOffsetReset() != OffsetResetStrategy.NONE;
            if (shouldReset && buffered.isEmpty()) {
                busy = false;
                topicId = 0;
                start = StartPosition.of(settings.autoOffsetReset());
                resetCause = error;
                backoff = Duration.ZERO;
            } else if (shouldReset // return the buffered records first
                    || RetryRules.isOutage(error)
                    || (context.isAssignedByGroup() && RetryRules.mayBeStaleMetadata(error))) {
                consecutiveFailures++;
                backoff = Collections.max(List.of(
                        retryPolicy.backoff(consecutiveFailures, random),
                        error.retryDelay().orElse(Duration.ZERO)));
            } else {
                busy = false;
                failure = error;
                backoff = Duration.ZERO;
            }
        }
        if (backoff.isZero()) {
            maybeFetch();
            context.onChange();
        } else {
            if (error.errorCode() != ErrorCode.OFFSET_OUT_OF_RANGE) {
                context.onRetry(error);
            }
            timers.schedule(backoff, () -> onBackoffElapsed(requestGeneration));
        }
    }

    private void onBackoffElapsed(long requestGeneration) {
        synchronized (this) {
            if (requestGeneration != generation) {
                return;
            }
            busy = false;
        }
        maybeFetch();
    }

    private record FetchResult(long topicId, FetchedBatches batches, OffsetRange range) {}

    /** Returns this partition's share of the consumer's prefetch buffer. */
    private int prefetchLimitBytes() {
        int shareBytes = settings.bufferBytesMax() / Math.max(1, context.partitions());
        return Math.max(1, Math.min(settings.prefetchBytesMax(), shareBytes));
    }
}
