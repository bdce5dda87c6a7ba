package io.millrace.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.mirror.state.StateCopier;
import io.millrace.cli.schema.RegistrySnapshot;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.admin.SchemaSource;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.queue.QueueSettings;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.v1.StateItem;
import io.millrace.schema.WireFormat;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Drives the state copier through a failover and a failback between two secure clusters. */
@Tag("slow")
class StateCopierTest {
    private static final List<String> TOPICS = List.of("in", "out", "later");
    private static final Principal ALICE = Principal.user("alice");
    private static final Duration DAY = Duration.ofDays(1);
    private static final QueueSettings QUEUE = QueueSettings.DEFAULT.withShutdownTimeout(Duration.ofMillis(100));

    private final List<MillraceClient> clients = new ArrayList<>();
    private final EmbeddedCluster first = EmbeddedCluster.startSecure(1, Map.of());
    private final EmbeddedCluster second = EmbeddedCluster.startSecure(1, Map.of());
    private final MillraceClient a = connect(first, 0);
    private final MillraceClient b = connect(second, 0);

    private record MemoryLedger(Map<String, String> entries) implements StateCopier.Ledger {
        @Override
        public String get(String key) {
            return entries.getOrDefault(key, "");
        }

        @Override
        public void put(List<String> keys, String value) {
            keys.forEach(key -> entries.put(key, value));
        }
    }

    @AfterEach
    void stop() {
        clients.forEach(MillraceClient::close);
        first.close();
        second.close();
    }

    @Test
    void stateFollowsThePrimaryThroughAFailoverAndAFailback() throws IOException {
        for (MillraceClient client : List.of(a, b)) {
            TOPICS.forEach(topic -> client.admin().createTopic(topic, 1, 1));
            try (var producer = client.newProducer()) {
                for (int i = 0; i < 10; i++) {
                    producer.send(record("in")).join();
                }
            }
        }
        fillPrimary();
        StateCopier copier = copier(a, second, change(b, Kind.STANDBY, 0));

        positionsStopAtTheCopiedEnd(copier);
        idleRoundWritesNothing(copier);
        standbyRefusesChanges();
        olderSnapshotKeepsWhatANewerOneAdded(copier);
        changesAndDeletionsFollow(copier);
        failOver(copier);
        failBack();
    }

    private void fillPrimary() {
        commit(a, "readers", "in", 8);
        a.queueAdmin().resetOffsets("workers", List.of("in"), new OffsetReset.Target.Offset(7), false);
        try (var queue = a.queue("workers", List.of("in"), QUEUE)) {
            receive(queue, 3).forEach(it -> (it.record().offset() == 8 ? it.ack() : it.renew()).join());
        }
        a.routes().create("copy", "in", "out", "");
        var large = ProducerRecord.of("later", Bytes.wrap(new byte[1_000]));
        a.scheduler().schedule(Collections.nCopies(700, large), DAY).join();
        try (var half = a.scheduler()
                .halfMessageProducer("later", "shop", DAY, (id, record) -> HalfMessageProducer.Decision.UNKNOWN)) {
            half.prepare(record("later"));
        }
        a.schemas().register("s", schema("int"));
        a.schemas().alterSettings("s", Map.of("compatibility", "NONE"), List.of(), false);
        a.security().createUser("alice", "first password", true);
        a.security().createAcls(List.of(Acl.allow(ALICE, Operation.READ, Resource.topic("in"))));
        a.security().alterQuota(ALICE, new Quota(OptionalLong.of(5_000), OptionalLong.empty(), OptionalInt.of(9)));
        a.security().revokeCertificate(CertificateId.parse("1234", "CN=other"), false);
    }

    private void positionsStopAtTheCopiedEnd(StateCopier copier) {
        var snapshot = copier.export();
        for (long end : new long[] {3, 5}) {
            assertThat(copier.importEarly(snapshot, ends(end))).isEmpty();
            assertThat(offsets(b, "readers")).containsExactly("in=3");
            assertThat(b.routes().describe("copy").partitions().get(0).offset()).isEqualTo(3);
        }
        round(copier);
        assertThat(stateOf(b)).isEqualTo(stateOf(a));
    }

    private void idleRoundWritesNothing(StateCopier copier) throws IOException {
        List<StateItem> before = versions();
        round(copier);
        assertThat(versions()).isEqualTo(before);
    }

    private void standbyRefusesChanges() {
        String id = b.scheduler().list("later", 1).get(0).id();
        List<Runnable> changes = List.of(
                () -> b.scheduler().schedule(record("later"), DAY).join(),
                () -> b.scheduler().cancel(id),
                () -> b.routes().pause("copy"),
                () -> b.routes().create("other", "in", "out", ""),
                () -> b.queueAdmin().deleteGroup("workers"),
                () -> b.schemas().register("s", schema("long")),
                () -> b.schemas().delete("s", 1, false),
                () -> {
                    try (var queue = b.queue("workers", List.of("in"), QUEUE)) {
                        queue.receive(1, Duration.ofMinutes(1));
                    }
                });
        changes.forEach(change -> assertThatThrownBy(change::run).hasMessageContaining("read-only"));
        assertThat(b.schemas().register("s", schema("int")).id()).isEqualTo(1);
    }

    private void olderSnapshotKeepsWhatANewerOneAdded(StateCopier copier) {
        var older = copier.export();
        copier.importEarly(older, ends(10));
        String id = a.scheduler().schedule(record("later"), DAY).join().id();
        commit(a, "readers", "out", 0);
        commit(a, "new", "in", 2);
        a.routes().create("new", "out", "later", "");
        a.queueAdmin().resetOffsets("jobs", List.of("in"), new OffsetReset.Target.Offset(1), false);
        copier.importEarly(copier.export(), ends(10));
        List<Object> expected = stateOf(a);
        a.scheduler().cancel(id);
        copier.importEarly(copier.export(), ends(10));

        assertThat(copier.importAll(older, ends(10))).isEmpty();
        assertThat(stateOf(b)).isEqualTo(expected);
    }

    private void changesAndDeletionsFollow(StateCopier copier) {
        int id = a.schemas().register("t", schema("string")).id();
        var value = Bytes.wrap(WireFormat.frame(id, new byte[1]));
        copier.copySchemasOf(List.of(new StoredRecord(0, 0, null, value, List.of())));
        assertThat(b.schemas().schema(id)).isEqualTo(a.schemas().schema(id));

        a.schemas().delete("t", 1, false);
        a.schemas().delete("t", 1, true);
        a.admin().deleteGroup("new");
        a.admin().deleteGroup("readers");
        commit(a, "readers", "in", 4);
        commit(b, "local", "in", 1);
        a.routes().delete("new");
        a.queueAdmin().deleteGroup("jobs");
        a.security().alterUser("alice", "second password", false);
        a.security().deleteAcls(a.security().listAcls());
        a.security().alterQuota(ALICE, new Quota(OptionalLong.of(0), OptionalLong.empty(), OptionalInt.empty()));
        a.security().listRevokedCertificates().forEach(a.security()::unrevokeCertificate);
        round(copier);

        b.admin().deleteGroup("local"); // It fails if the copier has deleted the group.
        assertThat(stateOf(b)).isEqualTo(stateOf(a));
        try (var alice = second.client(new Credentials.Password("alice", "second password"))) {
            assertThat(alice.security().identity().principal()).isEqualTo(ALICE);
        }
    }

    private void failOver(StateCopier copier) {
        var snapshot = copier.export();
        change(b, Kind.PROMOTING, 0);
        change(b, Kind.PRIMARY, 1);
        assertThatThrownBy(() -> copier.importAll(snapshot, ends(10)))
                .isInstanceOfSatisfying(
                        MillraceException.class, e -> assertThat(e.errorCode()).isEqualTo(ErrorCode.ROLE_CHANGED));
        try (var queue = b.queue("workers", List.of("in"), QUEUE)) {
            assertThat(receive(queue, 2)).extracting(it -> it.record().offset()).containsExactlyInAnyOrder(7L, 9L);
        }

        // The old primary is cut off, and continues.
        assertThat(b.schemas().register("s", schema("long")).id())
                .isNotEqualTo(a.schemas().register("s", schema("double")).id());
        assertThat(b.scheduler().schedule(record("later"), DAY).join().id())
                .isNotEqualTo(
                        a.scheduler().schedule(record("later"), DAY).join().id());
        a.scheduler().cancel(a.scheduler().list("later", 1).get(0).id());
        a.routes().pause("copy");
        commit(a, "readers", "in", 10);
        b.security().deleteUser("alice");
    }

    private void failBack() {
        change(a, Kind.DEMOTED, 0);
        change(a, Kind.FAILING_BACK, 1);
        StateCopier copier = copier(b, first, change(a, Kind.STANDBY, 1));
        change(b, Kind.DEMOTED, 1);
        round(copier);
        assertThat(stateOf(a)).isEqualTo(stateOf(b));

        change(a, Kind.PROMOTING, 1);
        change(a, Kind.PRIMARY, 2);
        a.scheduler().schedule(record("in"), Duration.ZERO).join();
        Await.until(
                "the delayed message is routed",
                () -> a.backups().bounds(new TopicPartition("out", 0)).highWatermark() == 1);
    }

    private static List<Object> stateOf(MillraceClient client) {
        List<Object> state = new ArrayList<>(client.scheduler().list("later", 1_000));
        client.admin().listGroups().forEach(it -> state.add(it.groupId() + offsets(client, it.groupId())));
        state.add(client.queueAdmin().listGroups().size());
        client.routes().list().forEach(it -> state.add(client.routes().describe(it.name())));
        state.add(RegistrySnapshot.read(client.schemas()));
        var security = client.security();
        state.add(List.of(
                security.listUsers(),
                security.listAcls(),
                security.listAllQuotas(),
                security.listRevokedCertificates()));
        return state;
    }

    /** Returns the versions of the standby's items, which change with every write. */
    private List<StateItem> versions() throws IOException {
        List<StateItem> listings = new ArrayList<>();
        for (int kind = StateItem.Kind.GROUP_VALUE; kind <= StateItem.Kind.SCHEMAS_VALUE; kind++) {
            var request =
                    Bytes.wrap(StateItem.newBuilder().setKindValue(kind).build().toByteArray());
            listings.add(StateItem.parseFrom(
                    b.backups().copyState(request, false).join().asByteBuffer()));
        }
        return listings;
    }

    private static void round(StateCopier copier) {
        var snapshot = copier.export();
        assertThat(copier.importEarly(snapshot, ends(10))).isEmpty();
        assertThat(copier.importAll(snapshot, ends(10))).isEmpty();
    }

    private StateCopier copier(MillraceClient source, EmbeddedCluster target, long version) {
        return new StateCopier(source, connect(target, version), new MemoryLedger(new ConcurrentHashMap<>()));
    }

    private MillraceClient connect(EmbeddedCluster cluster, long version) {
        var builder = cluster.clientBuilder().credentials(cluster.adminCredentials());
        clients.add(builder.roleVersion(version).build());
        return clients.get(clients.size() - 1);
    }

    private static long change(MillraceClient client, Kind kind, long epoch) {
        ClusterRole next = client.standby().describe().role().next(kind, "test");
        client.standby().changeRole(next.withEpoch(epoch).withPeer(new ClusterRole.Peer("other", "localhost:1")));
        return client.standby().describe().role().version();
    }

    private static Map<TopicPartition, Long> ends(long ofInput) {
        return TOPICS.stream()
                .collect(Collectors.toMap(it -> new TopicPartition(it, 0), it -> it.equals("in") ? ofInput : 0L));
    }

    private static List<QueueMessage> receive(QueueConsumer queue, int count) {
        List<QueueMessage> messages = new ArrayList<>();
        Await.until(
                "the messages arrive",
                () -> messages.addAll(queue.receive(count, Duration.ofSeconds(1))) && messages.size() >= count);
        return messages;
    }

    private static void commit(MillraceClient client, String group, String topic, long offset) {
        client.admin().resetOffsets(group, List.of(topic), new OffsetReset.Target.Offset(offset), false);
    }

    private static List<String> offsets(MillraceClient client, String group) {
        return client.admin().describeGroup(group).partitions().stream()
                .map(it -> it.partition().topic() + "=" + it.committedOffset().orElseThrow())
                .toList();
    }

    private static ProducerRecord record(String topic) {
        return ProducerRecord.of(topic, Bytes.utf8("value"));
    }

    private static SchemaSource schema(String type) {
        return new SchemaSource(SchemaSource.Type.AVRO, '"' + type + '"', List.of());
    }
}
