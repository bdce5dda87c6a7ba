package io.millrace.requests.consume;

import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.ConsumeAssignment;
import io.millrace.protocol.v1.ConsumeCommit;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.consume.ConsumeBackend.RequestCallback;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of one {@code Consume} stream. The caller reports an event, calls {@link #advance}, and takes
 * responses with {@link #poll} when the client can receive one. It also calls {@code advance} periodically.
 *
 * <p>Delivery is at least once, because a partition starts at the group's committed offset, and the session commits
 * only what the client has committed or where a partition without a usable offset starts. Memory is bounded by one
 * fetch response per partition and a limited number of commit results. Not thread-safe.
 */
final class ConsumeSession implements StreamMembership.Listener {
    /** How long a closing session may take to finish its commits. It then has as long again to leave. */
    static final long CLOSE_TIMEOUT_MILLIS = 10_000;

    /** The number of unsent commit results at which the session stops reading requests and sending commits. */
    static final int RESULTS_MAX = 1_000;

    /** How long records are kept for a client that makes no progress. Other clients may need the memory. */
    static final long READ_AHEAD_TIMEOUT_MILLIS = 5_000;

    private static final int PARTITIONS_PER_COMMIT_MAX = 1_000;
    /** The read-ahead of a stream, which its partitions share. */
    private static final int FETCH_BYTES = 1 << 20;

    private static final int PARTITION_FETCH_BYTES_MIN = 16 << 10;
    private static final long NEVER = Long.MAX_VALUE;

    private final ConsumeOptions options;
    private final ConsumeBackend backend;
    private final LongSupplier clock;
    private final Supplier<String> memberIds;

    /** The owned partitions. One that has delivered records moves to the end, so that they take turns. */
    private final Map<OwnedPartition.Id, OwnedPartition> partitions = new LinkedHashMap<>();

    private final Queue<CommitResult> results = new ArrayDeque<>();
    private StreamMembership membership;
    private boolean assignmentChanged;

    /** The earliest time for the next request of each kind, which is {@link #NEVER} while one is in flight. */
    private long commitAtMillis = Long.MIN_VALUE;

    private long fetchOffsetsAtMillis = Long.MIN_VALUE;

    /** Whether the client has yet to read the latest response. */
    private boolean sending;

    /** Releases the memory that the latest response may still use. */
    private final List<Runnable> releases = new ArrayList<>();

    /** The last time at which the client made progress or had nothing to do. */
    private long progressMillis;

    private long closeByMillis = NEVER;
    private @Nullable ApiError failure;

    /**
     * Creates a session, which joins in the first call of {@link #advance}.
     *
     * @param clock a monotonic clock in milliseconds
     * @param memberIds supplies a unique id for each join
     */
    ConsumeSession(ConsumeOptions options, ConsumeBackend backend, LongSupplier clock, Supplier<String> memberIds) {
        this.options = options;
        this.backend = backend;
        this.clock = clock;
        this.memberIds = memberIds;
        this.membership = new StreamMembership(memberIds.get(), options, backend, clock, this);
        this.progressMillis = clock.getAsLong();
    }

    // The client's side.

    boolean acceptsRequests() {
        return results.size() < RESULTS_MAX;
    }

    int unsentResults() {
        return results.size();
    }

    void onCommit(ConsumeCommit commit) {
        OwnedPartition partition = find(commit);
        if (partition == null) {
            rejectAsNotOwned(commit.getTopic(), commit.getPartition());
        } else if (commit.getOffset() < 0 || commit.getOffset() > partition.position()) {
            String problem =
                    "is " + commit.getOffset() + ", but must be between 0 and the end of the delivered records, "
                            + Math.max(0, partition.position());
            reject(commit.getTopic(), commit.getPartition(), new RequestError.InvalidRequest("offset", problem));
        } else if (partition.commit(commit.getOffset())) {
            progressMillis = clock.getAsLong();
        }
    }

    /** Without a topic id, prefers a deleted topic to its successor. That can cause duplicates but no loss. */
    private @Nullable OwnedPartition find(ConsumeCommit commit) {
        if (commit.getTopicId() != 0) {
            return partitions.get(new OwnedPartition.Id(commit.getTopic(), commit.getTopicId(), commit.getPartition()));
        }
        OwnedPartition found = null;
        for (OwnedPartition partition : partitions.values()) {
            boolean matches = partition.id().partition() == commit.getPartition()
                    && partition.id().topic().equals(commit.getTopic());
            if (matches && (found == null || partition.isRevoking())) {
                found = partition;
            }
        }
        return found;
    }

    private void rejectAsNotOwned(String topic, int partition) {
        String name = topic.substring(0, Math.min(topic.length(), TopicName.LENGTH_MAX));
        reject(
                name,
                partition,
                new GroupError.PartitionNotOwned(options.group(), membership.memberId(), name, partition));
    }

    private void reject(String topic, int partition, ApiError error) {
        results.add(CommitResult.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setError(error.toProto())
                .build());
    }

    /** Reports that the client has read the previous response, and returns the next one, or null if there is none. */
    @Nullable ConsumeResponse poll() {
        releases.forEach(Runnable::run);
        releases.clear();
        long uncommitted = uncommittedRecords();
        if (uncommitted == 0) {
            progressMillis = clock.getAsLong();
        }
        sending = true;
        ConsumeResponse response = nextResponse(options.uncommittedRecordsMax() - uncommitted);
        sending = response != null;
        return response;
    }

    private @Nullable ConsumeResponse nextResponse(long recordsMax) {
        ConsumeResponse.Builder response = ConsumeResponse.newBuilder();
        if (!results.isEmpty()) {
            return response.setCommitted(results.remove()).build();
        } else if (isClosing()) {
            return null;
        } else if (assignmentChanged) {
            assignmentChanged = false;
            return response.setAssignment(ConsumeAssignment.newBuilder()
                            .addAllPartitions(byTopic(partition -> !partition.isRevoking()))
                            .addAllRevoking(byTopic(OwnedPartition::isRevoking)))
                    .build();
        }
        OwnedPartition next = partitions.values().stream()
                .filter(OwnedPartition::hasRecords)
                .findFirst()
                .orElse(null);
        if (next == null || recordsMax <= 0) {
            return null;
        }
        partitions.remove(next.id());
        partitions.put(next.id(), next);
        return response.setBatch(next.take(recordsMax))
                .setThrottleMillis(next.takeThrottleMillis())
                .build();
    }

    private void releaseAfterSend(Runnable release) {
        if (sending) {
            releases.add(release);
        } else {
            release.run();
        }
    }

    private long uncommittedRecords() {
        return partitions.values().stream()
                .mapToLong(OwnedPartition::uncommittedRecords)
                .sum();
    }

    /** Stops delivery, finishes the commits that were received, and leaves the group. */
    void close() {
        if (!isClosing()) {
            long commitByMillis = clock.getAsLong() + CLOSE_TIMEOUT_MILLIS;
            closeByMillis = commitByMillis + CLOSE_TIMEOUT_MILLIS;
            partitions.values().forEach(partition -> partition.revoke(commitByMillis));
        }
    }

    @Override
    public void onFailure(ApiError error) {
        if (failure == null) {
            failure = error;
        }
        close();
    }

    /** Returns the error that ends the stream, or null. The session still has to close. */
    @Nullable ApiError failure() {
        return failure;
    }

    private boolean isClosing() {
        return closeByMillis != NEVER;
    }

    /** Returns whether the session has left the group or given up on that. It may still have results to poll. */
    boolean isClosed() {
        return isClosing() && (membership.hasLeft() || clock.getAsLong() >= closeByMillis);
    }

    // Decisions.

    /** Enforces the deadlines and sends the requests that are due. */
    void advance() {
        checkProgress();
        membership.checkSession();
        release(partition -> partition.isReleasable(!isClosing()));
        if (isClosed()) {
            return;
        } else if (isClosing() && partitions.isEmpty()) {
            membership.leave();
        } else if (membership.hasLeft()) {
            membership = new StreamMembership(memberIds.get(), options, backend, clock, this);
        }
        membership.sendRequests();
        sendCommits();
        fetchCommittedOffsets();
        if (clock.getAsLong() - progressMillis >= READ_AHEAD_TIMEOUT_MILLIS && !canDeliver()) {
            partitions.values().forEach(OwnedPartition::dropBuffer);
            return;
        }
        int fetchBytes = Math.max(PARTITION_FETCH_BYTES_MIN, FETCH_BYTES / Math.max(1, partitions.size()));
        partitions.values().forEach(partition -> partition.sendRequests(fetchBytes));
    }

    /** Returns the approximate heap size of the assigned partitions, without their records. */
    long partitionsHeapBytes() {
        long bytes = 0;
        for (OwnedPartition partition : partitions.values()) {
            bytes += partition.heapBytes();
        }
        return bytes;
    }

    private boolean canDeliver() {
        return !sending && uncommittedRecords() < options.uncommittedRecordsMax();
    }

    private void checkProgress() {
        long now = clock.getAsLong();
        if (!sending && (isClosing() || uncommittedRecords() == 0)) {
            progressMillis = now;
        } else if (now - progressMillis >= options.processingTimeoutMillis()) {
            onFailure(new RequestError.ConsumerStalled(options.processingTimeoutMillis()));
        }
    }

    private void release(Predicate<OwnedPartition> condition) {
        for (OwnedPartition partition : select(condition)) {
            partition.revoke(clock.getAsLong());
            partitions.remove(partition.id());
            if (partition.hasUnconfirmedCommit()) {
                rejectAsNotOwned(partition.id().topic(), partition.id().partition());
            }
            assignmentChanged = true;
            membership.onReleased();
        }
    }

    private List<OwnedPartition> select(Predicate<OwnedPartition> condition) {
        return partitions.values().stream().filter(condition).toList();
    }

    // The group's side.

    @Override
    public List<TopicPartitions> owned() {
        return byTopic(partition -> true);
    }

    private List<TopicPartitions> byTopic(Predicate<OwnedPartition> condition) {
        Map<Long, TopicPartitions.Builder> topics = new LinkedHashMap<>();
        select(condition).stream()
                .map(OwnedPartition::id)
                .sorted(Comparator.comparing(OwnedPartition.Id::topic).thenComparingInt(OwnedPartition.Id::partition))
                .forEach(id -> topics.computeIfAbsent(id.topicId(), topicId -> TopicPartitions.newBuilder())
                        .setTopic(id.topic())
                        .setTopicId(id.topicId())
                        .addPartitions(id.partition()));
        return topics.values().stream().map(TopicPartitions.Builder::build).toList();
    }

    @Override
    public void onAssignment(List<TopicPartitions> assignment, long revokeByMillis) {
        if (isClosing()) {
            return; // Everything is being revoked already, and the leave releases the partitions that were added.
        }
        Set<OwnedPartition.Id> assigned = new LinkedHashSet<>();
        for (TopicPartitions topic : assignment) {
            topic.getPartitionsList()
                    .forEach(number ->
                            assigned.add(new OwnedPartition.Id(topic.getTopic(), topic.getTopicId(), number)));
        }
        // If a revoked partition is assigned again, another member may have owned it in between.
        release(partition -> partition.isRevoking() && assigned.contains(partition.id()));
        long deadline = Math.min(revokeByMillis, clock.getAsLong() + options.processingTimeoutMillis());
        select(partition -> !assigned.contains(partition.id())).forEach(partition -> partition.revoke(deadline));
        for (OwnedPartition.Id id : assigned) {
            partitions.computeIfAbsent(
                    id,
                    added -> new OwnedPartition(
                            added, options, backend, clock, this::onFailure, this::releaseAfterSend));
        }
        assignmentChanged = true;
    }

    @Override
    public void onLost() {
        release(partition -> true);
    }

    private void fetchCommittedOffsets() {
        List<OwnedPartition> starting = select(OwnedPartition::needsCommittedOffset);
        if (starting.isEmpty() || clock.getAsLong() < fetchOffsetsAtMillis) {
            return;
        }
        fetchOffsetsAtMillis = NEVER;
        FetchOffsetsRequest request = FetchOffsetsRequest.newBuilder()
                .setGroup(options.group())
                .setMemberId(membership.memberId())
                .setMemberEpoch(membership.epoch())
                .addAllPartitions(byTopic(OwnedPartition::needsCommittedOffset))
                .setRequireStable(true)
                .build();
        backend.fetchOffsets(
                request,
                new RequestCallback<>(
                        response -> onCommittedOffsets(starting, response),
                        error -> fetchOffsetsAtMillis = retryTimeAfter(error)));
    }

    private void onCommittedOffsets(List<OwnedPartition> starting, FetchOffsetsResponse response) {
        fetchOffsetsAtMillis = clock.getAsLong();
        Map<OwnedPartition.Id, OptionalLong> offsets = new HashMap<>();
        response.getOffsetsList()
                .forEach(found -> offsets.put(
                        new OwnedPartition.Id(found.getTopic(), found.getTopicId(), found.getPartition()),
                        OptionalLong.of(found.getOffset())));
        starting.forEach(partition -> partition.start(offsets.getOrDefault(partition.id(), OptionalLong.empty())));
    }

    private void sendCommits() {
        if (clock.getAsLong() < commitAtMillis || !(acceptsRequests() || isClosing())) {
            return;
        }
        List<OwnedPartition> due = partitions.values().stream()
                .filter(OwnedPartition::isCommitDue)
                .limit(PARTITIONS_PER_COMMIT_MAX)
                .toList();
        if (due.isEmpty()) {
            return;
        }
        commitAtMillis = NEVER;
        CommitOffsetsRequest.Builder request = CommitOffsetsRequest.newBuilder()
                .setGroup(options.group())
                .setMemberId(membership.memberId())
                .setMemberEpoch(membership.epoch())
                .setAllowRewind(due.stream().anyMatch(OwnedPartition::rewinds));
        due.forEach(partition -> request.addOffsets(partition.startCommit()));
        backend.commit(
                request.build(),
                new RequestCallback<>(response -> onCommitted(due, response.getResultsList()), error -> {
                    due.forEach(partition -> partition.finishCommit(OwnedPartition.isRetriable(error)));
                    commitAtMillis = retryTimeAfter(error);
                }));
    }

    private void onCommitted(List<OwnedPartition> committed, List<CommitResult> outcomes) {
        commitAtMillis = clock.getAsLong();
        for (int i = 0; i < committed.size(); i++) {
            OwnedPartition partition = committed.get(i);
            boolean retry = outcomes.get(i).getError().getRetryDelayMillis() > 0;
            partition.finishCommit(retry);
            if (retry) {
                commitAtMillis = clock.getAsLong() + Backoff.ELECTION.delayMillis();
            } else if (partition.equals(partitions.get(partition.id()))) { // otherwise, release() has sent a result
                results.add(outcomes.get(i));
            }
        }
    }

    private long retryTimeAfter(ApiError error) {
        if (!OwnedPartition.isRetriable(error)) {
            onFailure(error);
        }
        return clock.getAsLong() + Backoff.ELECTION.delayMillis();
    }
}
