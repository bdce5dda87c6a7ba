package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.MetadataUtils;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.ClientIdHeader;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.CommittedOffset;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.GroupState;
import io.millrace.protocol.v1.GroupSummary;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.protocol.v1.OffsetReset;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.ResetOffsetsResponse;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TopicPartitions;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests for the consumer group APIs over plain gRPC and HTTP. */
@Tag("slow")
class ConsumerGroupApiTest extends SingleBrokerTestBase {
    /** How long the coordinator may hold a heartbeat. A test that gets a response sooner has caused that response. */
    private static final int HOLD_MILLIS = 600_000;

    private final String group = "group-" + UUID.randomUUID();
    private GroupServiceGrpc.GroupServiceBlockingStub groups;
    private GroupServiceGrpc.GroupServiceFutureStub asyncGroups;

    @BeforeEach
    void connect() {
        groups = GroupServiceGrpc.newBlockingStub(broker.channel());
        asyncGroups = GroupServiceGrpc.newFutureStub(broker.channel());
    }

    private HeartbeatRequest.Builder joining(String member, String topic) {
        return HeartbeatRequest.newBuilder()
                .setGroup(group)
                .setMemberId(member)
                .setSubscription(MemberSubscription.newBuilder().addTopics(topic));
    }

    /** Joins with a long session, because a heartbeat is held for at most a third of the session timeout. */
    private HeartbeatResponse joinWithLongSession(HeartbeatRequest.Builder request) {
        request.getSubscriptionBuilder().setSessionTimeoutMillis(3 * HOLD_MILLIS);
        return groups.heartbeat(request.build());
    }

    private HeartbeatRequest.Builder heartbeat(String member, HeartbeatResponse last) {
        return HeartbeatRequest.newBuilder()
                .setGroup(group)
                .setMemberId(member)
                .setMemberEpoch(last.getMemberEpoch())
                .addAllOwned(last.getAssignmentList());
    }

    private static List<Integer> partitions(HeartbeatResponse response) {
        return response.getAssignmentList().stream()
                .flatMap(one -> one.getPartitionsList().stream())
                .toList();
    }

    private CommitOffsetsRequest.Builder committing(String topic, int partition, long offset) {
        return CommitOffsetsRequest.newBuilder()
                .setGroup(group)
                .addOffsets(PartitionCommit.newBuilder()
                        .setTopic(topic)
                        .setPartition(partition)
                        .setOffset(offset)
                        .setMetadata("note"));
    }

    private List<CommittedOffset> committed() {
        return groups.fetchOffsets(
                        FetchOffsetsRequest.newBuilder().setGroup(group).build())
                .getOffsetsList();
    }

    private DescribeGroupResponse describe() {
        return groups.describeGroup(
                DescribeGroupRequest.newBuilder().setGroup(group).build());
    }

    @Test
    void twoMembersShareTopicAndAreNotifiedImmediately() throws Exception {
        String topic = newTopic(4);
        HeartbeatResponse alone = joinWithLongSession(joining("a", topic));
        assertThat(partitions(alone)).containsExactly(0, 1, 2, 3);
        assertThat(alone.getAssignment(0).getTopic()).isEqualTo(topic);
        HeartbeatResponse defaults =
                groups.heartbeat(joining("a", topic).setGroup(group + "-other").build());
        assertThat(defaults.getHeartbeatIntervalMillis()).isEqualTo(10_000);

        // The heartbeat is held until something changes, which happens when b joins.
        Future<HeartbeatResponse> pending = asyncGroups.heartbeat(
                heartbeat("a", alone).setMaxWaitMillis(HOLD_MILLIS).build());
        HeartbeatResponse b = joinWithLongSession(joining("b", topic));
        assertThat(partitions(b)).isEmpty();
        HeartbeatResponse half = pending.get(1, TimeUnit.MINUTES);
        assertThat(partitions(half)).hasSize(2);
        assertThat(describe().getState()).isEqualTo(GroupState.GROUP_STATE_REBALANCING);

        // Member a still owns the partitions that it must revoke.
        groups.heartbeat(heartbeat("a", half)
                .clearOwned()
                .addAllOwned(alone.getAssignmentList())
                .build());
        Future<HeartbeatResponse> pendingOfB = asyncGroups.heartbeat(
                heartbeat("b", b).setMaxWaitMillis(HOLD_MILLIS).build());
        HeartbeatResponse still = groups.heartbeat(heartbeat("a", half).build());
        assertThat(still.getMemberEpoch()).isEqualTo(half.getMemberEpoch());
        b = pendingOfB.get(1, TimeUnit.MINUTES);
        assertThat(partitions(b)).hasSize(2).doesNotContainAnyElementsOf(partitions(half));

        DescribeGroupResponse described = describe();
        assertThat(described.getState()).isEqualTo(GroupState.GROUP_STATE_STABLE);
        assertThat(described.getAssignor()).isEqualTo("sticky");
        assertThat(described.getMembersList())
                .extracting(member -> member.getMemberId())
                .containsExactly("a", "b");
        assertThat(described.getPartitionsList()).hasSize(4).allMatch(partition -> partition.hasMemberId());

        groups.leaveGroup(
                LeaveGroupRequest.newBuilder().setGroup(group).setMemberId("b").build());
        assertThat(partitions(groups.heartbeat(heartbeat("a", half).build()))).hasSize(4);
        assertThat(failure(() ->
                        groups.heartbeat(joining("b", topic).setMemberEpoch(9).build())))
                .isEqualTo(new GrpcError(
                        Status.Code.NOT_FOUND,
                        ErrorReason.UNKNOWN_MEMBER,
                        Map.of("group", group, "member_id", "b"),
                        false));
    }

    @Test
    void onlyOwnersCommitOffsetsAndNotBeyondLogEnd() {
        String topic = newTopic(2);
        messages.produce(records(topic, 0, value("x"), value("y"), value("z")));
        HeartbeatResponse a = groups.heartbeat(joining("a", topic).build());
        CommitOffsetsResponse response = groups.commitOffsets(committing(topic, 0, 3)
                .setMemberId("a")
                .setMemberEpoch(a.getMemberEpoch())
                .addOffsets(PartitionCommit.newBuilder()
                        .setTopic(topic)
                        .setPartition(1)
                        .setOffset(1))
                .addOffsets(PartitionCommit.newBuilder().setTopic(topic).setPartition(2))
                .addOffsets(PartitionCommit.newBuilder().setTopic("none-such"))
                .build());

        assertThat(response.getResults(0).getCommittedOffset()).isEqualTo(3);
        assertThat(response.getResults(1).getError().getReason()).isEqualTo(ErrorReason.OFFSET_BEYOND_LOG_END);
        assertThat(response.getResults(1).getError().getMetadataMap()).containsEntry("latest_offset", "0");
        assertThat(response.getResults(2).getError().getReason()).isEqualTo(ErrorReason.UNKNOWN_PARTITION);
        assertThat(response.getResults(3).getError().getReason()).isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        assertThat(committed())
                .containsExactly(CommittedOffset.newBuilder()
                        .setTopic(topic)
                        .setTopicId(topicNamed(topic).getId())
                        .setPartition(0)
                        .setOffset(3)
                        .setMetadata("note")
                        .build());
        messages.produce(records(topic, 0, value("unread")));
        assertThat(describe().getPartitions(0).getLag()).isEqualTo(1);
        assertThat(failure(() -> groups.commitOffsets(committing(topic, 0, 3).build()))
                        .reason())
                .isEqualTo(ErrorReason.GROUP_NOT_EMPTY);
        assertThat(failure(() -> groups.commitOffsets(committing(topic, 0, 3)
                                .setMemberId("a")
                                .setMemberEpoch(a.getMemberEpoch() + 1)
                                .build()))
                        .reason())
                .as("an epoch from another coordinator")
                .isEqualTo(ErrorReason.COORDINATOR_UNAVAILABLE);
        HeartbeatResponse b = groups.heartbeat(joining("b", topic).build());
        assertThat(groups.commitOffsets(committing(topic, 0, 3)
                                .setMemberId("b")
                                .setMemberEpoch(b.getMemberEpoch())
                                .build())
                        .getResults(0)
                        .getError()
                        .getReason())
                .isEqualTo(ErrorReason.PARTITION_NOT_OWNED);
    }

    /** Otherwise the group would read the skipped records of partitions without a committed offset. */
    @Test
    void resetWithoutTopicsCoversAllPartitionsOfConsumedTopics() {
        String topic = newTopic(3);
        messages.produce(records(topic, 2, value("a")));
        groups.commitOffsets(committing(topic, 0, 0).build());
        ResetOffsetsResponse plan = groups.resetOffsets(
                ResetOffsetsRequest.newBuilder().setGroup(group).setLatest(true).build());
        assertThat(plan.getOffsetsList()).extracting(OffsetReset::getAfter).containsExactly(0L, 0L, 1L);
    }

    @Test
    void planOfADryRunSkipsNoLaterRecord() {
        String topic = newTopic(2);
        messages.produce(records(topic, 1, value("a")));
        groups.commitOffsets(committing(topic, 0, 0).build());
        var request = ResetOffsetsRequest.newBuilder().setGroup(group);
        List<OffsetReset> plan = groups.resetOffsets(
                        request.clone().setLatest(true).setDryRun(true).build())
                .getOffsetsList();
        messages.produce(records(topic, 0, value("later")));
        messages.produce(records(topic, 1, value("later")));

        request.getPlanBuilder().addAllOffsets(plan);
        groups.resetOffsets(request.build());

        assertThat(committed()).extracting(it -> it.getOffset()).containsExactly(0L, 1L);
        for (var invalid : List.of(
                request.clone().addPartitions(TopicPartitions.newBuilder().setTopic(topic)),
                request.clone().setPlan(request.getPlan().toBuilder().clearOffsets()),
                request.clone().setPlan(request.getPlan().toBuilder().addOffsets(plan.getFirst())))) {
            assertThat(failure(() -> groups.resetOffsets(invalid.build())).reason())
                    .isEqualTo(ErrorReason.INVALID_REQUEST);
        }
    }

    @Test
    void offsetsCanBeResetOnlyInEmptyGroups() {
        String topic = newTopic(1);
        for (String text : List.of("a", "b", "c", "d")) {
            messages.produce(records(topic, 0, value(text)));
        }
        groups.commitOffsets(committing(topic, 0, 2).build());
        ResetOffsetsRequest toLatest = ResetOffsetsRequest.newBuilder()
                .setGroup(group)
                .setLatest(true)
                .setDryRun(true)
                .build();

        ResetOffsetsResponse plan = groups.resetOffsets(toLatest);
        assertThat(plan.getOffsets(0).getBefore()).isEqualTo(2);
        assertThat(plan.getOffsets(0).getAfter()).isEqualTo(4);
        assertThat(committed().get(0).getOffset()).isEqualTo(2);

        groups.resetOffsets(ResetOffsetsRequest.newBuilder(toLatest)
                .setEarliest(true)
                .setDryRun(false)
                .build());
        assertThat(committed().get(0).getOffset()).isEqualTo(0);
        groups.resetOffsets(ResetOffsetsRequest.newBuilder(toLatest)
                .setOffset(99)
                .setDryRun(false)
                .build());
        assertThat(committed().get(0).getOffset()).isEqualTo(4);
        groups.resetOffsets(ResetOffsetsRequest.newBuilder(toLatest)
                .setTimestampMillis(1)
                .setDryRun(false)
                .addPartitions(TopicPartitions.newBuilder().setTopic(topic))
                .build());
        assertThat(committed().get(0).getOffset()).isEqualTo(0);

        groups.heartbeat(joining("a", topic).build());
        assertThat(failure(() -> groups.resetOffsets(toLatest)).reason()).isEqualTo(ErrorReason.GROUP_NOT_EMPTY);
        assertThat(failure(() -> groups.deleteGroup(
                                DeleteGroupRequest.newBuilder().setGroup(group).build()))
                        .reason())
                .isEqualTo(ErrorReason.GROUP_NOT_EMPTY);
        groups.leaveGroup(
                LeaveGroupRequest.newBuilder().setGroup(group).setMemberId("a").build());
        assertThat(groups.listGroups(ListGroupsRequest.getDefaultInstance()).getGroupsList())
                .extracting(GroupSummary::getGroup)
                .contains(group);
        groups.deleteGroup(DeleteGroupRequest.newBuilder().setGroup(group).build());
        assertThat(failure(() -> describe()).reason()).isEqualTo(ErrorReason.UNKNOWN_GROUP);
        assertThat(committed()).isEmpty();
    }

    @Test
    void patternSubscriptionFollowsTopicCreationAndDeletion() throws Exception {
        String prefix = "pattern-" + UUID.randomUUID();
        HeartbeatResponse none = joinWithLongSession(HeartbeatRequest.newBuilder()
                .setGroup(group)
                .setMemberId("a")
                .setSubscription(MemberSubscription.newBuilder().setPattern(prefix + ".*")));
        assertThat(none.getAssignmentList()).isEmpty();
        Future<HeartbeatResponse> pending = asyncGroups.heartbeat(
                heartbeat("a", none).setMaxWaitMillis(HOLD_MILLIS).build());
        admin.createTopic(CreateTopicRequest.newBuilder()
                .setName(prefix + "-1")
                .setPartitions(3)
                .setReplicationFactor(1)
                .build());
        HeartbeatResponse some = pending.get(1, TimeUnit.MINUTES);
        assertThat(partitions(some)).containsExactly(0, 1, 2);
        groups.commitOffsets(committing(prefix + "-1", 0, 0)
                .setMemberId("a")
                .setMemberEpoch(some.getMemberEpoch())
                .build());

        pending = asyncGroups.heartbeat(
                heartbeat("a", some).setMaxWaitMillis(HOLD_MILLIS).build());
        admin.deleteTopic(DeleteTopicRequest.newBuilder().setName(prefix + "-1").build());
        assertThat(pending.get(1, TimeUnit.MINUTES).getAssignmentList()).isEmpty();
        assertThat(committed()).isEmpty();
    }

    @Test
    void invalidRequestsAreRejectedWithFieldName() {
        for (HeartbeatRequest bad : List.of(
                joining("a", "t").setGroup("").build(),
                joining("", "t").build(),
                joining("a\n", "t").build(),
                joining("a", "t").setMemberEpoch(-1).build(),
                joining("a", "t").clearSubscription().build(),
                joining("a", "t")
                        .setSubscription(MemberSubscription.newBuilder().setPattern("("))
                        .build(),
                joining("a", "t")
                        .setSubscription(MemberSubscription.newBuilder().setPattern("((a{100}){100}){100}"))
                        .build(),
                joining("a", "t")
                        .setSubscription(MemberSubscription.newBuilder().setAssignor("best"))
                        .build(),
                joining("a", "t")
                        .setSubscription(MemberSubscription.newBuilder().setSessionTimeoutMillis(999))
                        .build())) {
            GrpcError error = failure(() -> groups.heartbeat(bad));
            assertThat(error.reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
            assertThat(error.data()).containsKey("field");
        }
        assertThat(failure(() -> groups.heartbeat(joining("a", "__groups").build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_TOPIC_NAME);
        assertThat(failure(() -> groups.commitOffsets(CommitOffsetsRequest.newBuilder()
                                .setGroup(group)
                                .build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_REQUEST);
    }

    @Test
    void clientsCannotWriteInternalTopic() {
        groups.heartbeat(joining("a", newTopic(1)).build());
        Topic internal =
                admin
                        .listTopics(ListTopicsRequest.newBuilder()
                                .setIncludeInternal(true)
                                .build())
                        .getTopicsList()
                        .stream()
                        .filter(topic -> topic.getName().equals("__groups"))
                        .findFirst()
                        .orElseThrow();
        assertThat(internal.getPartitionsCount()).isEqualTo(8);
        assertThat(internal.getSettingsMap()).containsEntry("retention.ms", "unlimited");
        assertThat(failure(() -> messages.produce(records("__groups", 0, value("x")))))
                .extracting(GrpcError::reason)
                .isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(messages.fetch(fetch("__groups", describe().getCoordinatorPartition(), 0)
                                .build())
                        .getRecordsList())
                .isNotEmpty();
    }

    @Test
    void groupsAreReadableOverHttp() throws Exception {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("x"), value("y")));
        groups.commitOffsets(committing(topic, 0, 1).build());

        assertThat(broker.http("/api/v1/groups").body()).contains("\"" + group + "\"");
        String page = broker.http("/api/v1/groups/" + group).body();
        assertThat(page)
                .contains("\"GROUP_STATE_EMPTY\"")
                .contains("\"lag\" : 1")
                .contains("\"" + topic + "\"");
        assertThat(broker.http("/api/v1/groups/none-such").statusCode()).isEqualTo(404);
    }

    @Test
    void httpShowsTheClientAndTheHostOfAMember() throws Exception {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of(ClientIdHeader.NAME, Metadata.ASCII_STRING_MARSHALLER), "billing-3");
        var _ = groups.withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                .heartbeat(joining("a", newTopic(1)).build());

        JsonNode member = new ObjectMapper()
                .readTree(broker.http("/api/v1/groups/" + group).body())
                .at("/members/0");

        assertThat(member.path("clientId").asText()).isEqualTo("billing-3");
        assertThat(member.path("clientHost").asText()).isEqualTo("127.0.0.1");
    }
}
