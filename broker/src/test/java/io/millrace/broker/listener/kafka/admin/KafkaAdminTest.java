package io.millrace.broker.listener.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.requests.security.SecurityApi;
import io.millrace.shaded.kafka.common.message.AlterConfigsRequestData;
import io.millrace.shaded.kafka.common.message.AlterConfigsResponseData;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsRequestData;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsResponseData;
import io.millrace.shaded.kafka.common.message.CreatePartitionsRequestData;
import io.millrace.shaded.kafka.common.message.CreatePartitionsResponseData;
import io.millrace.shaded.kafka.common.message.CreateTopicsRequestData;
import io.millrace.shaded.kafka.common.message.CreateTopicsResponseData;
import io.millrace.shaded.kafka.common.message.DeleteTopicsRequestData;
import io.millrace.shaded.kafka.common.message.DeleteTopicsResponseData;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterClientQuotasOptions;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.clients.admin.AlterConfigsOptions;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ConfigEntry.ConfigSource;
import org.apache.kafka.clients.admin.CreatePartitionsOptions;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.DeleteTopicsOptions;
import org.apache.kafka.clients.admin.DescribeConfigsOptions;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.admin.UserScramCredentialDeletion;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicCollection;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ClusterAuthorizationException;
import org.apache.kafka.common.errors.ElectionNotNeededException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.InvalidReplicaAssignmentException;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.NoReassignmentInProgressException;
import org.apache.kafka.common.errors.OffsetOutOfRangeException;
import org.apache.kafka.common.errors.ResourceNotFoundException;
import org.apache.kafka.common.errors.ThrottlingQuotaExceededException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnacceptableCredentialException;
import org.apache.kafka.common.errors.UnknownTopicIdException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.quota.ClientQuotaFilterComponent;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringSerializer;
import org.assertj.core.api.AbstractThrowableAssert;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The administrative requests, sent by Kafka's own client to one secure broker. */
@Tag("slow")
@SuppressWarnings("NullAway") // Results are maps by request entry, and a missing one fails the test.
class KafkaAdminTest {
    private static final ConfigResource BROKER = new ConfigResource(ConfigResource.Type.BROKER, "1");
    private static final ConfigResource ALL_BROKERS = new ConfigResource(ConfigResource.Type.BROKER, "");
    private static final String MILLRACE_RETENTION = "millrace.retention-time";
    private static final String PASSWORD = "a-long-password";

    private static Path directory;
    private static TestBroker broker;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        broker = TestBroker.startSecure(
                directory,
                Map.of(
                        "millrace.security.audit-file",
                        directory.resolve("audit.log").toString()));
        admin = Admin.create(properties(TestBroker.ADMIN));
    }

    @AfterAll
    static void stop() {
        admin.close(Duration.ZERO);
        broker.close();
    }

    // Topics

    @Test
    void createdTopicIsVisibleWithItsIdAndConfigs() throws Exception {
        var created = admin.createTopics(List.of(
                new NewTopic("defaults", Optional.empty(), Optional.empty())
                        .configs(Map.of("cleanup.policy", "compact")),
                new NewTopic("assigned", Map.of(1, List.of(1), 0, List.of(1)))));

        assertThat(created.numPartitions("defaults").get()).isEqualTo(1);
        assertThat(created.replicationFactor("defaults").get()).isEqualTo(1);
        assertThat(created.config("defaults").get().entries())
                .filteredOn(entry -> !entry.isDefault())
                .extracting(ConfigEntry::name, ConfigEntry::value)
                .containsExactly(tuple("cleanup.policy", "compact"));
        assertThat(describe("defaults").topicId())
                .isEqualTo(created.topicId("defaults").get());
        assertThat(describe("assigned").partitions()).hasSize(2);
    }

    @Test
    void eachInvalidTopicFailsByItself() throws Exception {
        create("taken");
        var results = admin.createTopics(List.of(
                        topic("valid"),
                        topic("taken"),
                        topic("bad name"),
                        new NewTopic("no-partitions", 0, (short) 1),
                        new NewTopic("no-replicas", 1, (short) 0),
                        new NewTopic("many-replicas", 1, (short) 2),
                        new NewTopic("gap", Map.of(1, List.of(1))),
                        new NewTopic("no-broker", Map.of(0, List.of(9))),
                        topic("bad-config").configs(Map.of("x".repeat(32_700), "1"))))
                .values();

        results.get("valid").get();
        assertFails(results.get("taken"), TopicExistsException.class);
        assertFails(results.get("bad name"), InvalidTopicException.class);
        assertFails(results.get("no-partitions"), InvalidPartitionsException.class);
        assertFails(results.get("no-replicas"), InvalidReplicationFactorException.class);
        assertFails(results.get("many-replicas"), InvalidReplicationFactorException.class);
        assertFails(results.get("gap"), InvalidReplicaAssignmentException.class);
        assertFails(results.get("no-broker"), InvalidReplicaAssignmentException.class);
        assertFails(results.get("bad-config"), InvalidConfigurationException.class);
    }

    @Test
    void validateOnlyValidatesAndChangesNothing() throws Exception {
        ConfigResource topic = create("unchanged");
        var creation = new CreateTopicsOptions().validateOnly(true);
        var alteration = new AlterConfigsOptions().validateOnly(true);

        assertThat(admin.createTopics(List.of(new NewTopic("never", 3, (short) 1)), creation)
                        .numPartitions("never")
                        .get())
                .isEqualTo(3);
        assertFails(admin.createTopics(List.of(topic("unchanged")), creation).all(), TopicExistsException.class);
        admin.createPartitions(
                        Map.of("unchanged", NewPartitions.increaseTo(2)),
                        new CreatePartitionsOptions().validateOnly(true))
                .all()
                .get();
        admin.incrementalAlterConfigs(
                        Map.of(
                                topic,
                                List.of(set("retention.ms", "5")),
                                BROKER,
                                List.of(set(MILLRACE_RETENTION, "1h"))),
                        alteration)
                .all()
                .get();
        assertFails(
                admin.incrementalAlterConfigs(Map.of(topic, List.of(set("retention.ms", "x"))), alteration)
                        .all(),
                InvalidConfigurationException.class);
        admin.alterClientQuotas(
                        List.of(quota(user("never"), "producer_byte_rate", 5.0)),
                        new AlterClientQuotasOptions().validateOnly(true))
                .all()
                .get();

        assertThat(admin.listTopics().names().get()).doesNotContain("never");
        assertThat(describe("unchanged").partitions()).hasSize(1);
        assertThat(overrides(topic)).isEmpty();
        assertThat(configs(BROKER).get("log.retention.ms").isDefault()).isTrue();
        assertThat(quotas(ClientQuotaFilter.all())).doesNotContainKey(user("never"));
        assertThat(Files.readString(directory.resolve("audit.log")))
                .contains("unchanged")
                .doesNotContain("never");
    }

    @Test
    void deduplicationHeaderIsDescribedOnlyIfItIsSet() throws Exception {
        admin.createTopics(List.of(topic("by-id"))).all().get();
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, "by-id");
        assertThat(configs(resource).get("deduplication.header")).isNull();

        alter(resource, set("deduplication.header", "ce_id")).get();

        assertThat(overrides(resource)).containsEntry("deduplication.header", "ce_id");
    }

    @Test
    void oldIdDoesNotDeleteARecreatedTopic() throws Exception {
        Uuid first =
                admin.createTopics(List.of(topic("reborn"))).topicId("reborn").get();
        admin.deleteTopics(List.of("reborn")).all().get();
        assertFails(admin.deleteTopics(List.of("reborn")).all(), UnknownTopicOrPartitionException.class);
        Uuid second =
                admin.createTopics(List.of(topic("reborn"))).topicId("reborn").get();

        assertFails(deleteById(admin, first), UnknownTopicIdException.class);
        assertFails(deleteById(admin, new Uuid(1, second.getLeastSignificantBits())), UnknownTopicIdException.class);
        deleteById(admin, second).get();
        assertThat(admin.listTopics().names().get()).doesNotContain("reborn");
    }

    @Test
    void partitionCountCanOnlyGrow() throws Exception {
        create("growing");

        admin.createPartitions(Map.of("growing", NewPartitions.increaseTo(2, List.of(List.of(1)))))
                .all()
                .get();

        assertThat(describe("growing").partitions()).hasSize(2);
        assertFails(
                admin.createPartitions(Map.of("growing", NewPartitions.increaseTo(2)))
                        .all(),
                InvalidPartitionsException.class);
        assertFails(
                admin.createPartitions(Map.of("growing", NewPartitions.increaseTo(4, List.of(List.of(1)))))
                        .all(),
                InvalidReplicaAssignmentException.class);
    }

    @Test
    void recordsAreCountedInLogDirsAndCanBeDeleted() throws Exception {
        create("trimmed");
        var partition = new TopicPartition("trimmed", 0);
        try (var producer =
                new KafkaProducer<>(properties(TestBroker.ADMIN), new StringSerializer(), new StringSerializer())) {
            for (String value : List.of("a", "b", "c")) {
                producer.send(new ProducerRecord<>("trimmed", value)).get();
            }
        }

        var dirs = admin.describeLogDirs(List.of(1)).allDescriptions().get().get(1);
        assertThat(dirs.get(broker.settings().dataDir().toString())
                        .replicaInfos()
                        .get(partition)
                        .size())
                .isPositive();
        assertThat(admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(2)))
                        .lowWatermarks()
                        .get(partition)
                        .get()
                        .lowWatermark())
                .isEqualTo(2);
        assertFails(
                admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(4)))
                        .all(),
                OffsetOutOfRangeException.class);
    }

    @Test
    void electionsAndReassignmentsFailPerPartition() throws Exception {
        admin.createTopics(List.of(new NewTopic("placed", 4, (short) 1))).all().get();
        List<TopicPartition> partitions = IntStream.range(0, 5)
                .mapToObj(i -> new TopicPartition("placed", i))
                .toList();

        var elected = admin.electLeaders(ElectionType.PREFERRED, Set.copyOf(partitions))
                .partitions()
                .get();
        assertThat(elected.get(partitions.get(0))).containsInstanceOf(ElectionNotNeededException.class);
        assertThat(elected.get(partitions.get(4))).containsInstanceOf(UnknownTopicOrPartitionException.class);
        assertThat(admin.electLeaders(ElectionType.PREFERRED, null).partitions().get())
                .doesNotContainKey(partitions.get(0));

        var moved = admin.alterPartitionReassignments(Map.of(
                        partitions.get(0), to(1),
                        partitions.get(1), to(9),
                        partitions.get(2), Optional.empty(),
                        partitions.get(4), to(1)))
                .values();
        moved.get(partitions.get(0)).get();
        assertFails(moved.get(partitions.get(1)), InvalidReplicaAssignmentException.class);
        assertFails(moved.get(partitions.get(2)), NoReassignmentInProgressException.class);
        assertFails(moved.get(partitions.get(4)), UnknownTopicOrPartitionException.class);
        assertThat(admin.listPartitionReassignments().reassignments().get()).isEmpty();
    }

    /** With the name repeated for each partition, this request of 400 KB would take 2 GB. */
    @Test
    void reassignmentDoesNotMultiplyALongTopicName() throws Exception {
        var topic = new AlterPartitionReassignmentsRequestData.ReassignableTopic().setName("x".repeat(32_000));
        topic.setPartitions(Collections.nCopies(
                60_000, new AlterPartitionReassignmentsRequestData.ReassignablePartition().setReplicas(null)));
        try (var client = new KafkaTestClient(broker.sslContext(Optional.of(broker.issueClient("stranger")))
                .getSocketFactory()
                .createSocket("127.0.0.1", broker.clientPort()))) {
            var request = new AlterPartitionReassignmentsRequestData().setTopics(List.of(topic));

            assertThat(client.call(request, 0, AlterPartitionReassignmentsResponseData.class)
                            .responses()
                            .get(0)
                            .partitions())
                    .hasSize(60_000)
                    .allMatch(result -> result.errorCode() == Errors.UNKNOWN_TOPIC_OR_PARTITION.code());
        }
    }

    // Configs

    @Test
    void topicConfigsAreAlteredIncrementally() throws Exception {
        ConfigResource topic = create("incremental");

        alter(topic, set("retention.ms", "5000"), op("cleanup.policy", "compact", OpType.APPEND))
                .get();
        assertThat(overrides(topic).get("cleanup.policy").split(",", -1))
                .containsExactlyInAnyOrder("compact", "delete");
        ConfigEntry retention = configs(topic).get("retention.ms");
        assertThat(retention.type()).isEqualTo(ConfigEntry.ConfigType.LONG);
        assertThat(retention.documentation()).isNotEmpty();
        assertThat(retention.synonyms())
                .extracting(ConfigEntry.ConfigSynonym::source)
                .containsExactly(ConfigSource.DYNAMIC_TOPIC_CONFIG, ConfigSource.DEFAULT_CONFIG);

        alter(topic, op("retention.ms", null, OpType.DELETE), op("cleanup.policy", "delete", OpType.SUBTRACT))
                .get();
        assertThat(overrides(topic)).isEqualTo(Map.of("cleanup.policy", "compact"));
        assertFails(alter(topic, op("retention.ms", "1", OpType.APPEND)), InvalidConfigurationException.class);
        assertFails(
                alter(topic, set("retention.ms", "1"), op("retention.ms", null, OpType.DELETE)),
                InvalidRequestException.class);
    }

    /** Kafka's current client no longer has this request, but librdkafka and kafkajs send it. */
    @Test
    void alterConfigsReplacesAllOverrides() throws Exception {
        ConfigResource topic = create("replaced");
        alter(topic, set("retention.ms", "5000")).get();
        var resource = new AlterConfigsRequestData.AlterConfigsResource()
                .setResourceType(topic.type().id())
                .setResourceName(topic.name());
        resource.configs()
                .add(new AlterConfigsRequestData.AlterableConfig()
                        .setName("segment.ms")
                        .setValue("7000"));
        var request = new AlterConfigsRequestData();
        request.resources().add(resource);

        var response = callOnNewConnection(request, 0, AlterConfigsResponseData.class);
        assertThat(response.responses().get(0).errorCode()).isZero();
        assertThat(overrides(topic)).isEqualTo(Map.of("segment.ms", "7000"));
    }

    @Test
    void brokerSettingsAppearUnderKafkasNames() throws Exception {
        alter(ALL_BROKERS, set("millrace.default-partitions", "2")).get();
        alter(BROKER, set("num.partitions", "5")).get();
        Config configs = configs(BROKER);
        Config clusterWide = configs(ALL_BROKERS);
        // kafka-reassign-partitions deletes the throttles after every reassignment.
        for (ConfigResource scope : List.of(BROKER, ALL_BROKERS)) {
            alter(
                            scope,
                            op("millrace.default-partitions", null, OpType.DELETE),
                            op("leader.replication.throttled.rate", null, OpType.DELETE))
                    .get();
        }

        assertThat(configs.get("num.partitions").value()).isEqualTo("5");
        assertThat(configs.get("num.partitions").synonyms())
                .extracting(ConfigEntry.ConfigSynonym::value, ConfigEntry.ConfigSynonym::source)
                .containsExactly(
                        tuple("5", ConfigSource.DYNAMIC_BROKER_CONFIG),
                        tuple("2", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
                        tuple("1", ConfigSource.DEFAULT_CONFIG));
        assertThat(clusterWide.entries()).extracting(ConfigEntry::value).containsExactly("2");
        assertThat(configs.entries())
                .filteredOn(ConfigEntry::isSensitive)
                .isNotEmpty()
                .allMatch(entry -> entry.value() == null);
        assertThat(configs.get("default.replication.factor").value()).isEqualTo("1");
        assertThat(configs(BROKER).get("num.partitions").isDefault()).isTrue();

        assertThat(configs(new ConfigResource(ConfigResource.Type.GROUP, "any")).entries())
                .isNotEmpty()
                .allMatch(ConfigEntry::isDefault);
    }

    @Test
    void writableBrokerConfigsCanBeWrittenBack() throws Exception {
        Map<String, String> before = writableBrokerConfigs();
        alter(
                        BROKER,
                        before.keySet().stream()
                                .map(name -> set(name, before.get(name)))
                                .toArray(AlterConfigOp[]::new))
                .get();
        Map<String, String> writtenBack = writableBrokerConfigs();
        alter(
                        BROKER,
                        set(MILLRACE_RETENTION, "1h"),
                        set("leader.replication.throttled.rate", "1000"),
                        set("follower.replication.throttled.rate", "1000"))
                .get();
        Map<String, String> changed = writableBrokerConfigs();
        alter(
                        BROKER,
                        changed.keySet().stream()
                                .map(name -> op(name, null, OpType.DELETE))
                                .toArray(AlterConfigOp[]::new))
                .get();

        assertThat(writtenBack).isEqualTo(before);
        assertThat(changed)
                .containsEntry("log.retention.ms", "3600000")
                .containsEntry("leader.replication.throttled.rate", "1000")
                .containsEntry("follower.replication.throttled.rate", "1000");
        assertFails(alter(BROKER, set("num.io.threads", "1".repeat(5_000))), InvalidRequestException.class);
    }

    private static Map<String, String> writableBrokerConfigs() throws Exception {
        return configs(BROKER).entries().stream()
                .filter(entry -> !entry.isReadOnly())
                .collect(Collectors.toMap(ConfigEntry::name, ConfigEntry::value));
    }

    @Test
    void concurrentAppendsAreAllApplied() throws Exception {
        ConfigResource topic = create("appended");
        String name = "leader.replication.throttled.replicas";
        List<KafkaFuture<Void>> appends = new ArrayList<>();
        try (Admin other = Admin.create(properties(TestBroker.ADMIN))) {
            other.listTopics().names().get();
            for (int i = 0; i < 20; i++) {
                appends.add((i % 2 == 0 ? admin : other)
                        .incrementalAlterConfigs(Map.of(topic, List.of(op(name, i + ":1", OpType.APPEND))))
                        .all());
            }
            KafkaFuture.allOf(appends.toArray(KafkaFuture<?>[]::new)).get();
        }

        assertThat(overrides(topic).get(name).split(",", -1)).hasSize(20);
    }

    // ACLs, quotas and credentials

    @Test
    void aclFiltersMatchAsInKafka() throws Exception {
        AclBinding literal = allow("reader", AclOperation.READ, ResourceType.TOPIC, "logs-a", PatternType.LITERAL);
        AclBinding prefixed = allow("reader", AclOperation.WRITE, ResourceType.TOPIC, "logs-", PatternType.PREFIXED);
        AclBinding wildcard = allow("reader", AclOperation.DESCRIBE, ResourceType.TOPIC, "*", PatternType.LITERAL);
        AclBinding cluster = onCluster("reader", AclOperation.DESCRIBE);

        admin.createAcls(List.of(literal, prefixed, wildcard, cluster)).all().get();

        assertThat(acls(filter("reader", "logs-a", PatternType.MATCH)))
                .containsExactlyInAnyOrder(literal, prefixed, wildcard);
        assertThat(acls(filter("reader", "logs-", PatternType.ANY))).containsExactly(prefixed);
        assertThat(acls(filter("reader", null, PatternType.LITERAL)))
                .containsExactlyInAnyOrder(literal, wildcard, cluster);
        assertThat(admin.deleteAcls(List.of(filter("reader", "logs-b", PatternType.MATCH), cluster.toFilter()))
                        .all()
                        .get())
                .containsExactlyInAnyOrder(prefixed, wildcard, cluster);
        assertThat(acls(filter("reader", null, PatternType.ANY))).containsExactly(literal);
    }

    @Test
    void moreAclsThanFitIntoOneChangeAreCreatedAndDeleted() throws Exception {
        List<AclBinding> rules = IntStream.rangeClosed(0, SecurityApi.ACLS_PER_REQUEST_MAX)
                .mapToObj(i -> allow("many", AclOperation.READ, ResourceType.GROUP, "g" + i, PatternType.LITERAL))
                .toList();
        AclBindingFilter all = filter("many", null, PatternType.ANY);

        admin.createAcls(rules).all().get();

        assertThat(admin.deleteAcls(List.of(all)).all().get()).hasSameSizeAs(rules);
        assertThat(acls(all)).isEmpty();
    }

    @Test
    void quotasExistForUsersButNotForAddresses() throws Exception {
        var address = new ClientQuotaEntity(Map.of(ClientQuotaEntity.IP, "127.0.0.2"));
        var results = admin.alterClientQuotas(List.of(
                        quota(user("limited"), "producer_byte_rate", 1_000.0),
                        quota(user(null), "consumer_byte_rate", 1e12),
                        quota(address, "connection_creation_rate", 1.0),
                        quota(user("zero"), "producer_byte_rate", 0.0)))
                .values();

        assertFails(results.get(address), InvalidRequestException.class).hasMessageContaining("ip");
        assertFails(results.get(user("zero")), InvalidRequestException.class);
        assertThat(quotas(only(ClientQuotaFilterComponent.ofEntity("user", "limited"))))
                .isEqualTo(Map.of(user("limited"), Map.of("producer_byte_rate", 1_000.0)));
        assertThat(quotas(only(ClientQuotaFilterComponent.ofDefaultEntity("user"))))
                .isEqualTo(Map.of(user(null), Map.of("consumer_byte_rate", 1e12)));
        assertThat(quotas(only(ClientQuotaFilterComponent.ofEntityType("client-id"))))
                .isEmpty();

        admin.alterClientQuotas(List.of(quota(user("limited"), "producer_byte_rate", null)))
                .all()
                .get();
        assertThat(quotas(only(ClientQuotaFilterComponent.ofEntityType("user"))))
                .containsOnlyKeys(user(null));
    }

    /** Strimzi's user operator sends all four keys in each request, and removes those that it does not set. */
    @Test
    void strimziSetsAndRemovesAllKeysTogether() throws Exception {
        Map<String, Double> all = Map.of(
                "producer_byte_rate",
                1_048_576.0,
                "consumer_byte_rate",
                2_097_152.0,
                "request_percentage",
                55.0,
                "controller_mutation_rate",
                0.5);
        for (var wanted : List.of(all, Map.of("request_percentage", 10.0), Map.<String, Double>of())) {
            var ops = all.keySet().stream()
                    .map(key -> new ClientQuotaAlteration.Op(key, wanted.get(key)))
                    .toList();
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(user("strimzi"), ops)))
                    .all()
                    .get();

            assertThat(quotas(only(ClientQuotaFilterComponent.ofEntity("user", "strimzi"))))
                    .isEqualTo(wanted.isEmpty() ? Map.of() : Map.of(user("strimzi"), wanted));
        }
    }

    @Test
    void mutationQuotaRefusesChangesOfPartitionsWhileItIsInDebt() throws Exception {
        var entity = new ClientQuotaEntity(Map.of("user", TestBroker.ADMIN, "client-id", "operator"));
        admin.alterClientQuotas(List.of(quota(entity, "controller_mutation_rate", 0.0001)))
                .all()
                .get();
        try (Admin first = operator();
                Admin second = operator();
                Admin third = operator()) {
            assertFails(first.createTopics(List.of(topic("not charged"))).all(), InvalidTopicException.class);
            first.createTopics(List.of(topic("mutated"))).all().get();

            // Each client pauses after its refusal.
            List.of(
                            first.createTopics(
                                            List.of(topic("refused")),
                                            new CreateTopicsOptions().retryOnQuotaViolation(false))
                                    .all(),
                            second.createPartitions(
                                            Map.of("mutated", NewPartitions.increaseTo(2)),
                                            new CreatePartitionsOptions().retryOnQuotaViolation(false))
                                    .all(),
                            third.deleteTopics(
                                            List.of("mutated"), new DeleteTopicsOptions().retryOnQuotaViolation(false))
                                    .all())
                    .forEach(result -> assertFails(result, ThrottlingQuotaExceededException.class)
                            .extracting("throttleTimeMs")
                            .isNotEqualTo(0));
            admin.deleteTopics(List.of("mutated")).all().get();
        } finally {
            admin.alterClientQuotas(List.of(quota(entity, "controller_mutation_rate", null)))
                    .all()
                    .get();
        }
    }

    /** These are the last versions without THROTTLING_QUOTA_EXCEEDED. */
    @Test
    void mutationQuotaReportsAPauseToOldVersionsInsteadOfRefusingThem() throws Exception {
        var entity = new ClientQuotaEntity(Map.of("user", TestBroker.ADMIN, "client-id", "test"));
        admin.alterClientQuotas(List.of(quota(entity, "controller_mutation_rate", 0.0001)))
                .all()
                .get();
        try {
            for (String name : List.of("starts-the-debt", "old")) {
                var create = new CreateTopicsRequestData().setTimeoutMs(60_000);
                create.topics()
                        .add(new CreateTopicsRequestData.CreatableTopic()
                                .setName(name)
                                .setNumPartitions(1)
                                .setReplicationFactor((short) 1));
                var created = callOnNewConnection(create, 5, CreateTopicsResponseData.class);
                assertThat(created.topics().find(name).errorCode()).isZero();
                assertThat(created.throttleTimeMs()).isPositive();
            }

            var grow = new CreatePartitionsRequestData().setTimeoutMs(60_000);
            grow.topics()
                    .add(new CreatePartitionsRequestData.CreatePartitionsTopic()
                            .setName("old")
                            .setCount(2)
                            .setAssignments(null));
            var grown = callOnNewConnection(grow, 2, CreatePartitionsResponseData.class);
            assertThat(grown.results().get(0).errorCode()).isZero();
            assertThat(grown.throttleTimeMs()).isPositive();

            var delete = new DeleteTopicsRequestData().setTimeoutMs(60_000).setTopicNames(List.of("old"));
            var deleted = callOnNewConnection(delete, 4, DeleteTopicsResponseData.class);
            assertThat(deleted.responses().find("old").errorCode()).isZero();
            assertThat(deleted.throttleTimeMs()).isPositive();
        } finally {
            admin.alterClientQuotas(List.of(quota(entity, "controller_mutation_rate", null)))
                    .all()
                    .get();
        }
    }

    private static <R extends ApiMessage> R callOnNewConnection(ApiMessage request, int version, Class<R> responseType)
            throws Exception {
        try (var client = new KafkaTestClient(broker.sslContext(Optional.of(broker.issueClient(TestBroker.ADMIN)))
                .getSocketFactory()
                .createSocket("127.0.0.1", broker.clientPort()))) {
            return client.call(request, version, responseType);
        }
    }

    private static Admin operator() throws IOException {
        Properties properties = properties(TestBroker.ADMIN);
        properties.put("client.id", "operator");
        return Admin.create(properties);
    }

    @Test
    void scramCredentialAlsoWorksAsAPlainPassword() throws Exception {
        upsert(admin, "carol", ScramMechanism.SCRAM_SHA_512, 4_096).get();
        assertThat(identityStatus("carol")).isEqualTo(200);
        upsert(admin, "carol", ScramMechanism.SCRAM_SHA_256, 5_000).get();
        assertThat(admin.describeUserScramCredentials()
                        .description("carol")
                        .get()
                        .credentialInfos())
                .containsExactly(
                        new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 5_000),
                        new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4_096));
        assertFails(upsert(admin, "carol", ScramMechanism.SCRAM_SHA_256, 1), UnacceptableCredentialException.class);

        deleteCredential("carol", ScramMechanism.SCRAM_SHA_256).get();
        assertFails(deleteCredential("carol", ScramMechanism.SCRAM_SHA_256), ResourceNotFoundException.class);
        deleteCredential("carol", ScramMechanism.SCRAM_SHA_512).get();
        assertFails(
                admin.describeUserScramCredentials(List.of("carol")).description("carol"),
                ResourceNotFoundException.class);
    }

    @Test
    void latestScramCredentialDecidesThePlainPassword() throws Exception {
        upsert(admin, "erin", ScramMechanism.SCRAM_SHA_256, 4_096).get();
        assertThat(identityStatus("erin")).isEqualTo(200);

        var changed = new UserScramCredentialUpsertion(
                "erin", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4_096), "another password");
        admin.alterUserScramCredentials(List.of(changed)).all().get();

        assertThat(identityStatus("erin")).isEqualTo(401);
    }

    @Test
    void operatorCannotSetTheCredentialOfASuperUser() throws Exception {
        admin.createAcls(List.of(onCluster("operator", AclOperation.ALTER)))
                .all()
                .get();
        try (Admin operator = Admin.create(properties("operator"))) {
            upsert(operator, "dave", ScramMechanism.SCRAM_SHA_256, 4_096).get();
            assertFails(
                    upsert(operator, TestBroker.ADMIN, ScramMechanism.SCRAM_SHA_256, 4_096),
                    ClusterAuthorizationException.class);
        }
    }

    @Test
    void operatorAbortsATransactionWithoutARightOnItsIdAndIsAudited() throws Exception {
        create("stuck");
        admin.createAcls(List.of(
                        onCluster("olga", AclOperation.ALTER),
                        allow("olga", AclOperation.READ, ResourceType.TOPIC, "stuck", PatternType.LITERAL)))
                .all()
                .get();
        var partition = new TopicPartition("stuck", 0);
        var settings = properties(TestBroker.ADMIN);
        settings.putAll(Map.of("transactional.id", "stuck-writer", "transaction.timeout.ms", "900000"));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
                Admin olga = Admin.create(properties("olga"))) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("stuck", "open")).get();
            var open = olga.describeProducers(List.of(partition))
                    .partitionResult(partition)
                    .get()
                    .activeProducers()
                    .get(0);

            var spec = new AbortTransactionSpec(partition, open.producerId(), (short) open.producerEpoch(), 0);
            olga.abortTransaction(spec).all().get();
        }

        assertThat(Files.readAllLines(directory.resolve("audit.log")))
                .filteredOn(line -> line.contains("abort-transaction"))
                .singleElement()
                .asString()
                .contains("User:olga", "stuck-writer", "\"topic\":\"stuck\"", "\"outcome\":\"success\"");
    }

    @Test
    void everyRequestIsDeniedWithoutItsRight() throws Exception {
        ConfigResource topic = create("guarded");
        Uuid hidden =
                admin.createTopics(List.of(topic("hidden"))).topicId("hidden").get();
        var partition = new TopicPartition("guarded", 0);
        AclBinding describe =
                allow("mallory", AclOperation.DESCRIBE, ResourceType.TOPIC, "guarded", PatternType.LITERAL);
        admin.createAcls(List.of(describe)).all().get();

        try (Admin mallory = Admin.create(properties("mallory"))) {
            assertFails(deleteById(mallory, hidden), TopicAuthorizationException.class)
                    .hasMessageNotContaining("hidden");
            List.<KafkaFuture<?>>of(
                            mallory.createTopics(List.of(topic("forbidden"))).all(),
                            mallory.createTopics(
                                            List.of(topic("forbidden")), new CreateTopicsOptions().validateOnly(true))
                                    .all(),
                            mallory.deleteTopics(List.of("guarded")).all(),
                            deleteById(mallory, describe("guarded").topicId()),
                            mallory.createPartitions(Map.of("guarded", NewPartitions.increaseTo(2)))
                                    .all(),
                            mallory.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(0)))
                                    .all(),
                            mallory.describeConfigs(List.of(topic)).all(),
                            mallory.incrementalAlterConfigs(Map.of(topic, List.of(set("retention.ms", "1"))))
                                    .all())
                    .forEach(result -> assertFails(result, TopicAuthorizationException.class));
            var quota = List.of(quota(user("mallory"), "producer_byte_rate", 1.0));
            List.<KafkaFuture<?>>of(
                            mallory.describeConfigs(List.of(BROKER)).all(),
                            mallory.incrementalAlterConfigs(Map.of(BROKER, List.of(set(MILLRACE_RETENTION, "1h"))))
                                    .all(),
                            mallory.describeLogDirs(List.of(1)).allDescriptions(),
                            mallory.abortTransaction(new AbortTransactionSpec(partition, 1, (short) 0, 0))
                                    .all(),
                            mallory.electLeaders(ElectionType.PREFERRED, Set.of(partition))
                                    .all(),
                            mallory.electLeaders(ElectionType.PREFERRED, null).all(),
                            mallory.alterPartitionReassignments(Map.of(partition, to(1)))
                                    .all(),
                            mallory.listPartitionReassignments().reassignments(),
                            mallory.describeAcls(AclBindingFilter.ANY).values(),
                            mallory.createAcls(List.of(onCluster("mallory", AclOperation.ALL)))
                                    .all(),
                            mallory.deleteAcls(List.of(describe.toFilter())).all(),
                            mallory.describeClientQuotas(ClientQuotaFilter.all())
                                    .entities(),
                            mallory.alterClientQuotas(quota).all(),
                            mallory.alterClientQuotas(quota, new AlterClientQuotasOptions().validateOnly(true))
                                    .all(),
                            mallory.describeUserScramCredentials().all(),
                            upsert(mallory, "mallory", ScramMechanism.SCRAM_SHA_256, 4_096))
                    .forEach(result -> assertFails(result, ClusterAuthorizationException.class));
        }
    }

    @Test
    void aclRequestsIgnoreRulesForSubjects() throws Exception {
        var security = SecurityServiceGrpc.newBlockingStub(broker.channel());
        var rule = AclConversions.toProto(Acl.allow(Principal.user("sam"), Operation.READ, Resource.subject("s")));
        security.createAcls(CreateAclsRequest.newBuilder().addAcls(rule).build());
        var filter = new AclBindingFilter(
                ResourcePatternFilter.ANY,
                new AccessControlEntryFilter("User:sam", null, AclOperation.ANY, AclPermissionType.ANY));

        assertThat(admin.describeAcls(filter).values().get()).isEmpty();
        assertThat(admin.deleteAcls(List.of(filter)).all().get()).isEmpty();
        assertThat(security.listAcls(ListAclsRequest.getDefaultInstance()).getAclsList())
                .contains(rule);
    }

    /** Returns the properties of a client that authenticates with a certificate. */
    private static Properties properties(String user) throws IOException {
        Path files = Files.createTempDirectory(directory, user);
        Path certificate = files.resolve("client.crt");
        Path key = files.resolve("client.key");
        broker.issueClient(user).write(certificate, key);
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.putAll(Map.of(
                "security.protocol",
                "SSL",
                "ssl.truststore.type",
                "PEM",
                "ssl.truststore.location",
                broker.settings().security().tls().orElseThrow().ca().toString(),
                "ssl.keystore.type",
                "PEM",
                "ssl.keystore.key",
                Files.readString(key),
                "ssl.keystore.certificate.chain",
                Files.readString(certificate)));
        return properties;
    }

    private static AbstractThrowableAssert<?, ?> assertFails(KafkaFuture<?> result, Class<? extends Exception> type) {
        return assertThatThrownBy(result::get).cause().isExactlyInstanceOf(type);
    }

    private static NewTopic topic(String name) {
        return new NewTopic(name, 1, (short) 1);
    }

    private static ConfigResource create(String name) throws Exception {
        admin.createTopics(List.of(topic(name))).all().get();
        return new ConfigResource(ConfigResource.Type.TOPIC, name);
    }

    private static TopicDescription describe(String name) throws Exception {
        return admin.describeTopics(List.of(name)).allTopicNames().get().get(name);
    }

    private static KafkaFuture<Void> deleteById(Admin client, Uuid id) {
        return client.deleteTopics(TopicCollection.ofTopicIds(List.of(id))).all();
    }

    private static Optional<NewPartitionReassignment> to(int brokerId) {
        return Optional.of(new NewPartitionReassignment(List.of(brokerId)));
    }

    private static Config configs(ConfigResource resource) throws Exception {
        var options = new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true);
        return admin.describeConfigs(List.of(resource), options).all().get().get(resource);
    }

    private static Map<String, String> overrides(ConfigResource topic) throws Exception {
        return configs(topic).entries().stream()
                .filter(entry -> entry.source() == ConfigSource.DYNAMIC_TOPIC_CONFIG)
                .collect(Collectors.toMap(ConfigEntry::name, ConfigEntry::value));
    }

    private static KafkaFuture<Void> alter(ConfigResource resource, AlterConfigOp... operations) {
        return admin.incrementalAlterConfigs(Map.of(resource, List.of(operations)))
                .all();
    }

    private static AlterConfigOp set(String name, String value) {
        return op(name, value, OpType.SET);
    }

    private static AlterConfigOp op(String name, @Nullable String value, OpType type) {
        return new AlterConfigOp(new ConfigEntry(name, value), type);
    }

    private static AclBinding allow(
            String user, AclOperation operation, ResourceType type, String name, PatternType pattern) {
        return new AclBinding(
                new ResourcePattern(type, name, pattern),
                new AccessControlEntry("User:" + user, "*", operation, AclPermissionType.ALLOW));
    }

    private static AclBinding onCluster(String user, AclOperation operation) {
        return allow(user, operation, ResourceType.CLUSTER, "kafka-cluster", PatternType.LITERAL);
    }

    private static AclBindingFilter filter(String user, @Nullable String name, PatternType pattern) {
        return new AclBindingFilter(
                new ResourcePatternFilter(ResourceType.ANY, name, pattern),
                new AccessControlEntryFilter("User:" + user, null, AclOperation.ANY, AclPermissionType.ANY));
    }

    private static Collection<AclBinding> acls(AclBindingFilter filter) throws Exception {
        return admin.describeAcls(filter).values().get();
    }

    private static ClientQuotaEntity user(@Nullable String name) {
        return new ClientQuotaEntity(Collections.singletonMap(ClientQuotaEntity.USER, name));
    }

    private static ClientQuotaAlteration quota(ClientQuotaEntity entity, String key, @Nullable Double value) {
        return new ClientQuotaAlteration(entity, List.of(new ClientQuotaAlteration.Op(key, value)));
    }

    private static ClientQuotaFilter only(ClientQuotaFilterComponent component) {
        return ClientQuotaFilter.containsOnly(List.of(component));
    }

    private static Map<ClientQuotaEntity, Map<String, Double>> quotas(ClientQuotaFilter filter) throws Exception {
        return admin.describeClientQuotas(filter).entities().get();
    }

    private static KafkaFuture<Void> upsert(Admin client, String user, ScramMechanism mechanism, int iterations) {
        var credential =
                new UserScramCredentialUpsertion(user, new ScramCredentialInfo(mechanism, iterations), PASSWORD);
        return client.alterUserScramCredentials(List.of(credential)).all();
    }

    private static KafkaFuture<Void> deleteCredential(String user, ScramMechanism mechanism) {
        return admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(user, mechanism)))
                .all();
    }

    private static int identityStatus(String user) throws Exception {
        return broker.http("GET", "/api/v1/identity", Optional.of(TestBroker.basic(user, PASSWORD)), Optional.empty())
                .statusCode();
    }
}
