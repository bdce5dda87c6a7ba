package io.millrace.client.internal.consumer;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.ResetPolicy;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordCursor;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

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
 */
final class PartitionFeed {
    /** The consumer that owns the fetcher. */
    interface Owner {
        /** Signals that records or an error are available. Called without a lock. */
        void changed();

        /**
         * Signals that the position was reset to before the given previous position, because the log was truncated.
         * Called without a lock.
         */
        void wentBackFrom(long offset);

        /**
         * Returns whether the group assigned the partition. If so, unknown-topic and unknown-partition errors are
         * retried.
         */
        boolean isAssignedByGroup();

        /** Returns the number of partitions that share {@link ConsumerSettings#bufferBytesMax}. */
        int partitions();
    }

    private final TopicPartition partition;
    private final ConsumerSettings settings;
    private final DefaultPartitionReader reader;
    private final RetryPolicy retryPolicy;
    private final Timers timers;
    private final RandomGenerator random;
    private final Owner owner;

    private final ArrayDeque<FetchedBatches> fetched = new ArrayDeque<>();
    private long fetchedBytes;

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
    private @Nullable MillraceException toldFailure;
    private boolean paused;
    private boolean closed;
    /** Whether a request is in flight or a back-off is running. */
    private boolean busy;
    /** Incremented by every seek. Responses to requests of an earlier generation are ignored. */
    private long era;
    /** The number of consecutive failed requests. */
    private int troubles;

    PartitionFeed(
            StartPosition start,
            ConsumerSettings settings,
            DefaultPartitionReader reader,
            RetryPolicy retryPolicy,
            Timers timers,
            RandomGenerator random,
            Owner owner) {
        this.partition = reader.partition();
        this.start = start;
        this.settings = settings;
        this.reader = reader;
        this.retryPolicy = retryPolicy;
        this.timers = timers;
        this.random = random;
        this.owner = owner;
    }

    TopicPartition partition() {
        return partition;
    }

    // ------------------------------------------------------------------------------------------------ application
    // calls

    void seek(StartPosition to) {
        synchronized (this) {
            era++;
            busy = false;
            troubles = 0;
            failure = null;
            fetched.clear();
            fetchedBytes = 0;
            topicId = 0;
            start = to;
            position = 0;
        }
        proceed();
    }

    /** Stops fetching and returning records until {@link #resume}. Buffered records are kept. */
    synchronized void pause() {
        paused = true;
    }

    void resume() {
        synchronized (this) {
            paused = false;
        }
        proceed();
        owner.changed();
    }

    synchronized boolean isPaused() {
        return paused;
    }

    void close() {
        synchronized (this) {
            closed = true;
            era++;
            fetched.clear();
        }
    }

    /** Returns the offset of the next record to return, or empty while it is unknown. */
    synchronized OptionalLong position() {
        return start == null ? OptionalLong.of(position) : OptionalLong.empty();
    }

    /** Returns the readable offset range from the latest response, or null before the first. */
    synchronized @Nullable OffsetRange available() {
        return available;
    }

    /**
     * Returns the error that stopped the fetcher, or null. The error is withheld until all buffered records are taken.
     */
    synchronized @Nullable MillraceException failure() {
        return paused || !fetched.isEmpty() ? null : failure;
    }

    /** Like {@link #failure}, but returns each error only once. */
    synchronized @Nullable MillraceException takeNewFailure() {
        MillraceException mine = failure();
        if (mine == null || mine.equals(toldFailure)) {
            return null;
        }
        toldFailure = mine;
        return mine;
    }

    /** Appends up to {@code max} buffered records to the list. */
    void take(List<ConsumerRecord> records, int max) {
        synchronized (this) {
            int end = records.size() + max;
            ConsumerRecord taken = records.size() < end ? takeIfGiven() : null;
            while (taken != null) {
                records.add(taken);
                taken = records.size() < end ? takeIfGiven() : null;
            }
        }
        proceed();
    }

    /** Returns the next buffered record, or null if there is none. */
    @Nullable ConsumerRecord take() {
        ConsumerRecord taken;
        synchronized (this) {
            taken = takeIfGiven();
        }
        proceed();
        return taken;
    }

    private @Nullable ConsumerRecord takeIfGiven() {
        return paused || closed ? null : takeFetched();
    }

    private @Nullable ConsumerRecord takeFetched() {
        while (!fetched.isEmpty()) {
            FetchedBatches first = fetched.getFirst();
            try {
                RecordCursor record = first.next();
                position = Math.max(position, first.nextOffset());
                if (record != null) {
                    return new ConsumerRecord(
                            partition,
                            record.offset(),
                            record.timestampMillis(),
                            record.key(),
                            record.value(),
                            record.headers());
                }
                fetched.removeFirst();
                fetchedBytes -= first.sizeBytes();
            } catch (MillraceException corrupt) {
                era++; // discard the fetch in flight, which is past the corrupt batch
                busy = false;
                fetched.clear();
                fetchedBytes = 0;
                failure = corrupt;
            }
        }
        return null;
    }

    // -------------------------------------------------------------------------------------------------------- fetching

    /** Sends the next request if the buffer has space. */
    void proceed() {
        Runnable step = next();
        if (step != null) {
            step.run();
        }
    }

    private synchronized @Nullable Runnable next() {
        StartPosition from = start;
        if (closed || busy || failure != null) {
            return null;
        }
        long asked = era;
        if (from instanceof StartPosition.At at) {
            start = null;
            position = at.offset();
            fetchOffset = at.offset();
        } else if (from instanceof StartPosition.None) {
            failure = noPosition();
            return owner::changed;
        } else if (from != null) {
            busy = true;
            return () -> ask(asked, from);
        }
        int roomBytes = prefetchLimitBytes();
        int bytesMax = Math.min(settings.fetchBytesMax(), roomBytes);
        boolean full = !fetched.isEmpty() && fetchedBytes + bytesMax > roomBytes;
        if (paused || full) {
            return null;
        }
        busy = true;
        long offset = fetchOffset;
        return () -> fetch(asked, offset, bytesMax);
    }

    private MillraceException noPosition() {
        return new MillraceException(
                FailureReason.OFFSET_OUT_OF_RANGE,
                "no position for " + partition + " and automatic offset reset is disabled; seek to an offset first",
                Map.of("topic", partition.topic(), "partition", Integer.toString(partition.partition())));
    }

    private void ask(long asked, StartPosition from) {
        OptionalLong time =
                from instanceof StartPosition.AtTime at ? OptionalLong.of(at.timestampMillis()) : OptionalLong.empty();
        Futures.then(
                reader.listOffsets(time),
                answer -> {
                    OffsetRange range = new OffsetRange(answer.getEarliest(), answer.getLatest());
                    if (from instanceof StartPosition.Earliest) {
                        began(asked, range.earliest(), range);
                    } else {
                        began(
                                asked,
                                answer.hasOffsetAtTimestamp() ? answer.getOffsetAtTimestamp() : range.latest(),
                                range);
                    }
                },
                trouble -> troubled(asked, trouble));
    }

    private void began(long asked, long offset, OffsetRange range) {
        long before;
        synchronized (this) {
            if (asked != era) {
                return;
            }
            before = position;
            busy = false;
            troubles = 0;
            start = null;
            position = offset;
            fetchOffset = offset;
            available = range;
        }
        if (offset < before) {
            owner.wentBackFrom(before);
        }
        proceed();
        owner.changed();
    }

    private void fetch(long asked, long offset, int bytesMax) {
        FetchOptions options = new FetchOptions(
                        bytesMax, Math.min(settings.fetchBytesMin(), bytesMax), settings.fetchWaitMax())
                .withAnyReplica(settings.anyReplica());
        Futures.then(
                reader.fetchEncoded(offset, options)
                        .thenApply(answer -> new Answer(
                                answer.getTopicId(),
                                new FetchedBatches(partition, offset, answer.getRecordBatches()),
                                new OffsetRange(answer.getLogStartOffset(), answer.getHighWatermark()))),
                answer -> arrived(asked, answer),
                trouble -> troubled(asked, trouble));
    }

    private void arrived(long asked, Answer answer) {
        if (isOfAnotherTopic(answer)) {
            troubled(asked, createdAnew());
            return;
        }
        synchronized (this) {
            if (asked != era) {
                return;
            }
            topicId = answer.topicId() == 0 ? topicId : answer.topicId();
            busy = false;
            troubles = 0;
            available = answer.range();
            fetchOffset = answer.batches().endOffset();
            if (answer.batches().sizeBytes() > 0) {
                fetched.add(answer.batches());
                fetchedBytes += answer.batches().sizeBytes();
            }
        }
        // Claim the next fetch before waking the polling thread, and send it afterwards. That thread then gets its
        // records first and does not have to send the fetch itself.
        Runnable step = next();
        owner.changed();
        if (step != null) {
            step.run();
        }
    }

    private synchronized boolean isOfAnotherTopic(Answer answer) {
        return topicId != 0 && answer.topicId() != 0 && answer.topicId() != topicId;
    }

    private MillraceException createdAnew() {
        return new MillraceException(
                FailureReason.OFFSET_OUT_OF_RANGE,
                "the topic of " + partition + " was deleted and created again, so the position is invalid",
                Map.of("topic", partition.topic(), "partition", Integer.toString(partition.partition())));
    }

    private void troubled(long asked, MillraceException trouble) {
        Duration pause;
        synchronized (this) {
            if (asked != era) {
                return;
            }
            boolean resets =
                    trouble.reason() == FailureReason.OFFSET_OUT_OF_RANGE && settings.reset() != ResetPolicy.ERROR;
            if (resets && fetched.isEmpty()) {
                busy = false;
                topicId = 0;
                start = StartPosition.of(settings.reset());
                pause = Duration.ZERO;
            } else if (resets // return the buffered records first
                    || trouble.isRetriable()
                    || (owner.isAssignedByGroup() && RetryRules.mayBeStaleMetadata(trouble))) {
                troubles++;
                pause = retryPolicy.backoff(troubles, random);
            } else {
                busy = false;
                failure = trouble;
                pause = Duration.ZERO;
            }
        }
        if (pause.isZero()) {
            proceed();
            owner.changed();
        } else {
            timers.schedule(pause, () -> goOn(asked));
        }
    }

    private void goOn(long asked) {
        synchronized (this) {
            if (asked != era) {
                return;
            }
            busy = false;
        }
        proceed();
    }

    private record Answer(long topicId, FetchedBatches batches, OffsetRange range) {}

    /** Returns this partition's share of the consumer's prefetch buffer. */
    private int prefetchLimitBytes() {
        int shareBytes = settings.bufferBytesMax() / Math.max(1, owner.partitions());
        return Math.max(1, Math.min(settings.prefetchBytesMax(), shareBytes));
    }
}
