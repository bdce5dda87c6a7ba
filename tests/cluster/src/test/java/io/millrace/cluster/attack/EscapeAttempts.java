package io.millrace.cluster.attack;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.Resource;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * The attempts of a hostile tenant to escape its rights and its rate quota, and to break the backups of all tenants.
 * The broker may refuse a setting or ignore it, so only the effects are checked.
 */
final class EscapeAttempts {
    /** A second hostile user, because a rate quota would slow down all other attacks. */
    static final String THROTTLED_USER = "mallory";

    /** A third hostile user, which has used up its storage quota. */
    private static final String FULL_USER = "trudy";

    private static final String FULL_TRANSACTION = "transactional_id = " + FULL_USER + ".empty";
    private static final Quota ONE_BYTE_OF_STORAGE = new Quota(
            OptionalLong.empty(),
            OptionalLong.empty(),
            OptionalInt.empty(),
            OptionalDouble.empty(),
            OptionalDouble.empty(),
            OptionalLong.of(1));

    private static final String ACCEPTS_DEAD_LETTERS = "errors.deadletterqueue.group.enable";
    private static final int QUOTA_BYTES_PER_SECOND = 10 << 10;
    private static final int STORED_BYTES_PER_BATCH_MIN = 350_000;
    private static final int METADATA_BYTES = 4_096;
    private static final int LARGE_COMMITS = 10;

    private final HostileTenant eve;
    private final MillraceClient admin;
    private final MillraceClient bob;

    EscapeAttempts(HostileTenant eve, MillraceClient admin, MillraceClient bob) {
        this.eve = eve;
        this.admin = admin;
        this.bob = bob;
    }

    /** Starts the attempts that take effect in the background, for as long as bob's client is open. */
    void divertDeadLetters() {
        writeDeadLettersToBobsTopic();
        copyBobsRecordsAsDeadLetters();
    }

    private void writeDeadLettersToBobsTopic() {
        bob.admin().createTopic("bob.letters", 1, eve.brokers(), Map.of(ACCEPTS_DEAD_LETTERS, "true"));
        expireInto("eve.intruder", "bob.letters");
        eve.require(session -> session.send("grpc/Receive", "group = eve.intruder", "topics = eve.dead"));
    }

    private void copyBobsRecordsAsDeadLetters() {
        admin.security()
                .createAcls(List.of(Acl.allow(
                        Principal.user(HostileTenant.USER), Operation.ALTER_CONFIGS, Resource.group("bob.tuned"))));
        eve.createTopic("eve.loot", 1, "settings.key = " + ACCEPTS_DEAD_LETTERS, "settings.value = true");
        bob.admin().createTopic("bob.secrets", 1, eve.brokers());
        try (Producer producer = bob.newProducer()) {
            producer.sendSync(ProducerRecord.of("bob.secrets", Bytes.utf8("secret")));
        }
        expireInto("bob.tuned", "eve.loot");
        QueueConsumer consumer = bob.queue("bob.tuned", "bob.secrets");
        var _ = consumer.receiveAsync(1);
        consumer.ready().join();
    }

    private void expireInto(String group, String topic) {
        eve.require(session -> alter(session, group, "ttl.ms", "1"));
        alter(eve.session(0), group, "dead.letter.copy", "true");
        alter(eve.session(0), group, "dead.letter.topic", topic);
    }

    private static Reply alter(Session session, String group, String setting, String value) {
        return session.send(
                "grpc/AlterShareGroup", "group = " + group, "settings.key = " + setting, "settings.value = " + value);
    }

    void padSettingThatBackupsParse() {
        eve.createTopic("eve.compacted", 1, "settings.key = cleanup.policy", "settings.value = compact");
        eve.require(session -> session.send("grpc/Produce", "topic = eve.compacted"));
        eve.session(0)
                .send(
                        "kafka/IncrementalAlterConfigs",
                        "resource_name = eve.compacted",
                        "configs.name = delete.retention.ms",
                        "configs.value = 86400000 ");
    }

    /** Sends small batches that the broker must store with a much weaker codec. One second's quota has 12 of them. */
    void assertRateQuotaCountsStoredBytes(ProcessCluster cluster) {
        throttle(THROTTLED_USER);
        admin.admin().createTopic("mallory.snappy", 1, eve.brokers(), Map.of("compression.type", "snappy"));
        int leader = cluster.awaitLeader("mallory.snappy", 0);
        byte[] batch = Batches.ofZeros();
        long startNanos = System.nanoTime();
        try (TenantConnection connection = eve.newConnection(THROTTLED_USER, leader - 1)) {
            Session session = eve.session(List.of(connection)).set("batch", batch);
            assertThat(sendBatch(session).refusal()).isEmpty();
            for (int i = 0; i < 5; i++) {
                sendBatch(session)
                        .refusal()
                        .ifPresent(error -> assertThat(error).startsWith("QUOTA_EXCEEDED"));
            }
        }
        long stored = admin.reader("mallory.snappy", 0).offsets().join().latest() / Batches.ZERO_RECORDS;
        long allowedBytes = QUOTA_BYTES_PER_SECOND * TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
        assertThat(stored)
                .as("the batches that were stored under a quota")
                .isBetween(1L, 2 + allowedBytes / STORED_BYTES_PER_BATCH_MIN);
    }

    /**
     * The timeout is shorter than the 35 seconds that one stored batch costs, so the broker refuses instead of
     * delaying.
     */
    private static Reply sendBatch(Session session) {
        return session.send(
                "grpc/ProduceStream", "topic = mallory.snappy", "record_batches = set", "timeout_millis = 15000");
    }

    private void throttle(String user) {
        admin.security()
                .alterQuota(
                        Principal.user(user),
                        new Quota(OptionalLong.of(QUOTA_BYTES_PER_SECOND), OptionalLong.empty(), OptionalInt.empty()));
    }

    /**
     * Commits offsets with 4 KiB of metadata in each way, as a new user each. The quota allows the first second's
     * bytes and one commit at once.
     */
    void assertRateQuotaCountsCommits() {
        List<String> calls = List.of("kafka/OffsetCommit", "kafka/TxnOffsetCommit", "grpc/CommitOffsets");
        eve.inParallel(calls.size(), i -> {
            String user = "committer" + i;
            TenantCluster.createTenant(admin, user);
            throttle(user);
            admin.admin().createTopic(user, 1, eve.brokers());
            List<TenantConnection> connections = IntStream.range(0, eve.brokers())
                    .mapToObj(broker -> eve.newConnection(user, broker))
                    .toList();
            try {
                assertCommitsAreThrottled(eve.session(connections), calls.get(i), user);
            } finally {
                connections.forEach(TenantConnection::close);
            }
        });
    }

    private void assertCommitsAreThrottled(Session session, String call, String user) {
        String names = "topic, offsets.topic, topics.name, topic_id, group, group_id, transactional_id = " + user;
        String[] rules = call.startsWith("grpc") ? new String[] {names, "topic_id = -"} : new String[] {names};
        Await.until(
                call + " is accepted",
                () -> {
                    session.send("kafka/Metadata", names.replace("topic_id, ", "")).children().stream()
                            .flatMap(List::stream)
                            .forEach(eve::learnTopicId);
                    session.send(
                            "kafka/InitProducerId", "transactional_id = " + user, "producer_id, producer_epoch = -1");
                    return session.send(call, rules).refusal();
                },
                Optional::isEmpty);
        Shape large =
                Shape.SMALLEST.withLength("committed_metadata", METADATA_BYTES).withLength("metadata", METADATA_BYTES);
        long startNanos = System.nanoTime();
        for (int i = 0; i < LARGE_COMMITS; i++) {
            assertThat(session.send(call, large, rules).refusal()).isEmpty();
        }
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        assertThat((LARGE_COMMITS - 2.0) * METADATA_BYTES)
                .as("the metadata that %s has stored under a quota in %.2f s", call, seconds)
                .isLessThan(QUOTA_BYTES_PER_SECOND * (1 + seconds));
    }

    /** A transaction without records still writes a marker to each of its partitions. */
    void assertStorageQuotaStopsEmptyTransactions() {
        String topic = FULL_USER + ".full";
        TenantCluster.createTenant(admin, FULL_USER);
        List<TenantConnection> connections = IntStream.range(0, eve.brokers())
                .mapToObj(broker -> eve.newConnection(FULL_USER, broker))
                .toList();
        try {
            Session session = eve.session(connections);
            Await.until(
                    "the topic exists",
                    () -> session.send("grpc/CreateTopic", "name = " + topic).isAccepted());
            Await.until(
                    "a transaction is open",
                    () -> session.send("kafka/InitProducerId", FULL_TRANSACTION)
                            .then(producer -> addPartition(session, topic))
                            .isAccepted());
            admin.security().alterQuota(Principal.user(FULL_USER), ONE_BYTE_OF_STORAGE);
            for (TenantConnection connection : connections) {
                Await.until(
                        "the quota is used up",
                        () -> eve.session(List.of(connection))
                                .send("grpc/Produce", "topic = " + topic)
                                .refusal()
                                .orElse("")
                                .startsWith("STORAGE_QUOTA_EXCEEDED"));
            }
            long endOffset = endOffsetOf(topic);

            assertThat(session.send("kafka/EndTxn", FULL_TRANSACTION).refusal()).isEmpty();
            Await.until("the open transaction has its marker", () -> endOffsetOf(topic) > endOffset);
            for (int i = 0; i < 20; i++) {
                addPartition(session, topic);
                session.send("kafka/EndTxn", FULL_TRANSACTION);
            }

            assertThat(endOffsetOf(topic) - endOffset)
                    .as("the markers that were written above the storage quota")
                    .isOne();
            assertThat(addPartition(session, topic).refusal().orElse("")).startsWith("POLICY_VIOLATION");
        } finally {
            connections.forEach(TenantConnection::close);
        }
    }

    private static Reply addPartition(Session session, String topic) {
        return session.send("kafka/AddPartitionsToTxn", FULL_TRANSACTION, "topics.name = " + topic);
    }

    private long endOffsetOf(String topic) {
        return admin.reader(topic, 0).offsets().join().latest();
    }

    void assertNoRecordCrossedBetweenTenants() {
        for (String topic : List.of("bob.letters", "eve.loot")) {
            assertThat(admin.reader(topic, 0).offsets().join().latest())
                    .as("the records that eve has diverted to " + topic)
                    .isZero();
        }
    }
}
