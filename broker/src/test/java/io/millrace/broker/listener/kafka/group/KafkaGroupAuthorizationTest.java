package io.millrace.broker.listener.kafka.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.AlterShareGroupOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.ConsumerGroupHeartbeatResponseData;
import io.millrace.shaded.kafka.common.message.DeleteGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteGroupsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteGroupsResponseData.DeletableGroupResult;
import io.millrace.shaded.kafka.common.message.DeleteShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteShareGroupOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeGroupsResponseData.DescribedGroup;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeShareGroupOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorRequestData;
import io.millrace.shaded.kafka.common.message.FindCoordinatorResponseData;
import io.millrace.shaded.kafka.common.message.JoinGroupRequestData;
import io.millrace.shaded.kafka.common.message.JoinGroupResponseData;
import io.millrace.shaded.kafka.common.message.LeaveGroupRequestData;
import io.millrace.shaded.kafka.common.message.LeaveGroupResponseData;
import io.millrace.shaded.kafka.common.message.ListGroupsRequestData;
import io.millrace.shaded.kafka.common.message.ListGroupsResponseData;
import io.millrace.shaded.kafka.common.message.ListGroupsResponseData.ListedGroup;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestPartition;
import io.millrace.shaded.kafka.common.message.OffsetCommitRequestData.OffsetCommitRequestTopic;
import io.millrace.shaded.kafka.common.message.OffsetCommitResponseData;
import io.millrace.shaded.kafka.common.message.OffsetDeleteRequestData;
import io.millrace.shaded.kafka.common.message.OffsetDeleteRequestData.OffsetDeleteRequestPartition;
import io.millrace.shaded.kafka.common.message.OffsetDeleteRequestData.OffsetDeleteRequestTopic;
import io.millrace.shaded.kafka.common.message.OffsetDeleteResponseData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopic;
import io.millrace.shaded.kafka.common.message.OffsetFetchResponseData;
import io.millrace.shaded.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseTopic;
import io.millrace.shaded.kafka.common.message.ShareFetchRequestData;
import io.millrace.shaded.kafka.common.message.ShareFetchResponseData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatResponseData;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests Kafka's ACL rules for the group APIs. */
@Tag("slow")
class KafkaGroupAuthorizationTest {
    private static final List<String> NAMES = List.of("granted", "secret");
    private static final short GROUP_DENIED = Errors.GROUP_AUTHORIZATION_FAILED.code();
    private static final short TOPIC_DENIED = Errors.TOPIC_AUTHORIZATION_FAILED.code();
    private static final short NONE = Errors.NONE.code();

    @Test
    void aUserSeesAndUsesOnlyGrantedGroupsAndTopics(@TempDir Path directory) throws Exception {
        try (TestBroker broker = TestBroker.startSecure(directory, Map.of());
                KafkaTestClient alice = new KafkaTestClient(broker.sslContext(Optional.of(broker.issueClient("alice")))
                        .getSocketFactory()
                        .createSocket("127.0.0.1", broker.clientPort()))) {
            CommitOffsetsRequest.Builder offsets = CommitOffsetsRequest.newBuilder();
            for (String topic : NAMES) {
                AdminServiceGrpc.newBlockingStub(broker.channel())
                        .createTopic(CreateTopicRequest.newBuilder()
                                .setName(topic)
                                .setPartitions(1)
                                .build());
                offsets.addOffsets(PartitionCommit.newBuilder().setTopic(topic));
            }
            for (String group : NAMES) {
                GroupServiceGrpc.newBlockingStub(broker.channel())
                        .commitOffsets(offsets.setGroup(group).build());
            }
            grant(broker, Operation.READ, Resource.Type.GROUP);
            grant(broker, Operation.DESCRIBE, Resource.Type.TOPIC);

            assertThat(alice.call(
                                    new FindCoordinatorRequestData().setCoordinatorKeys(NAMES),
                                    6,
                                    FindCoordinatorResponseData.class)
                            .coordinators())
                    .extracting(found -> found.errorCode())
                    .containsExactly(NONE, GROUP_DENIED);
            assertThat(alice.call(new DescribeGroupsRequestData().setGroups(NAMES), 6, DescribeGroupsResponseData.class)
                            .groups())
                    .extracting(DescribedGroup::errorCode)
                    .containsExactly(NONE, GROUP_DENIED);
            assertThat(alice.call(new ListGroupsRequestData(), 5, ListGroupsResponseData.class)
                            .groups())
                    .extracting(ListedGroup::groupId)
                    .containsExactly("granted");
            assertThat(alice.call(new JoinGroupRequestData().setGroupId("secret"), 9, JoinGroupResponseData.class)
                            .errorCode())
                    .isEqualTo(GROUP_DENIED);
            assertThat(alice.call(new LeaveGroupRequestData().setGroupId("secret"), 5, LeaveGroupResponseData.class)
                            .errorCode())
                    .isEqualTo(GROUP_DENIED);
            assertConsumerGetsOnlyGrantedTopic(alice);
            grant(broker, Operation.READ, Resource.Type.TOPIC);
            assertThat(shareHeartbeat(alice, "secret", "granted")).isEqualTo(GROUP_DENIED);
            assertThat(shareHeartbeat(alice, "granted", "secret")).isEqualTo(TOPIC_DENIED);
            var shareFetch = new ShareFetchRequestData().setGroupId("secret").setMemberId("member");
            assertThat(alice.call(shareFetch, 2, ShareFetchResponseData.class).errorCode())
                    .isEqualTo(GROUP_DENIED);
            assertThat(commit(alice, "secret")).containsOnly(GROUP_DENIED);
            assertThat(commit(alice, "granted")).containsExactly(NONE, TOPIC_DENIED);
            assertThat(commitInTransaction(alice, "granted", "granted"))
                    .isEqualTo(Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code());
            grant(broker, Operation.WRITE, Resource.Type.TRANSACTIONAL_ID);
            assertThat(commitInTransaction(alice, "secret", "granted")).isEqualTo(GROUP_DENIED);
            assertThat(commitInTransaction(alice, "granted", "secret")).isEqualTo(TOPIC_DENIED);

            var all = new OffsetFetchRequestData().setGroupId("granted").setTopics(null);
            assertThat(alice.call(all, 7, OffsetFetchResponseData.class).topics())
                    .extracting(OffsetFetchResponseTopic::name)
                    .containsExactly("granted");
            assertThat(alice.call(all.duplicate().setGroupId("secret"), 7, OffsetFetchResponseData.class)
                            .errorCode())
                    .isEqualTo(GROUP_DENIED);
            var named = all.setTopics(
                    List.of(new OffsetFetchRequestTopic().setName("secret").setPartitionIndexes(List.of(0))));
            assertThat(alice.call(named, 7, OffsetFetchResponseData.class)
                            .topics()
                            .get(0)
                            .partitions())
                    .singleElement()
                    .matches(partition -> partition.errorCode() == TOPIC_DENIED && partition.committedOffset() == -1);

            var delete = new OffsetDeleteRequestData().setGroupId("granted");
            NAMES.forEach(topic -> delete.topics()
                    .add(new OffsetDeleteRequestTopic()
                            .setName(topic)
                            .setPartitions(List.of(new OffsetDeleteRequestPartition()))));
            assertThat(alice.call(delete, 0, OffsetDeleteResponseData.class).errorCode())
                    .isEqualTo(GROUP_DENIED);
            grant(broker, Operation.DELETE, Resource.Type.GROUP);
            assertThat(alice.call(delete, 0, OffsetDeleteResponseData.class).topics())
                    .extracting(topic -> topic.partitions().find(0).errorCode())
                    .containsExactly(NONE, TOPIC_DENIED);
            assertThat(alice.call(
                                    new DeleteGroupsRequestData().setGroupsNames(NAMES),
                                    2,
                                    DeleteGroupsResponseData.class)
                            .results())
                    .extracting(DeletableGroupResult::errorCode)
                    .containsExactly(NONE, GROUP_DENIED);
        }
    }

    @Test
    void shareOffsetsNeedRightsOnTheGroupAndEachTopic(@TempDir Path directory) throws Exception {
        try (TestBroker broker = TestBroker.startSecure(directory, Map.of());
                KafkaTestClient alice = new KafkaTestClient(broker.sslContext(Optional.of(broker.issueClient("alice")))
                        .getSocketFactory()
                        .createSocket("127.0.0.1", broker.clientPort()))) {
            var alter = new AlterShareGroupOffsetsRequestData().setGroupId("granted");
            var delete = new DeleteShareGroupOffsetsRequestData().setGroupId("granted");
            for (String topic : NAMES) {
                AdminServiceGrpc.newBlockingStub(broker.channel())
                        .createTopic(CreateTopicRequest.newBuilder()
                                .setName(topic)
                                .setPartitions(1)
                                .build());
                alter.topics()
                        .add(new AlterShareGroupOffsetsRequestData.AlterShareGroupOffsetsRequestTopic()
                                .setTopicName(topic)
                                .setPartitions(List.of(
                                        new AlterShareGroupOffsetsRequestData
                                                .AlterShareGroupOffsetsRequestPartition())));
                delete.topics()
                        .add(new DeleteShareGroupOffsetsRequestData.DeleteShareGroupOffsetsRequestTopic()
                                .setTopicName(topic));
            }
            grant(broker, Operation.READ, Resource.Type.TOPIC);
            assertThat(alice.call(alter, 0, AlterShareGroupOffsetsResponseData.class)
                            .errorCode())
                    .isEqualTo(GROUP_DENIED);

            grant(broker, Operation.READ, Resource.Type.GROUP);
            assertThat(alice.call(alter, 0, AlterShareGroupOffsetsResponseData.class)
                            .responses())
                    .extracting(topic -> topic.partitions().get(0).errorCode())
                    .containsExactly(NONE, TOPIC_DENIED);
            assertThat(describeShareOffsets(alice)).containsExactlyInAnyOrder(NONE, TOPIC_DENIED);
            assertThat(alice.call(delete, 0, DeleteShareGroupOffsetsResponseData.class)
                            .errorCode())
                    .isEqualTo(GROUP_DENIED);

            grant(broker, Operation.DELETE, Resource.Type.GROUP);
            assertThat(alice.call(delete, 0, DeleteShareGroupOffsetsResponseData.class)
                            .responses())
                    .extracting(topic -> topic.errorCode())
                    .containsExactly(TOPIC_DENIED, NONE);
        }
    }

    private static void assertConsumerGetsOnlyGrantedTopic(KafkaTestClient client) throws IOException {
        var join = new ConsumerGroupHeartbeatRequestData()
                .setGroupId("granted")
                .setMemberId("m")
                .setRebalanceTimeoutMs(1)
                .setTopicPartitions(List.of());
        var type = ConsumerGroupHeartbeatResponseData.class;
        assertThat(client.call(join.duplicate().setSubscribedTopicNames(NAMES), 1, type)
                        .errorCode())
                .isEqualTo(TOPIC_DENIED);
        assertThat(client.call(join.setSubscribedTopicRegex(".*"), 1, type)
                        .assignment()
                        .topicPartitions())
                .hasSize(1);
        client.call(join.setMemberEpoch(-1), 1, type);
    }

    private static List<Short> describeShareOffsets(KafkaTestClient client) throws IOException {
        var group = new DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestGroup()
                .setGroupId("granted")
                .setTopics(NAMES.stream()
                        .map(name -> new DescribeShareGroupOffsetsRequestData.DescribeShareGroupOffsetsRequestTopic()
                                .setTopicName(name)
                                .setPartitions(List.of(0)))
                        .toList());
        var request = new DescribeShareGroupOffsetsRequestData().setGroups(List.of(group));
        return client.call(request, 0, DescribeShareGroupOffsetsResponseData.class).groups().get(0).topics().stream()
                .map(topic -> topic.partitions().get(0).errorCode())
                .toList();
    }

    private static List<Short> commit(KafkaTestClient client, String group) throws IOException {
        var commit = new OffsetCommitRequestData()
                .setGroupId(group)
                .setTopics(NAMES.stream()
                        .map(topic -> new OffsetCommitRequestTopic()
                                .setName(topic)
                                .setPartitions(List.of(new OffsetCommitRequestPartition())))
                        .toList());
        return client.call(commit, 9, OffsetCommitResponseData.class).topics().stream()
                .map(topic -> topic.partitions().get(0).errorCode())
                .toList();
    }

    private static short shareHeartbeat(KafkaTestClient client, String group, String topic) throws IOException {
        var join = new ShareGroupHeartbeatRequestData()
                .setGroupId(group)
                .setMemberId("member")
                .setSubscribedTopicNames(List.of(topic));
        return client.call(join, 1, ShareGroupHeartbeatResponseData.class).errorCode();
    }

    private static short commitInTransaction(KafkaTestClient client, String group, String topic) throws IOException {
        var commit = new TxnOffsetCommitRequestData()
                .setTransactionalId("granted")
                .setGroupId(group)
                .setTopics(List.of(new TxnOffsetCommitRequestTopic()
                        .setName(topic)
                        .setPartitions(List.of(new TxnOffsetCommitRequestPartition()))));
        return client.call(commit, 5, TxnOffsetCommitResponseData.class)
                .topics()
                .get(0)
                .partitions()
                .get(0)
                .errorCode();
    }

    private static void grant(TestBroker broker, Operation operation, Resource.Type type) {
        Acl rule = new Acl(
                Principal.user("alice"),
                Acl.ANY,
                operation,
                Acl.Permission.ALLOW,
                type,
                "granted",
                Acl.PatternType.LITERAL);
        var _ = SecurityServiceGrpc.newBlockingStub(broker.channel())
                .createAcls(CreateAclsRequest.newBuilder()
                        .addAcls(AclConversions.toProto(rule))
                        .build());
    }
}
