package io.millrace.broker.listener.kafka.records;

import static io.millrace.broker.listener.kafka.records.RecordRequests.at;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.createTopic;
import static io.millrace.broker.listener.kafka.records.RecordRequests.describe;
import static io.millrace.broker.listener.kafka.records.RecordRequests.edited;
import static io.millrace.broker.listener.kafka.records.RecordRequests.endOfEpoch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.fetch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.first;
import static io.millrace.broker.listener.kafka.records.RecordRequests.inSession;
import static io.millrace.broker.listener.kafka.records.RecordRequests.listOffset;
import static io.millrace.broker.listener.kafka.records.RecordRequests.metadata;
import static io.millrace.broker.listener.kafka.records.RecordRequests.partitions;
import static io.millrace.broker.listener.kafka.records.RecordRequests.produce;
import static io.millrace.broker.listener.kafka.records.RecordRequests.sequenced;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.acl.AclOperation;
import io.millrace.shaded.kafka.common.message.EndTxnRequestData;
import io.millrace.shaded.kafka.common.message.EndTxnResponseData;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.InitProducerIdRequestData;
import io.millrace.shaded.kafka.common.message.InitProducerIdResponseData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData;
import io.millrace.shaded.kafka.common.message.MetadataRequestData.MetadataRequestTopic;
import io.millrace.shaded.kafka.common.message.MetadataResponseData;
import io.millrace.shaded.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the record APIs authorize each topic, and reveal nothing about the topics that a user may not see. */
@Timeout(120)
@Tag("slow")
class KafkaRecordsAuthorizationTest {
    @Test
    void userSeesAndUsesOnlyGrantedTopics(@TempDir Path directory) throws Exception {
        try (TestBroker broker = TestBroker.startSecure(directory, Map.of("millrace.auto-create-topics", "on"));
                KafkaTestClient alice = new KafkaTestClient(broker.sslContext(Optional.of(broker.issueClient("alice")))
                        .getSocketFactory()
                        .createSocket("127.0.0.1", broker.clientPort()))) {
            String granted = createTopic(broker, 1, 1, Map.of());
            String secret = createTopic(broker, 1, 1, Map.of());
            InitProducerIdRequestData init = new InitProducerIdRequestData().setTransactionalId(null);
            assertThat(alice.call(init, 5, InitProducerIdResponseData.class).errorCode())
                    .isEqualTo(Errors.CLUSTER_AUTHORIZATION_FAILED.code());
            addRule(broker, granted, Operation.WRITE, Acl.Permission.ALLOW);

            assertThat(alice.call(init, 5, InitProducerIdResponseData.class).errorCode())
                    .isZero();
            assertThat(first(alice.call(produce(granted, 0, batch("a")), 12, ProduceResponseData.class))
                            .errorCode())
                    .isZero();
            ProduceRequestData transactional =
                    produce(granted, 0, edited(sequenced(0, 0, "a"), bytes -> bytes.putShort(21, (short) 0x10)));
            assertThat(List.of(
                            alice.call(init.setTransactionalId("t"), 5, InitProducerIdResponseData.class)
                                    .errorCode(),
                            alice.call(new EndTxnRequestData().setTransactionalId("t"), 5, EndTxnResponseData.class)
                                    .errorCode(),
                            first(alice.call(transactional.setTransactionalId("t"), 12, ProduceResponseData.class))
                                    .errorCode()))
                    .containsOnly(Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED.code());
            assertThat(alice.call(
                                    new MetadataRequestData().setTopics(null).setIncludeTopicAuthorizedOperations(true),
                                    13,
                                    MetadataResponseData.class)
                            .topics())
                    .singleElement()
                    .matches(topic -> topic.name().equals(granted))
                    .extracting(MetadataResponseTopic::topicAuthorizedOperations)
                    .isEqualTo(1 << AclOperation.WRITE.code() | 1 << AclOperation.DESCRIBE.code());
            short denied = Errors.TOPIC_AUTHORIZATION_FAILED.code();
            assertThat(partitions(alice.call(fetch(granted, at(0, 0)), 12, FetchResponseData.class))
                            .get(0)
                            .errorCode())
                    .isEqualTo(denied);
            for (String topic : List.of(secret, "missing", "__groups")) {
                assertThat(alice.call(metadata(topic), 13, MetadataResponseData.class)
                                .topics()
                                .find(topic)
                                .errorCode())
                        .isEqualTo(denied);
                assertThat(first(alice.call(produce(topic, 0, batch("a")), 12, ProduceResponseData.class))
                                .errorCode())
                        .isEqualTo(denied);
                assertThat(partitions(alice.call(
                                        fetch(topic, at(0, 0).setCurrentLeaderEpoch(0)), 12, FetchResponseData.class))
                                .get(0)
                                .errorCode())
                        .isEqualTo(denied);
                assertThat(listOffset(alice, topic, -1, 11).errorCode()).isEqualTo(denied);
                assertThat(endOfEpoch(alice, topic, 1, 0).errorCode()).isEqualTo(denied);
            }
            Uuid known = describe(alice, granted).topicId();
            MetadataRequestData guessed = new MetadataRequestData()
                    .setTopics(IntStream.rangeClosed(1, 20)
                            .mapToObj(i -> new MetadataRequestTopic()
                                    .setName(null)
                                    .setTopicId(new Uuid(
                                            known.getMostSignificantBits(), known.getLeastSignificantBits() + i)))
                            .toList());
            assertThat(alice.call(guessed, 13, MetadataResponseData.class).topics())
                    .anyMatch(topic -> topic.errorCode() == denied)
                    .allMatch(topic -> topic.name() == null);
            for (MetadataRequestTopic guess : guessed.topics()) {
                ProduceRequestData byId = produce("", 0, batch("a"));
                byId.topicData().iterator().next().setTopicId(guess.topicId());
                assertThat(alice.call(byId, 13, ProduceResponseData.class).toString())
                        .doesNotContain(secret);
            }

            addRule(broker, granted, Operation.READ, Acl.Permission.ALLOW);
            var full = alice.call(fetch(granted, at(0, 1)).setSessionEpoch(0), 12, FetchResponseData.class);
            assertThat(partitions(full).get(0).errorCode()).isZero();
            addRule(broker, granted, Operation.READ, Acl.Permission.DENY);
            assertThat(partitions(alice.call(
                                    inSession(full.sessionId(), 1, fetch(granted)), 12, FetchResponseData.class))
                            .get(0)
                            .errorCode())
                    .as("an idle partition of a session")
                    .isEqualTo(denied);
        }
    }

    private static void addRule(TestBroker broker, String topic, Operation operation, Acl.Permission permission) {
        Acl rule = new Acl(
                Principal.user("alice"),
                Acl.ANY,
                operation,
                permission,
                Resource.Type.TOPIC,
                topic,
                Acl.PatternType.LITERAL);
        var _ = SecurityServiceGrpc.newBlockingStub(broker.channel())
                .createAcls(CreateAclsRequest.newBuilder()
                        .addAcls(AclConversions.toProto(rule))
                        .build());
    }
}
