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
 * One partition of a consumer: keeps fetching while there is room for what comes, one fetch at a time, and gives it out record by
 * record. Nothing else of the consumer waits for it, and it holds no thread.
 *
 * <pre>
 *            position known             room                 answer
 *  ──▶ lost ──────────────────▶ idle ─────────▶ fetching ──────────────▶ idle
 *       ▲  ask for the offsets    ▲                │ trouble that passes: a while, then idle
 *       │                         └────────────────┤
 *       └──────────────────────────────────────────┤ out of range, and the policy says where else
 *                                                  └──▶ failed: until the application seeks
 * </pre>
 */
final class PartitionFeed {
    /** The consumer. */
    interface Owner {
        /** Something can be taken, or has failed. Called without a lock. */
        void changed();

        /** By the policy it goes on before this offset, where it was: the log has lost its end. Called without a lock. */
        void wentBackFrom(long offset);

        /** Whether the group decides if the partition is read: then one that is unknown is waited for. */
        boolean isAssignedByGroup();

        /** How many partitions share {@link ConsumerSettings#bufferBytesMax}. */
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

    /** Null once it is known as {@link #position}. */
    private @Nullable StartPosition start;
    /** Of the next record to give out. */
    private long position;
    /** Of the next record to fetch. */
    private long fetchOffset;

    /** That the offsets are of; 0: not known yet. */
    private long topicId;

    private @Nullable OffsetRange available;
    private @Nullable MillraceException failure;
    private @Nullable MillraceException toldFailure;
    private boolean paused;
    private boolean closed;
    /** A call is under way, or the time after a failed one. */
    private boolean busy;
    /** Grows with each seek: an answer to an earlier question is nobody's. */
    private long era;
    /** In a row. */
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

    // ------------------------------------------------------------------------------------------------ the application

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

    /** Fetches nothing and gives out nothing until {@link #resume}; what is here stays. */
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

    /** The offset of the next record to give out; empty while that is not known. */
    synchronized OptionalLong position() {
        return start == null ? OptionalLong.of(position) : OptionalLong.empty();
    }

    /** What could be read when the last answer came. */
    synchronized @Nullable OffsetRange available() {
        return available;
    }

    /** What keeps it from going on; null if nothing does. Whatever is here comes first. */
    synchronized @Nullable MillraceException failure() {
        return paused || !fetched.isEmpty() ? null : failure;
    }

    /** The same, if it was not asked for before. */
    synchronized @Nullable MillraceException takeNewFailure() {
        MillraceException mine = failure();
        if (mine == null || mine.equals(toldFailure)) {
            return null;
        }
        toldFailure = mine;
        return mine;
    }

    /** Adds the next records, of which so many are wanted at most. */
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

    /** The next record; null if there is none now. */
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
                era++; // what is under way lies behind it
                busy = false;
                fetched.clear();
                fetchedBytes = 0;
                failure = corrupt;
            }
        }
        return null;
    }

    // -------------------------------------------------------------------------------------------------------- fetching

    /** Asks for what is next, if there is room for it. */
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
                "nobody has said where to begin in " + partition,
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
        // Who waits for records hears first, and finds the next fetch taken care of.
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
                "the topic of " + partition + " was deleted, and there is another of that name",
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
            } else if (resets // what is here is given out first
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
