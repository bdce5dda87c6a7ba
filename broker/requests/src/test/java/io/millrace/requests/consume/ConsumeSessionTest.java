package io.millrace.requests.consume;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.ConsumeCommit;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.LeaveGroupResponse;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.requests.memory.OutboundResponse;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

/** Tests the state machine of a {@code Consume} stream with scripted responses and virtual time. */
class ConsumeSessionTest {
    private static final long TOPIC_ID = 7;
    private static final int WINDOW = 10;
    private static final int PROCESSING_MILLIS = 20_000;
    private static final int SESSION_MILLIS = 30_000;
    private static final long RETRY = Backoff.ELECTION.delayMillis();
    private static final ApiError UNAVAILABLE = new RequestError.CoordinatorUnavailable("failover");
    private static final ApiError NO_LEADER =
            new PartitionError.NoLeader("t", 0, OptionalInt.empty(), Optional.empty());

    /** A request that the test has yet to respond to. */
    private final class Call<Q extends Message, R> {
        final Q request;
        private final ConsumeBackend.RequestCallback<R> callback;

        Call(Q request, ConsumeBackend.RequestCallback<R> callback) {
            this.request = request;
            this.callback = callback;
        }

        void respond(R response) {
            callback.onResponse().accept(response);
            session.advance();
        }

        void fail(ApiError error) {
            callback.onError().accept(error);
            session.advance();
        }
    }

    private final Deque<Call<HeartbeatRequest, HeartbeatResponse>> heartbeats = new ArrayDeque<>();
    private final Deque<Call<LeaveGroupRequest, LeaveGroupResponse>> leaves = new ArrayDeque<>();
    private final Deque<Call<CommitOffsetsRequest, CommitOffsetsResponse>> commits = new ArrayDeque<>();
    private final Deque<Call<FetchOffsetsRequest, FetchOffsetsResponse>> offsetFetches = new ArrayDeque<>();
    private final Deque<Call<ListOffsetsRequest, ListOffsetsResponse>> ranges = new ArrayDeque<>();
    private final Deque<Call<FetchRequest, OutboundResponse<FetchResponse>>> fetches = new ArrayDeque<>();

    private final ConsumeBackend backend = new ConsumeBackend() {
        @Override
        public void heartbeat(HeartbeatRequest request, RequestCallback<HeartbeatResponse> callback) {
            heartbeats.add(new Call<>(request, callback));
        }

        @Override
        public void leave(LeaveGroupRequest request, RequestCallback<LeaveGroupResponse> callback) {
            leaves.add(new Call<>(request, callback));
        }

        @Override
        public void commit(CommitOffsetsRequest request, RequestCallback<CommitOffsetsResponse> callback) {
            commits.add(new Call<>(request, callback));
        }

        @Override
        public void fetchOffsets(FetchOffsetsRequest request, RequestCallback<FetchOffsetsResponse> callback) {
            offsetFetches.add(new Call<>(request, callback));
        }

        @Override
        public void listOffsets(ListOffsetsRequest request, RequestCallback<ListOffsetsResponse> callback) {
            ranges.add(new Call<>(request, callback));
        }

        @Override
        public void fetch(FetchRequest request, RequestCallback<OutboundResponse<FetchResponse>> callback) {
            fetches.add(new Call<>(request, callback));
        }
    };

    private long now = -5_000; // A monotonic clock may be negative.
    private int joins;
    private int unreleasedFetches;
    private ConsumeSession session = newSession(SubscribePartition.End.EARLIEST);

    private ConsumeSession newSession(SubscribePartition.End start) {
        ConsumeOptions options = ConsumeOptions.of(ConsumeSubscription.newBuilder()
                .setGroup("g")
                .addTopics("t")
                .setStart(start)
                .setMaxUncommittedRecords(WINDOW)
                .setProcessingTimeoutMillis(PROCESSING_MILLIS)
                .build());
        return new ConsumeSession(options, backend, () -> now, () -> "member-" + ++joins);
    }

    private void elapse(long millis) {
        now += millis;
        session.advance();
    }

    private static HeartbeatResponse assignment(long epoch, Integer... partitions) {
        return HeartbeatResponse.newBuilder()
                .setMemberEpoch(epoch)
                .addAssignment(TopicPartitions.newBuilder()
                        .setTopic("t")
                        .setTopicId(TOPIC_ID)
                        .addAllPartitions(List.of(partitions)))
                .setHeartbeatIntervalMillis(SESSION_MILLIS / 3)
                .setSessionTimeoutMillis(SESSION_MILLIS)
                .setRebalanceTimeoutMillis(PROCESSING_MILLIS + 15_000)
                .build();
    }

    /** Joins with partitions that all have the committed offset 100. */
    private void join(Integer... partitions) {
        session.advance();
        heartbeats.removeLast().respond(assignment(1, partitions));
        offsetFetches.remove().respond(committedAt(100, partitions));
        assertThat(read()).containsExactly("assigned " + List.of(partitions) + " revoking []");
    }

    private static FetchOffsetsResponse committedAt(long offset, Integer... partitions) {
        FetchOffsetsResponse.Builder response = FetchOffsetsResponse.newBuilder();
        for (int partition : partitions) {
            response.addOffsets(CommittedOffset.newBuilder()
                    .setTopic("t")
                    .setTopicId(TOPIC_ID)
                    .setPartition(partition)
                    .setOffset(offset));
        }
        return response.build();
    }

    /** Responds to the oldest fetch. */
    private void supply(int records) {
        supply(records, TOPIC_ID);
    }

    private void supply(int records, long topicId) {
        var fetch = fetches.remove();
        FetchResponse.Builder response = FetchResponse.newBuilder().setTopicId(topicId);
        for (int i = 0; i < records; i++) {
            response.addRecordsBuilder().setOffset(fetch.request.getOffset() + i);
        }
        unreleasedFetches++;
        fetch.respond(new OutboundResponse<>(response.build(), () -> unreleasedFetches--));
    }

    private void supplyRange(long earliest, long latest) {
        ranges.remove()
                .respond(ListOffsetsResponse.newBuilder()
                        .setEarliest(earliest)
                        .setLatest(latest)
                        .setLastStableOffset(latest)
                        .build());
    }

    private void commit(int partition, long offset) {
        session.onCommit(ConsumeCommit.newBuilder()
                .setTopic("t")
                .setPartition(partition)
                .setOffset(offset)
                .build());
        session.advance();
    }

    private void confirmCommit() {
        var commit = commits.remove();
        CommitOffsetsResponse.Builder response = CommitOffsetsResponse.newBuilder();
        commit.request
                .getOffsetsList()
                .forEach(offset -> response.addResultsBuilder()
                        .setPartition(offset.getPartition())
                        .setCommittedOffset(offset.getOffset()));
        commit.respond(response.build());
    }

    /** Reads all available responses. */
    private List<String> read() {
        List<String> all = new ArrayList<>();
        for (ConsumeResponse response = session.poll(); response != null; response = session.poll()) {
            all.add(describe(response));
            session.advance();
        }
        return all;
    }

    private static String describe(ConsumeResponse response) {
        if (response.hasBatch()) {
            FetchedPartition batch = response.getBatch();
            return batch.getPartition() + ": " + batch.getRecords(0).getOffset() + " to " + batch.getNextOffset();
        } else if (response.hasCommitted()) {
            CommitResult result = response.getCommitted();
            return result.getPartition() + ": "
                    + (result.hasError() ? result.getError().getReason() : "committed " + result.getCommittedOffset());
        }
        return "assigned " + numbers(response.getAssignment().getPartitionsList()) + " revoking "
                + numbers(response.getAssignment().getRevokingList());
    }

    private static List<Integer> numbers(List<TopicPartitions> topics) {
        return topics.stream()
                .flatMap(topic -> topic.getPartitionsList().stream())
                .toList();
    }

    private List<Integer> reportedAsOwned() {
        return numbers(heartbeats.getLast().request.getOwnedList());
    }

    @Test
    void partitionStartsOnlyFromAStableOffset() {
        session.advance();
        heartbeats.removeLast().respond(assignment(1, 0));
        assertThat(offsetFetches.element().request.getRequireStable()).isTrue();
        offsetFetches.remove().fail(new GroupError.UnstableOffsets("g"));
        assertThat(fetches).isEmpty();

        now += RETRY;
        session.advance();
        offsetFetches.remove().respond(committedAt(7, 0));
        read();
        assertThat(fetches.element().request.getOffset()).isEqualTo(7);
    }

    @Test
    void uncommittedRecordsAreLimitedAndPartitionsTakeTurns() {
        join(0, 1);
        supply(15);
        supply(15);
        assertThat(read()).containsExactly("0: 100 to 110");
        assertThat(fetches).isEmpty();

        commit(0, 104);
        assertThat(read()).containsExactly("1: 100 to 104");
        commit(0, 110);
        assertThat(read()).containsExactly("0: 110 to 115", "1: 104 to 105");
        assertThat(fetches.remove().request.getOffset()).isEqualTo(115);
        assertThat(unreleasedFetches).isEqualTo(1);
    }

    @Test
    void defaultsLetAClientThatCommitsEachBatchTakeHalfASecondForARecord() {
        var defaults = ConsumeSubscription.newBuilder().setGroup("g").addTopics("t");
        session = new ConsumeSession(ConsumeOptions.of(defaults.build()), backend, () -> now, () -> "member");
        join(0);
        supply(5_000);
        FetchedPartition batch = Objects.requireNonNull(session.poll()).getBatch();
        read();

        for (int i = 0; i < batch.getRecordsCount(); i++) {
            elapse(500);
            if (!heartbeats.isEmpty()) {
                heartbeats.remove().respond(assignment(1, 0));
            }
        }
        commit(0, batch.getNextOffset());

        assertThat(session.failure()).isNull();
        assertThat(commits.remove().request.getOffsets(0).getOffset()).isEqualTo(batch.getNextOffset());
    }

    @Test
    void memoryIsHeldUntilTheClientHasReadTheBatch() {
        join(0);
        supply(3);
        assertThat(session.poll()).isNotNull();
        assertThat(unreleasedFetches).isEqualTo(1);
        assertThat(session.poll()).isNull();
        assertThat(unreleasedFetches).isZero();
    }

    @Test
    void partlySentBufferStaysChargedWhenTheSessionCloses() {
        join(0);
        supply(15);
        assertThat(session.poll()).isNotNull();
        session.close();
        assertThat(unreleasedFetches).isEqualTo(1);
        assertThat(session.poll()).isNull();
        assertThat(unreleasedFetches).isZero();
    }

    @Test
    void slowClientHoldsNoMemoryAndMissesNoRecords() {
        join(0);
        supply(15);
        read();
        elapse(ConsumeSession.READ_AHEAD_TIMEOUT_MILLIS);
        assertThat(unreleasedFetches).isZero();
        assertThat(fetches).isEmpty();

        commit(0, 110);
        supply(5);
        assertThat(read()).containsExactly("0: 110 to 115");
    }

    @Test
    void commitsOutsideTheDeliveredRecordsAreRejected() {
        join(0);
        supply(15);
        read();
        commit(0, 111); // fetched, but not delivered
        commit(0, -1);
        commit(1, 100);
        session.onCommit(ConsumeCommit.newBuilder()
                .setTopic("t")
                .setTopicId(TOPIC_ID + 1)
                .setOffset(101)
                .build());

        assertThat(read())
                .containsExactly(
                        "0: INVALID_REQUEST", "0: INVALID_REQUEST", "1: PARTITION_NOT_OWNED", "0: PARTITION_NOT_OWNED");
        assertThat(commits).isEmpty();
    }

    @Test
    void commitsAreCombinedAndRetried() {
        join(0);
        supply(5);
        read();
        commit(0, 101);
        commit(0, 103);
        commit(0, 102);
        commits.remove().fail(UNAVAILABLE);
        assertThat(commits).isEmpty();
        elapse(RETRY);
        commits.remove()
                .respond(CommitOffsetsResponse.newBuilder()
                        .addResults(CommitResult.newBuilder().setError(NO_LEADER.toProto()))
                        .build());
        elapse(RETRY);
        confirmCommit();

        assertThat(read()).containsExactly("0: committed 103");
        assertThat(commits).isEmpty();
    }

    @Test
    void unreadResultsStopTheRequests() {
        join(0);
        for (int i = 0; i < ConsumeSession.RESULTS_MAX; i++) {
            commit(9, 0);
        }
        assertThat(session.acceptsRequests()).isFalse();
        read();
        assertThat(session.acceptsRequests()).isTrue();
    }

    @Test
    void revokedPartitionIsReleasedOnlyAfterItsDeliveredRecordsAreCommitted() {
        join(0, 1);
        supply(15);
        read();
        heartbeats.remove().respond(assignment(2, 1));
        assertThat(read()).containsExactly("assigned [1] revoking [0]");
        assertThat(unreleasedFetches).isZero();

        commit(0, 110);
        assertThat(reportedAsOwned()).containsExactly(0, 1);
        confirmCommit();
        assertThat(reportedAsOwned()).containsExactly(1);
        assertThat(read()).containsExactly("0: committed 110", "assigned [1] revoking []");

        heartbeats.removeFirst().fail(new GroupError.UnknownMember("g", "superseded"));
        assertThat(leaves).isEmpty();
    }

    @Test
    void revocationTimesOutWithoutAffectingTheOtherPartitions() {
        join(0, 1);
        supply(2);
        supply(2);
        read();
        heartbeats.remove().respond(assignment(2, 1));
        elapse(PROCESSING_MILLIS - 1);
        commit(1, 102);
        assertThat(reportedAsOwned()).containsExactly(0, 1);

        elapse(1);
        assertThat(reportedAsOwned()).containsExactly(1);
        commit(0, 102);
        assertThat(read()).containsExactly("0: PARTITION_NOT_OWNED", "assigned [1] revoking []");
        assertThat(session.failure()).isNull();
    }

    @Test
    void fencedMemberLeavesAndRejoinsWithANewIdAndIgnoresLateResponses() {
        join(0);
        supply(5);
        read();
        commit(0, 105);
        heartbeats.remove().fail(new GroupError.FencedMemberEpoch("g", "member-1", 1, 2));
        assertThat(read()).containsExactly("0: PARTITION_NOT_OWNED", "assigned [] revoking []");
        elapse(RETRY);
        leaves.remove().respond(LeaveGroupResponse.getDefaultInstance());

        assertThat(heartbeats.getLast().request.getMemberId()).isEqualTo("member-2");
        assertThat(heartbeats.getLast().request.getMemberEpoch()).isZero();
        join(0);
        supply(5); // the fetch of the first membership, at offset 105
        commits.remove().fail(new GroupError.UnknownMember("g", "member-1"));
        elapse(RETRY);
        supply(5);
        assertThat(read()).containsExactly("0: 100 to 105");
        assertThat(commits).isEmpty();
        assertThat(unreleasedFetches).isZero();
    }

    @Test
    void deliveryContinuesDuringACoordinatorFailoverUntilTheSessionMayHaveExpired() {
        join(0);
        heartbeats.remove().fail(UNAVAILABLE);
        elapse(SESSION_MILLIS - 1);
        assertThat(heartbeats.getLast().request.getMemberId()).isEqualTo("member-1");
        supply(15);
        assertThat(read()).containsExactly("0: 100 to 110");

        elapse(1);
        assertThat(read()).containsExactly("assigned [] revoking []");
        heartbeats.remove().respond(assignment(1, 0)); // too late
        assertThat(read()).isEmpty();
        assertThat(leaves).hasSize(1);
        assertThat(unreleasedFetches).isZero();
    }

    @Test
    void readsAreRetriedAfterLeaderChangesAndStaleMetadata() {
        session.advance();
        heartbeats.remove().respond(assignment(1, 0));
        offsetFetches.remove().fail(new TopicError.UnknownTopic("t"));
        elapse(RETRY);
        offsetFetches.remove().respond(committedAt(100, 0));
        fetches.remove().fail(NO_LEADER);
        assertThat(fetches).isEmpty();
        elapse(RETRY);
        supply(3, TOPIC_ID + 1); // a recreated topic
        elapse(RETRY);
        supply(1);

        assertThat(read()).containsExactly("assigned [0] revoking []", "0: 100 to 101");
    }

    @Test
    void nonRetriableFetchErrorEndsTheSession() {
        join(0);
        ApiError error = new RequestError.InternalServerError("incident");
        fetches.remove().fail(error);

        assertThat(session.failure()).isEqualTo(error);
        assertThat(leaves).hasSize(1);
    }

    @Test
    void deletedRecordsAreSkippedOnlyAfterTheDeliveredOnesAreCommitted() {
        session = newSession(SubscribePartition.End.LATEST);
        join(0);
        supply(2);
        read();
        fetches.remove().fail(new PartitionError.OffsetOutOfRange("t", 0, 102, 500, 900));
        elapse(RETRY);
        assertThat(ranges).isEmpty();

        commit(0, 102);
        supplyRange(500, 900);
        supply(WINDOW);
        assertThat(read()).containsExactly("0: 500 to 510");
    }

    @Test
    void committedOffsetBeyondTheLogIsRewound() {
        join(0);
        fetches.remove().fail(new PartitionError.OffsetOutOfRange("t", 0, 100, 0, 50));
        elapse(RETRY);
        supplyRange(0, 50);
        assertThat(commits.getLast().request.getAllowRewind()).isTrue();
        confirmCommit();
        supply(1);
        assertThat(read()).containsExactly("0: committed 0", "0: 0 to 1");

        commit(0, 1);
        assertThat(commits.getLast().request.getAllowRewind()).isFalse();
    }

    @Test
    void outOfRangeFromADeposedLeaderDoesNotMoveThePosition() {
        join(0);
        fetches.remove().fail(new PartitionError.OffsetOutOfRange("t", 0, 100, 0, 50));
        elapse(RETRY);
        supplyRange(0, 120);

        assertThat(fetches.remove().request.getOffset()).isEqualTo(100);
    }

    @Test
    void idleClientStaysButOneThatStopsCommittingIsRemoved() {
        join(0);
        for (int i = 0; i < 10; i++) {
            elapse(5_000);
            heartbeats.remove().respond(assignment(1, 0));
        }
        supply(15);
        read();
        elapse(PROCESSING_MILLIS - 1);
        commit(0, 100); // no progress
        confirmCommit();
        read();
        assertThat(session.failure()).isNull();

        elapse(1);
        assertThat(session.failure()).isEqualTo(new RequestError.ConsumerStalled(PROCESSING_MILLIS));
        assertThat(leaves).hasSize(1);
        assertThat(unreleasedFetches).isZero();
    }

    @Test
    void clientThatStopsReadingIsRemoved() {
        session.advance();
        heartbeats.remove().respond(assignment(1, 0));
        assertThat(session.poll()).isNotNull();
        elapse(PROCESSING_MILLIS);

        assertThat(session.failure()).isEqualTo(new RequestError.ConsumerStalled(PROCESSING_MILLIS));
    }

    @Test
    void closeFinishesCommitsBeforeItLeaves() {
        join(0);
        supply(15);
        read();
        commit(0, 101);
        commit(0, 102);
        session.close();
        confirmCommit();
        assertThat(leaves).isEmpty();
        confirmCommit();
        leaves.remove().fail(UNAVAILABLE);
        elapse(RETRY);
        assertThat(session.isClosed()).isFalse();
        leaves.remove().respond(LeaveGroupResponse.getDefaultInstance());

        assertThat(session.isClosed()).isTrue();
        assertThat(read()).containsExactly("0: committed 101", "0: committed 102");
    }

    @Test
    void closeGivesUpWithoutACoordinatorAndReportsTheCommit() {
        join(0);
        supply(1);
        read();
        commit(0, 101);
        session.close();
        elapse(ConsumeSession.CLOSE_TIMEOUT_MILLIS);
        assertThat(read()).containsExactly("0: PARTITION_NOT_OWNED");
        assertThat(session.isClosed()).isFalse();

        elapse(ConsumeSession.CLOSE_TIMEOUT_MILLIS);
        assertThat(session.isClosed()).isTrue();
    }

    @Test
    void leaveDoesNotOvertakeTheJoin() {
        session.advance();
        session.close();
        session.advance();
        assertThat(leaves).isEmpty();

        heartbeats.remove().respond(assignment(1, 0));
        assertThat(leaves).hasSize(1);
        assertThat(offsetFetches).isEmpty();
    }

    @Test
    void commitOfTheLastRecordAlsoPassesTheMarkerAfterIt() {
        join(0);
        supply(2);
        assertThat(read()).hasSize(1);
        FetchResponse marker = FetchResponse.newBuilder()
                .setTopicId(TOPIC_ID)
                .setNextOffset(103)
                .build();
        fetches.remove().respond(new OutboundResponse<>(marker, () -> {}));
        assertThat(commits).isEmpty();

        commit(0, 101);
        assertThat(commits.element().request.getOffsets(0).getOffset()).isEqualTo(101);
        confirmCommit();
        commit(0, 102);
        assertThat(commits.element().request.getOffsets(0).getOffset()).isEqualTo(103);
    }

    @Test
    void startAtLatestDoesNotSkipAnOpenTransaction() {
        session = newSession(SubscribePartition.End.LATEST);
        session.advance();
        heartbeats.removeLast().respond(assignment(1, 0));
        offsetFetches.remove().respond(FetchOffsetsResponse.getDefaultInstance());

        ranges.remove()
                .respond(ListOffsetsResponse.newBuilder()
                        .setLatest(50)
                        .setLastStableOffset(40)
                        .build());

        assertThat(fetches.element().request.getOffset()).isEqualTo(40);
    }
}
