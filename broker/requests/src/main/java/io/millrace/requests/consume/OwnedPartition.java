package io.millrace.requests.consume;

import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.Isolation;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.Record;
import io.millrace.requests.consume.ConsumeBackend.RequestCallback;
import io.millrace.requests.memory.OutboundResponse;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A partition during one continuous ownership by a stream: its read position, at most one fetch response, and the
 * progress of its commits. A partition that is assigned again gets a new instance, so late responses cannot affect it.
 */
final class OwnedPartition {
    private static final int HEAP_BYTES = 1 << 10;

    static final int FETCH_WAIT_MILLIS = 5_000;

    private static final long COMMIT_WAIT_MILLIS = 5_000;
    private static final long UNKNOWN = -1;

    /** A partition of a topic. The id distinguishes a recreated topic from its predecessor. */
    record Id(String topic, long topicId, int partition) {}

    private enum Phase {
        /** The group's committed offset is not known yet. */
        NEEDS_COMMITTED_OFFSET,
        /** There is no committed offset, or the position is out of range. */
        NEEDS_OFFSET_RANGE,
        READING,
        /** Delivery has stopped for good. */
        REVOKING
    }

    private final Id id;
    private final ConsumeOptions options;
    private final ConsumeBackend backend;
    private final LongSupplier clock;
    private final Consumer<ApiError> onFailure;
    /** Receives the release of a buffer from which a batch may still be waiting to be sent. */
    private final Consumer<Runnable> releaseAfterSend;

    private Phase phase = Phase.NEEDS_COMMITTED_OFFSET;
    private boolean requestInFlight;
    private long retryAtMillis = Long.MIN_VALUE;
    private long releaseAtMillis = Long.MAX_VALUE;
    private long failAtMillis = Long.MAX_VALUE;

    private @Nullable OutboundResponse<FetchResponse> buffer;
    private int bufferIndex;
    /** The time that fetches have waited for the quota since the last delivery. */
    private long throttleMillis;

    /** The offset of the next record to deliver. */
    private long position = UNKNOWN;
    /** The highest offset that the client has committed, or the start position. Never above {@link #position}. */
    private long processed = UNKNOWN;

    private final UncommittedRecords uncommitted = new UncommittedRecords();

    private boolean commitDue;
    private boolean commitInFlight;
    /** Whether the group's committed offset is beyond the end of the log, so that a commit must move it back. */
    private boolean rewinds;

    OwnedPartition(
            Id id,
            ConsumeOptions options,
            ConsumeBackend backend,
            LongSupplier clock,
            Consumer<ApiError> onFailure,
            Consumer<Runnable> releaseAfterSend) {
        this.id = id;
        this.options = options;
        this.backend = backend;
        this.clock = clock;
        this.onFailure = onFailure;
        this.releaseAfterSend = releaseAfterSend;
    }

    Id id() {
        return id;
    }

    // Reading.

    boolean needsCommittedOffset() {
        return phase == Phase.NEEDS_COMMITTED_OFFSET;
    }

    void start(OptionalLong committed) {
        if (needsCommittedOffset()) {
            moveTo(committed.orElse(UNKNOWN));
            phase = committed.isPresent() ? Phase.READING : Phase.NEEDS_OFFSET_RANGE;
        }
    }

    private void moveTo(long offset) {
        position = offset;
        processed = offset;
    }

    /** Sends the read that is due, if any. The position jumps only when all delivered records are committed. */
    void sendRequests(int fetchBytesMax) {
        if (requestInFlight || buffer != null || clock.getAsLong() < retryAtMillis) {
            return;
        }
        if (phase == Phase.READING) {
            requestInFlight = true;
            FetchRequest request = FetchRequest.newBuilder()
                    .setTopic(id.topic())
                    .setPartition(id.partition())
                    .setOffset(position)
                    .setMaxBytes(fetchBytesMax)
                    .setMaxWaitMillis(FETCH_WAIT_MILLIS)
                    .setIsolation(options.isolation())
                    .setFilter(options.filter())
                    .build();
            backend.fetch(request, new RequestCallback<>(this::onFetched, this::onReadError));
        } else if (phase == Phase.NEEDS_OFFSET_RANGE && uncommittedRecords() == 0) {
            requestInFlight = true;
            ListOffsetsRequest request = ListOffsetsRequest.newBuilder()
                    .setTopic(id.topic())
                    .setPartition(id.partition())
                    .setLinearizable(true) // a deposed leader could report an old end of the log
                    .build();
            backend.listOffsets(request, new RequestCallback<>(this::onOffsetRange, this::onReadError));
        }
    }

    private void onOffsetRange(ListOffsetsResponse range) {
        requestInFlight = false;
        if (phase != Phase.NEEDS_OFFSET_RANGE) {
            return;
        }
        phase = Phase.READING;
        if (position == UNKNOWN || position > range.getLatest()) {
            rewinds = position != UNKNOWN;
            long end =
                    options.isolation() == Isolation.READ_COMMITTED ? range.getLastStableOffset() : range.getLatest();
            moveTo(options.startsAtLatest() ? end : range.getEarliest());
            commitDue |= options.startsAtLatest() || rewinds;
        } else if (position < range.getEarliest()) {
            moveTo(range.getEarliest());
        }
    }

    private void onFetched(OutboundResponse<FetchResponse> fetched) {
        requestInFlight = false;
        throttleMillis += fetched.message().getThrottleMillis();
        boolean isSameTopic = fetched.message().getTopicId() == id.topicId();
        if (phase == Phase.READING && isSameTopic && fetched.message().getRecordsCount() > 0) {
            buffer = fetched;
            bufferIndex = 0;
            return;
        }
        if (phase == Phase.READING && isSameTopic && fetched.message().getNextOffset() > position) {
            skipTo(fetched.message().getNextOffset());
        }
        fetched.onSent().run();
        if (!isSameTopic) {
            backOff(); // The topic was recreated, and the coordinator is about to revoke this partition.
        }
    }

    /** Skips markers, and aborted, compacted or filtered records. The client has nothing to commit for them. */
    private void skipTo(long offset) {
        position = offset;
        if (uncommittedRecords() == 0) {
            commit(offset);
        }
    }

    private void onReadError(ApiError error) {
        requestInFlight = false;
        if (phase == Phase.REVOKING) {
            return;
        }
        backOff();
        if (error instanceof PartitionError.OffsetOutOfRange) {
            phase = Phase.NEEDS_OFFSET_RANGE;
        } else if (!isRetriable(error) && !(error instanceof PartitionError.FilterFailed && awaitsCommits())) {
            onFailure.accept(error);
        }
    }

    /**
     * Returns whether the end of the stream should wait for the commit of the delivered records. Otherwise, each new
     * stream would repeat them before it fails at the same record. A client that commits rarely still gets the error.
     */
    private boolean awaitsCommits() {
        failAtMillis = Math.min(failAtMillis, clock.getAsLong() + COMMIT_WAIT_MILLIS);
        return (uncommittedRecords() > 0 || hasUnconfirmedCommit()) && clock.getAsLong() < failAtMillis;
    }

    /**
     * Returns whether a request about assigned partitions should be repeated. If a topic is unknown, either this
     * broker's metadata will catch up or the coordinator will revoke the partition. Heartbeats deal with fencing.
     */
    static boolean isRetriable(ApiError error) {
        return error.temporary()
                || error instanceof TopicError.UnknownTopic
                || error instanceof TopicError.UnknownPartition
                || StreamMembership.isFenced(error);
    }

    private void backOff() {
        retryAtMillis = clock.getAsLong() + Backoff.ELECTION.delayMillis();
    }

    boolean hasRecords() {
        return buffer != null;
    }

    /** Returns the time that fetches have waited for the quota since the previous call. */
    int takeThrottleMillis() {
        int millis = (int) Math.min(Integer.MAX_VALUE, throttleMillis);
        throttleMillis = 0;
        return millis;
    }

    /** Removes buffered records, which then count as delivered. */
    FetchedPartition take(long recordsMax) {
        OutboundResponse<FetchResponse> fetched = Objects.requireNonNull(buffer);
        FetchResponse response = fetched.message();
        int end = (int) Math.min(response.getRecordsCount(), bufferIndex + recordsMax);
        List<Record> records = response.getRecordsList().subList(bufferIndex, end);
        bufferIndex = end;
        position = records.get(records.size() - 1).getOffset() + 1;
        for (int from = 0, to = 1; to <= records.size(); to++) {
            long next = records.get(to - 1).getOffset() + 1;
            if (to == records.size() || records.get(to).getOffset() != next) {
                uncommitted.add(next, to - from);
                from = to;
            }
        }
        if (end == response.getRecordsCount()) {
            dropBuffer();
        }
        return FetchedPartition.newBuilder()
                .setTopic(id.topic())
                .setTopicId(id.topicId())
                .setPartition(id.partition())
                .addAllRecords(records)
                .setNextOffset(position)
                .setLogStartOffset(response.getLogStartOffset())
                .setHighWatermark(response.getHighWatermark())
                .setLastStableOffset(response.getLastStableOffset())
                .build();
    }

    /** Drops the undelivered records. They are fetched again if the partition is still being read. */
    void dropBuffer() {
        if (buffer != null && bufferIndex == 0) {
            buffer.onSent().run();
        } else if (buffer != null) {
            releaseAfterSend.accept(buffer.onSent());
        }
        buffer = null;
    }

    // Commits.

    /** Returns the highest offset that the client may commit, or -1 if the start position is not known yet. */
    long position() {
        return position;
    }

    /** Returns the approximate heap size of this partition, without its records and its fetch in progress. */
    long heapBytes() {
        return HEAP_BYTES + uncommitted.heapBytes();
    }

    long uncommittedRecords() {
        return uncommitted.count();
    }

    /** Accepts a commit up to {@link #position}, and returns whether it covers any new record. */
    boolean commit(long offset) {
        boolean advances = offset > processed;
        processed = Math.max(processed, offset);
        uncommitted.removeBefore(processed);
        if (uncommittedRecords() == 0) {
            processed = position; // includes the offsets that were skipped after the last record
        }
        commitDue = true;
        return advances;
    }

    boolean isCommitDue() {
        return commitDue;
    }

    boolean hasUnconfirmedCommit() {
        return commitDue || commitInFlight;
    }

    boolean rewinds() {
        return rewinds;
    }

    PartitionCommit startCommit() {
        commitDue = false;
        commitInFlight = true;
        return PartitionCommit.newBuilder()
                .setTopic(id.topic())
                .setTopicId(id.topicId())
                .setPartition(id.partition())
                .setOffset(processed)
                .build();
    }

    void finishCommit(boolean retry) {
        commitInFlight = false;
        commitDue |= retry;
        rewinds &= commitDue;
    }

    // Revocation.

    /** Stops delivery and drops the undelivered records. An earlier deadline stays in effect. */
    void revoke(long deadlineMillis) {
        phase = Phase.REVOKING;
        releaseAtMillis = Math.min(releaseAtMillis, deadlineMillis);
        dropBuffer();
    }

    boolean isRevoking() {
        return phase == Phase.REVOKING;
    }

    /**
     * Returns whether the revocation has finished or timed out.
     *
     * @param clientMayCommit false if no more commits can arrive
     */
    boolean isReleasable(boolean clientMayCommit) {
        boolean awaitsClient = clientMayCommit && uncommittedRecords() > 0;
        return isRevoking() && ((!awaitsClient && !hasUnconfirmedCommit()) || clock.getAsLong() >= releaseAtMillis);
    }
}
