package io.millrace.broker.listener.kafka.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.DeleteGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteGroupsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsResponseData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorRequestData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorResponseData;
import io.millrace.shaded.kafka.common.message.HeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.HeartbeatResponseData;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData.JoinGroupRequestProtocol;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData.JoinGroupRequestProtocolCollection;
import io.millrace.shaded.kafka.common.message.JoinGroupResponseData;
import io.millrace.shaded.kafka.common.message.LeaveGroupRequestData;
import io.millrace.shaded.kafka.common.message.LeaveGroupRequestData.MemberIdentity;
import io.millrace.shaded.kafka.common.message.LeaveGroupResponseData;
import io.millrace.shaded.kafka.common.message.ListGroupsRequestData;
import io.millrace.shaded.kafka.common.message.ListGroupsResponseData;
import io.millrace.shaded.kafka.common.message.ListGroupsResponseData.ListedGroup;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestPartition;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestTopic;
import io.millrace.shaded.kafka.common.message.OffsetCommitResponseData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestGroup;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopic;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopics;
import io.millrace.shaded.kafka.common.message.OffsetFetchResponseData;
import io.millrace.shaded.kafka.common.message.SyncGroupRequestData;
import io.millrace.shaded.kafka.common.message.SyncGroupRequestData.SyncGroupRequestAssignment;
import io.millrace.shaded.kafka.common.message.SyncGroupResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.FencedInstanceIdException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the group APIs of one broker with raw requests, and with Kafka's Java client. */
@Tag("slow")
class ClassicGroupProtocolTest {
    private static final String TOPIC = "orders";
    private static final TopicPartition FIRST = new TopicPartition(TOPIC, 0);
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static TestBroker broker;
    private static KafkaTestClient client;
    private static Admin admin;
    private static GroupServiceGrpc.GroupServiceBlockingStub nativeGroups;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of("millrace.groups.initial-rebalance-delay", "0 ms"));
        AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName(TOPIC)
                        .setPartitions(4)
                        .build());
        nativeGroups = GroupServiceGrpc.newBlockingStub(broker.channel());
        client = new KafkaTestClient(broker.clientPort());
        admin = Admin.create(KafkaTestClient.properties(broker.clientPort()));
        // FindCoordinator creates the groups topic. These keys cover all its partitions.
        var all = new FindCoordinatorRequestData()
                .setCoordinatorKeys(
                        IntStream.range(0, 100).mapToObj(String::valueOf).toList());
        Await.until(
                "all coordinators are available",
                () -> client.call(all, 6, FindCoordinatorResponseData.class).coordinators().stream()
                        .allMatch(found -> found.errorCode() == 0));
    }

    @AfterAll
    static void stop() throws IOException {
        admin.close();
        client.close();
        broker.close();
    }

    /** The old versions guard librdkafka's feature detection (Kafka pitfall 2). */
    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9})
    void aMemberJoinsSyncsAndLeavesInEveryVersion(int version) throws IOException {
        String group = "any name/ü " + version;
        var found = client.call(
                new FindCoordinatorRequestData().setKey(group),
                Math.min(version, 3),
                FindCoordinatorResponseData.class);
        assertThat(found.port()).isEqualTo(broker.clientPort());
        JoinGroupResponseData joined = client.call(join(group, ""), version, JoinGroupResponseData.class);
        if (version >= 4) {
            assertError(joined.errorCode(), Errors.MEMBER_ID_REQUIRED);
            joined = client.call(join(group, joined.memberId()), version, JoinGroupResponseData.class);
        }
        String id = joined.memberId();
        assertThat(joined.leader()).isEqualTo(id);
        assertThat(joined.members().get(0).metadata()).containsExactly(1, 2);
        assertThat(sync(group, joined, Math.min(version, 5)).assignment()).containsExactly(7);

        var heartbeat =
                new HeartbeatRequestData().setGroupId(group).setMemberId(id).setGenerationId(1);
        assertError(
                client.call(heartbeat, Math.min(version, 4), HeartbeatResponseData.class)
                        .errorCode(),
                Errors.NONE);
        var described = client.call(
                        new DescribeGroupsRequestData().setGroups(List.of(group, "absent")),
                        Math.min(version, 6),
                        DescribeGroupsResponseData.class)
                .groups();
        assertThat(described.get(0).groupState()).isEqualTo("Stable");
        assertThat(described.get(0).members().get(0).memberAssignment()).containsExactly(7);
        assertError(described.get(1).errorCode(), version >= 6 ? Errors.GROUP_ID_NOT_FOUND : Errors.NONE);
        assertThat(client.call(new ListGroupsRequestData(), Math.min(version, 5), ListGroupsResponseData.class)
                        .groups())
                .anyMatch(listed ->
                        listed.groupId().equals(group) && listed.protocolType().equals("connect"));
        assertError(deleteGroup(group), Errors.NON_EMPTY_GROUP);

        var leave = version < 3
                ? new LeaveGroupRequestData().setMemberId(id)
                : new LeaveGroupRequestData().setMembers(List.of(new MemberIdentity().setMemberId(id)));
        assertError(
                client.call(leave.setGroupId(group), Math.min(version, 5), LeaveGroupResponseData.class)
                        .errorCode(),
                Errors.NONE);
        assertError(client.call(heartbeat, 0, HeartbeatResponseData.class).errorCode(), Errors.UNKNOWN_MEMBER_ID);
        assertError(deleteGroup(group), Errors.NONE);
        assertError(deleteGroup(group), Errors.GROUP_ID_NOT_FOUND);
    }

    @Test
    void invalidRequestsGetKafkasErrors() throws IOException {
        assertError(joinError(join("", "")), Errors.INVALID_GROUP_ID);
        assertError(joinError(join("bad", "").setSessionTimeoutMs(10)), Errors.INVALID_SESSION_TIMEOUT);
        assertError(joinError(join("bad", "stranger")), Errors.UNKNOWN_MEMBER_ID);
        assertError(
                joinError(join("bad", "").setProtocols(new JoinGroupRequestProtocolCollection())),
                Errors.INCONSISTENT_GROUP_PROTOCOL);
        JoinGroupRequestData large = join("large", "");
        byte[] incompressible = new byte[1_700_000];
        new Random(1).nextBytes(incompressible);
        large.protocols().find("p").setMetadata(incompressible);
        assertError(client.call(large, 3, JoinGroupResponseData.class).errorCode(), Errors.NONE);
        assertError(joinError(large), Errors.MESSAGE_TOO_LARGE); // for a second member
        var shareGroup = new FindCoordinatorRequestData().setKey("s").setKeyType((byte) 2);
        assertError(
                client.call(shareGroup, 3, FindCoordinatorResponseData.class).errorCode(), Errors.INVALID_REQUEST);
    }

    @Test
    void theLargestGroupFitsIntoTheLog() throws IOException {
        byte[] incompressible = new byte[(1 << 20) - 1_000];
        new Random(1).nextBytes(incompressible);
        JoinGroupRequestData join = join("largest", "");
        join.protocols().find("p").setMetadata(incompressible);
        JoinGroupResponseData joined = client.call(join, 3, JoinGroupResponseData.class);
        SyncGroupRequestData sync = syncRequest("largest", joined);
        sync.assignments().get(0).setAssignment(incompressible);

        assertThat(client.call(sync, 5, SyncGroupResponseData.class).assignment())
                .isEqualTo(incompressible);
    }

    /** An error or a missing offset must be reported as -1, never as 0 (Kafka pitfall 16). */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 5, 7, 8, 9, 10})
    void offsetsAreCommittedAndFetchedInEveryVersion(int version) throws Exception {
        String group = "offsets-" + version;
        Uuid id = Uuid.fromString(admin.describeTopics(List.of(TOPIC))
                .topicNameValues()
                .values()
                .iterator()
                .next()
                .get()
                .topicId()
                .toString());
        var commit = new OffsetCommitRequestData()
                .setGroupId(group)
                .setTopics(List.of(
                        new OffsetCommitRequestTopic()
                                .setName(TOPIC)
                                .setTopicId(id)
                                .setPartitions(List.of(offset(0, "kept"), offset(1, "x".repeat(5_000)), offset(9, ""))),
                        new OffsetCommitRequestTopic()
                                .setName("absent")
                                .setTopicId(new Uuid(1, 1))
                                .setPartitions(List.of(offset(0, "")))));
        assertThat(client.call(commit, Math.max(2, version), OffsetCommitResponseData.class).topics().stream()
                        .flatMap(topic -> topic.partitions().stream())
                        .map(partition -> Errors.forCode(partition.errorCode())))
                .containsExactly(
                        Errors.NONE,
                        Errors.OFFSET_METADATA_TOO_LARGE,
                        Errors.UNKNOWN_TOPIC_OR_PARTITION,
                        version == 10 ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION);

        assertThat(fetch(group, id, version))
                .containsExactly("42 " + (version >= 6 ? 3 : -1) + " kept NONE", "-1 -1  NONE", "-1 -1  NONE");
        assertThat(fetch("\n", id, version))
                .containsOnly(version == 1 ? "-1 -1  INVALID_GROUP_ID" : "INVALID_GROUP_ID");
    }

    @Test
    void aGroupUsesOneProtocolAtATimeAndKeepsItsOffsets() throws Exception {
        String group = "switching";
        JoinGroupResponseData joined = client.call(join(group, ""), 3, JoinGroupResponseData.class);
        var commit = new OffsetCommitRequestData()
                .setGroupId(group)
                .setMemberId(joined.memberId())
                .setGenerationIdOrMemberEpoch(1)
                .setTopics(List.of(
                        new OffsetCommitRequestTopic().setName(TOPIC).setPartitions(List.of(offset(0, "classic")))));
        assertError(commitError(commit), Errors.REBALANCE_IN_PROGRESS);
        sync(group, joined, 5);
        assertError(commitError(commit.duplicate().setGenerationIdOrMemberEpoch(0)), Errors.ILLEGAL_GENERATION);
        var standalone = commit.duplicate().setGenerationIdOrMemberEpoch(-1).setMemberId("");
        assertError(commitError(standalone), Errors.UNKNOWN_MEMBER_ID);
        assertError(commitError(commit), Errors.NONE);
        HeartbeatRequest nativeJoin = HeartbeatRequest.newBuilder()
                .setGroup(group)
                .setMemberId("n")
                .setSubscription(MemberSubscription.newBuilder().addTopics(TOPIC))
                .build();
        assertThatThrownBy(() -> nativeGroups.heartbeat(nativeJoin)).hasMessageContaining("classic protocol");
        assertThatThrownBy(() -> nativeGroups.commitOffsets(CommitOffsetsRequest.newBuilder()
                        .setGroup(group)
                        .addOffsets(PartitionCommit.newBuilder().setTopic(TOPIC))
                        .build()))
                .hasMessageContaining("member");
        client.call(
                new LeaveGroupRequestData().setGroupId(group).setMemberId(joined.memberId()),
                0,
                LeaveGroupResponseData.class);

        long epoch = nativeGroups.heartbeat(nativeJoin).getMemberEpoch();
        assertThat(nativeGroups
                        .fetchOffsets(
                                FetchOffsetsRequest.newBuilder().setGroup(group).build())
                        .getOffsets(0)
                        .getMetadata())
                .isEqualTo("classic");
        assertError(joinError(join(group, "")), Errors.INCONSISTENT_GROUP_PROTOCOL);
        assertError(commitError(standalone), Errors.UNKNOWN_MEMBER_ID);
        var filter =
                new ListGroupsRequestData().setTypesFilter(List.of("Consumer")).setStatesFilter(List.of("STABLE"));
        assertThat(client.call(filter, 5, ListGroupsResponseData.class).groups())
                .extracting(ListedGroup::groupId)
                .containsExactly(group);
        byte[] assignment = client.call(
                        new DescribeGroupsRequestData().setGroups(List.of(group)), 5, DescribeGroupsResponseData.class)
                .groups()
                .get(0)
                .members()
                .get(0)
                .memberAssignment();
        assertThat(ConsumerProtocol.deserializeAssignment(ByteBuffer.wrap(assignment))
                        .partitions())
                .hasSize(4)
                .contains(FIRST);
        nativeGroups.leaveGroup(
                LeaveGroupRequest.newBuilder().setGroup(group).setMemberId("n").build());

        assertThat((long) client.call(join(group, ""), 3, JoinGroupResponseData.class)
                        .generationId())
                .isGreaterThan(epoch);
    }

    @ParameterizedTest
    @ValueSource(classes = {RangeAssignor.class, CooperativeStickyAssignor.class})
    void javaConsumersShareTheTopic(Class<?> assignor) throws Exception {
        String group = assignor.getSimpleName();
        Map<String, String> config = Map.of("partition.assignment.strategy", assignor.getName());
        List<TopicPartition> revoked = new ArrayList<>();
        try (var first = consumer(group, config, revoked)) {
            pollUntil(() -> first.assignment().size() == 4, List.of(first));
            try (var second = consumer(group, config, new ArrayList<>())) {
                pollUntil(
                        () -> first.assignment().size() == 2
                                && second.assignment().size() == 2,
                        List.of(first, second));
                assertThat(first.assignment()).doesNotContainAnyElementsOf(second.assignment());
                assertThat(revoked).hasSize(assignor == RangeAssignor.class ? 4 : 2);
                assertThat(admin.describeConsumerGroups(List.of(group))
                                .all()
                                .get()
                                .values()
                                .iterator()
                                .next()
                                .members())
                        .extracting(member -> member.assignment().topicPartitions())
                        .containsExactlyInAnyOrder(first.assignment(), second.assignment());
                var described = nativeGroups.describeGroup(
                        DescribeGroupRequest.newBuilder().setGroup(group).build());
                assertThat(described.getProtocol()).isEqualTo("classic/consumer");
                assertThat(broker.http("/api/v1/groups").body()).contains("classic/consumer");
                assertThat(described.getPartitionsList()).hasSize(4).allMatch(partition -> partition.hasMemberId());
            }
            pollUntil(() -> first.assignment().size() == 4, List.of(first));
            first.commitSync(Map.of(FIRST, new OffsetAndMetadata(9)));
            first.commitSync(Map.of(FIRST, new OffsetAndMetadata(5, "rewound")));
            assertThatThrownBy(() -> admin.deleteConsumerGroupOffsets(group, Set.of(FIRST))
                            .all()
                            .get())
                    .hasMessageContaining("GroupSubscribedToTopic");
        }
        assertThat(admin.listConsumerGroupOffsets(group)
                        .partitionsToOffsetAndMetadata()
                        .get())
                .isEqualTo(Map.of(FIRST, new OffsetAndMetadata(5, "rewound")));
        admin.deleteConsumerGroupOffsets(group, Set.of(FIRST)).all().get();
        assertThat(admin.listConsumerGroupOffsets(group)
                        .partitionsToOffsetAndMetadata()
                        .get())
                .isEmpty();
    }

    @Test
    void aStaticJavaConsumerRestartsWithoutARebalanceAndFencesItsPredecessor() {
        Map<String, String> config = Map.of("group.instance.id", "instance");
        try (var before = consumer("static", config, new ArrayList<>())) {
            pollUntil(() -> before.assignment().size() == 4, List.of(before));
            int generation = before.groupMetadata().generationId();
            try (var after = consumer("static", config, new ArrayList<>())) {
                pollUntil(() -> after.assignment().size() == 4, List.of(after));
                assertThat(after.groupMetadata().generationId()).isEqualTo(generation);
                assertThatThrownBy(() -> pollUntil(() -> false, List.of(before)))
                        .isInstanceOf(FencedInstanceIdException.class);
            }
        }
    }

    @Test
    void theNativeApiIgnoresNegativeOffsets() throws IOException {
        var topic = new OffsetCommitRequestTopic()
                .setName(TOPIC)
                .setPartitions(List.of(offset(0, "").setCommittedOffset(-2)));
        assertError(
                commitError(new OffsetCommitRequestData().setGroupId("negative").setTopics(List.of(topic))),
                Errors.NONE);

        assertThat(nativeGroups
                        .fetchOffsets(FetchOffsetsRequest.newBuilder()
                                .setGroup("negative")
                                .build())
                        .getOffsetsList())
                .isEmpty();
        assertThat(nativeGroups
                        .describeGroup(DescribeGroupRequest.newBuilder()
                                .setGroup("negative")
                                .build())
                        .getPartitionsList())
                .isEmpty();
    }

    private static KafkaConsumer<byte[], byte[]> consumer(
            String group, Map<String, String> config, List<TopicPartition> revoked) {
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.putAll(config);
        properties.putAll(Map.of(
                "group.id",
                group,
                "heartbeat.interval.ms",
                "50",
                "enable.auto.commit",
                "false",
                "fetch.max.wait.ms",
                "20"));
        var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(TOPIC), new ConsumerRebalanceListener() {
            @Override
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                revoked.addAll(partitions);
            }

            @Override
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
        });
        return consumer;
    }

    private static void pollUntil(BooleanSupplier condition, List<KafkaConsumer<byte[], byte[]>> consumers) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(deadline - System.nanoTime()).as("the time left").isPositive();
            consumers.forEach(consumer -> consumer.poll(Duration.ofMillis(20)));
        }
    }

    private static JoinGroupRequestData join(String group, String memberId) {
        var join = new JoinGroupRequestData()
                .setGroupId(group)
                .setMemberId(memberId)
                .setProtocolType("connect")
                .setSessionTimeoutMs(60_000);
        join.protocols().add(new JoinGroupRequestProtocol().setName("p").setMetadata(new byte[] {1, 2}));
        return join;
    }

    private static short joinError(JoinGroupRequestData join) throws IOException {
        return client.call(join, 6, JoinGroupResponseData.class).errorCode();
    }

    private static SyncGroupRequestData syncRequest(String group, JoinGroupResponseData joined) {
        return new SyncGroupRequestData()
                .setProtocolType("connect")
                .setProtocolName("p")
                .setGroupId(group)
                .setMemberId(joined.memberId())
                .setGenerationId(joined.generationId())
                .setAssignments(List.of(new SyncGroupRequestAssignment()
                        .setMemberId(joined.memberId())
                        .setAssignment(new byte[] {7})));
    }

    private static SyncGroupResponseData sync(String group, JoinGroupResponseData joined, int version)
            throws IOException {
        return client.call(syncRequest(group, joined), version, SyncGroupResponseData.class);
    }

    private static short deleteGroup(String group) throws IOException {
        return client.call(
                        new DeleteGroupsRequestData().setGroupsNames(List.of(group)), 2, DeleteGroupsResponseData.class)
                .results()
                .find(group)
                .errorCode();
    }

    private static OffsetCommitRequestPartition offset(int partition, String metadata) {
        return new OffsetCommitRequestPartition()
                .setPartitionIndex(partition)
                .setCommittedOffset(42)
                .setCommittedLeaderEpoch(3)
                .setCommittedMetadata(metadata);
    }

    private static short commitError(OffsetCommitRequestData commit) throws IOException {
        return client.call(commit, 9, OffsetCommitResponseData.class)
                .topics()
                .get(0)
                .partitions()
                .get(0)
                .errorCode();
    }

    /** Returns the group's error, or the offset, leader epoch, metadata and error of partitions 0, 1 and 9. */
    private static List<String> fetch(String group, Uuid topicId, int version) throws IOException {
        List<Integer> partitions = List.of(0, 1, 9);
        if (version < 8) {
            var response = client.call(
                    new OffsetFetchRequestData()
                            .setGroupId(group)
                            .setTopics(List.of(
                                    new OffsetFetchRequestTopic().setName(TOPIC).setPartitionIndexes(partitions))),
                    version,
                    OffsetFetchResponseData.class);
            return response.errorCode() != 0
                    ? List.of(Errors.forCode(response.errorCode()).name())
                    : response.topics().get(0).partitions().stream()
                            .map(one -> text(
                                    one.committedOffset(), one.committedLeaderEpoch(), one.metadata(), one.errorCode()))
                            .toList();
        }
        var response = client.call(
                        new OffsetFetchRequestData()
                                .setGroups(List.of(
                                        new OffsetFetchRequestGroup()
                                                .setGroupId("other")
                                                .setTopics(null),
                                        new OffsetFetchRequestGroup()
                                                .setGroupId(group)
                                                .setTopics(List.of(new OffsetFetchRequestTopics()
                                                        .setName(TOPIC)
                                                        .setTopicId(topicId)
                                                        .setPartitionIndexes(partitions))))),
                        version,
                        OffsetFetchResponseData.class)
                .groups()
                .get(1);
        return response.errorCode() != 0
                ? List.of(Errors.forCode(response.errorCode()).name())
                : response.topics().get(0).partitions().stream()
                        .map(one -> text(
                                one.committedOffset(), one.committedLeaderEpoch(), one.metadata(), one.errorCode()))
                        .toList();
    }

    private static String text(long offset, int leaderEpoch, String metadata, short error) {
        return offset + " " + leaderEpoch + " " + metadata + " " + Errors.forCode(error);
    }

    private static void assertError(short actual, Errors expected) {
        assertThat(Errors.forCode(actual)).isEqualTo(expected);
    }
}
