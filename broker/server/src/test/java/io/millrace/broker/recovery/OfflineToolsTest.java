package io.millrace.broker.recovery;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.StoredTransaction.Status;
import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SettingsLoader;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.KnownMembers;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.CompactedLogWriter;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests on the directories of a cluster of five brokers, in which brokers 1 to 3 host one partition. */
@Tag("slow")
class OfflineToolsTest {
    private static final String ORDERS = "orders-0~7";

    @SuppressWarnings("NullAway.Init") // Set by JUnit.
    @TempDir
    private Path root;

    @BeforeEach
    void createDirectories() throws IOException {
        Set<Integer> voters = Set.of(1, 2, 3);
        Endpoint address = new Endpoint("localhost", 1);
        List<MetadataCommand> commands = new ArrayList<>(List.of(new MetadataCommand.ClaimController(0, 1, "old")));
        for (int id = 1; id <= 5; id++) {
            try (DataDirectory directory = DataDirectory.open(settings(id))) {
                directory.bind(new ClusterRecord(
                        new ClusterIdentity("old", voters, Set.of()), new KnownMembers(0, voters, voters, Map.of())));
                directory.register(id + 1L);
                String registered = id == 5 ? "a newer disk" : directory.directoryId();
                commands.add(new MetadataCommand.BootstrapFeatureLevel(
                        1,
                        FeatureRange.SUPPORTED.max(),
                        new BrokerRegistration(id, registered, address, address, Optional.empty())));
            }
        }
        commands.add(new MetadataCommand.CreateTopic(
                1, "orders", UUID.randomUUID(), 3, List.of(List.of(1, 2, 3)), new TreeMap<>(), ""));
        for (int id = 1; id <= 5; id++) {
            try (SegmentedLog log = open(replica(id, SurvivorReport.METADATA), OffsetReader.withoutOffsets())) {
                for (int i = 0; i < commands.size(); i++) {
                    log.append(List.of(new Entry(i + 1L, 1, EntryType.DATA, MetadataCodec.encode(commands.get(i)))));
                }
            }
        }
        append(
                replica(1, ORDERS),
                1,
                batch("first").build(),
                batch("second").build(),
                batch("third").build());
    }

    @Test
    void readingAndDryRunsDoNotRepairATornLog() throws IOException {
        Files.writeString(segment(), "torn".repeat(30), StandardOpenOption.APPEND);
        Files.delete(replica(1, ORDERS).resolve(SegmentIndex.fileName(1)));
        Map<Path, String> before = files();
        assertThat(run(0, "log dump --format value " + replica(1, ORDERS))).isEqualTo("first\nsecond\nthird\n");
        assertThat(run(0, "log dump " + replica(1, SurvivorReport.METADATA))).contains("create-topic");
        assertThat(run(0, "log verify " + data(1))).contains("2 of 2 logs are intact");
        assertThat(run(0, recover(1, "--all"))).contains("Lost:      [2, 3, 4, 5]", "from offset 3 on");
        assertThat(run(1, recover(1, "--all --confirm yes"))).contains("does not match");
        assertThat(files()).isEqualTo(before);
    }

    @ParameterizedTest
    @ValueSource(strings = {"\"featureLevel\" : 1", "\"featureLevel\" : 3", "\"noLevel\" : 0"})
    void directoryOfAnOldLevelIsRefusedAndNotChanged(String level) throws IOException {
        Path file = data(1).resolve("broker.json");
        Files.writeString(
                file,
                Files.readString(file).replace("checksum", "ignored").replaceAll("\"featureLevel\" : \\d+", level));
        Files.delete(data(1).resolve("lock")); // This process would write the same pid again.
        Map<Path, String> before = files();
        String[] remedy = {"run release 2.2.0", "millrace cluster features upgrade"};

        assertThatThrownBy(() -> DataDirectory.open(settings(1))).hasMessageContainingAll(remedy);
        assertThatThrownBy(() -> DataDirectory.check(settings(1))).hasMessageContainingAll(remedy);
        assertThat(run(1, recover(1, "--all"))).contains(remedy);

        assertThat(files()).isEqualTo(before);
    }

    @Test
    void readersWarnOfARedoLogUntilItIsReplayed() throws IOException {
        Files.createFile(Files.createDirectory(data(1).resolve("redo"))
                .resolve("0".repeat(20) + "-" + "a".repeat(16) + ".redo"));

        assertThat(run(0, "log dump " + replica(1, ORDERS))).contains("redo log");
        assertThat(run(0, "log verify " + data(1))).contains("redo log");
        run(0, recover(1, "--all"));
        assertThat(run(0, "log verify " + data(1))).doesNotContain("redo log");
    }

    @Test
    void damagedLogIsDumpedUpToTheDamageAndEmptiedOnlyOnRequest() throws IOException {
        Files.writeString(segment(), Files.readString(segment(), ISO_8859_1).replace("second", "SECOND"), ISO_8859_1);
        assertThat(run(1, "log verify " + data(1))).contains("FAILED  " + ORDERS, "entry 2");
        assertThat(run(1, "log dump --format value " + replica(1, ORDERS))).startsWith("first\nmillrace: ");
        String command = confirmed(recover(1, "--all"));
        assertThat(run(1, command)).contains("--allow-empty");
        run(0, command + " --allow-empty");
        assertThat(run(0, "log dump " + replica(1, ORDERS))).isEmpty();
        assertThat(files().values()).anyMatch(content -> content.contains("SECOND"));
    }

    @Test
    void dumpReadsTheCompactedLogAndOmitsUncommittedTransactions() throws IOException {
        Path orders = replica(1, ORDERS);
        short epoch = 0;
        append(
                orders,
                1,
                batch("aborted").transactional(7, epoch, 0).build(),
                batch("open").transactional(8, epoch, 0).build(),
                batch("committed").transactional(9, epoch, 0).build(),
                new TransactionMarker(7, epoch, 1, false).toBatch(1),
                new TransactionMarker(9, epoch, 1, true).toBatch(1));
        try (SegmentedLog log = open(orders, OffsetReader.recordBatches());
                var pending = log.compacted().createPending()) {
            CompactedLogWriter writer = new CompactedLogWriter(pending, 0);
            writer.append(
                    LogSlice.of(log.read(2, 2, 1).get(0).payload()).batches().get(0), CompactedLog.NO_TOMBSTONES);
            writer.finish(2, 1);
            log.compacted().install(pending);
        }
        assertThat(run(0, "log dump --format value " + orders)).startsWith("second\nthird\ncommitted\nOmitted 2");
        assertThat(run(0, "log dump --format value --uncommitted --from-offset 3 " + orders))
                .isEqualTo("aborted\nopen\ncommitted\n");
        Path compacted = orders.resolve(CompactedLogStore.FILE);
        Files.writeString(compacted, Files.readString(compacted, ISO_8859_1).replace("second", "SECOND"), ISO_8859_1);
        assertThat(run(1, "log verify " + orders)).contains(CompactedLogStore.FILE);
    }

    @Test
    void interruptedRecoveryBlocksTheBrokerUntilItIsRepeated() throws IOException {
        append(replica(1, "unknown-0~99"), 1, batch("precious").build());
        append(
                replica(1, ORDERS),
                1,
                batch("open").transactional(7, (short) 0, 0).build());
        String command = confirmed(recover(1, "--all --offset-gap 100"));
        Path obstacle = Files.createDirectory(data(1).resolve("broker.json.tmp"));
        assertThat(run(1, command)).contains("cannot write");
        Files.delete(obstacle);
        assertThatThrownBy(() -> DataDirectory.open(settings(1))).hasMessageContaining("interrupted");

        run(0, command);
        assertThat(run(0, command)).contains("already recovered");
        assertThat(run(0, "log verify " + data(1)))
                .contains("5 records, end offset 105", "last entry 100000000 ")
                .doesNotContain("unknown");
        assertThat(files().values())
                .anyMatch(content -> content.contains("precious"))
                .anyMatch(content -> content.contains("create-topic"));
        try (DataDirectory directory = DataDirectory.open(settings(1))) {
            assertThat(directory.cluster().orElseThrow().identity().replacedClusterIds())
                    .containsExactly("old");
        }
    }

    @Test
    void recoveredReplicaDoesNotReturnToAnEarlierIncarnation() throws IOException {
        run(0, confirmed(recover(1, "--all")));

        try (SegmentedLog log = open(replica(1, ORDERS), OffsetReader.recordBatches())) {
            long incarnation =
                    MembershipCodec.decode(log.read(4, 4, 1).get(0).payload()).incarnationOf(new NodeId(1));
            // Rebuilds count up from 0. A replica discards a log that names the successor of its incarnation.
            assertThat(Math.abs(incarnation)).isGreaterThan(1_000_000);
        }
    }

    @Test
    void logThatHasLostItsEndDoesNotCountTowardsAMajority() throws IOException {
        append(replica(2, ORDERS), 1, batch("first").build());
        LossMark.suspect(FileStorage.in(replica(2, ORDERS)));
        run(0, recover(2, "--write-report " + root.resolve("report")));

        assertThat(run(0, recover(1, "--all --reports " + root.resolve("report"))))
                .contains("orders:0 from broker 1");
    }

    @Test
    void majorityIsKeptUnlessChosenAndThenTheLaterTermWins() throws IOException {
        append(replica(2, ORDERS), 2, batch("later").build());
        run(0, recover(2, "--write-report " + root.resolve("report")));
        String reports = " --reports " + root.resolve("report");
        assertThat(run(0, recover(1, "--all" + reports)))
                .contains("KEEP       1")
                .doesNotContain("orders");
        assertThat(run(0, recover(1, "--partition orders:0" + reports)))
                .contains("orders:0 from broker 2", "SET ASIDE  " + ORDERS + " on broker 1");

        append(replica(2, ORDERS), 2, batch("after the report").build());
        assertThat(run(1, recover(2, "--all" + reports))).contains("two different reports");
    }

    @Test
    void planShowsHowToAttachTheUploadedRecordsOfATieredTopic() throws IOException {
        UUID uuid = UUID.randomUUID();
        var tiered = new TreeMap<>(Map.of("remote.storage.enable", "true"));
        var create = new MetadataCommand.CreateTopic(1, "events", uuid, 1, List.of(List.of(2)), tiered, "");
        try (SegmentedLog log = open(replica(1, SurvivorReport.METADATA), OffsetReader.withoutOffsets())) {
            log.append(List.of(new Entry(8, 1, EntryType.DATA, MetadataCodec.encode(create))));
        }
        assertThat(run(0, recover(1, "--all")))
                .containsOnlyOnce("unless they were uploaded")
                .contains("topic restore --as events-restored --from REMOTE_STORAGE_URL/old/events/8-" + uuid)
                .doesNotContain("orders-restored");
    }

    /** Producer 7 has an open transaction in epoch 4. A commit marker of its next transaction follows the recovery. */
    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "lost abort marker,            KEEP,  COMPLETE_ABORT,  4, 5,      , ABORT",
        "lost commit marker,           RESET, COMPLETE_COMMIT, 4, 5,      , COMMIT",
        "marker still to come,         KEEP,  PREPARE_COMMIT,  4, 5,      , OPEN",
        "commit of a later epoch,      KEEP,  PREPARE_COMMIT,  5, 6,      , ABORT",
        "commit in a shared epoch,     KEEP,  COMPLETE_COMMIT, 4, 4,      , ABORT",
        "decision of a deposed leader, RESET, PREPARE_COMMIT,  4, 5,      , ABORT",
        "reversed decision,            RESET, PREPARE_COMMIT,  4, 5, false, ABORT",
        "confirmed decision,           RESET, PREPARE_COMMIT,  4, 5, true,  COMMIT",
        "empty commit of that leader,  RESET, ONGOING,         4, 5,      , ABORT"
    })
    void openTransactionIsCommittedOnlyWithProof(
            String name,
            RecoveryPlan.Action coordinator,
            Status status,
            int endedEpoch,
            short markerEpoch,
            @Nullable Boolean otherMarker,
            TransactionOutcomes.Outcome expected)
            throws IOException {
        var create = new MetadataCommand.CreateTopic(
                1, TopicName.TRANSACTIONS, UUID.randomUUID(), 1, List.of(List.of(2)), new TreeMap<>(), "");
        try (SegmentedLog log = open(replica(1, SurvivorReport.METADATA), OffsetReader.withoutOffsets())) {
            log.append(List.of(new Entry(8, 1, EntryType.DATA, MetadataCodec.encode(create))));
        }
        var record = StoredTransactionRecord.newBuilder();
        record.getSnapshotBuilder().getProducerBuilder().setId(7).setEpoch(markerEpoch);
        var transaction = record.getSnapshotBuilder().getTransactionBuilder();
        transaction.setStatus(status).setNumber(2).getProducerBuilder().setId(7).setEpoch(markerEpoch);
        var ended = record.getSnapshotBuilder().getLastEndedBuilder();
        ended.setOutcome(status == Status.COMPLETE_ABORT ? Outcome.ABORTED_BY_CLIENT : Outcome.COMMITTED);
        ended.getProducerBuilder().setId(7).setEpoch(endedEpoch);
        RecordBatchBuilder state = batch("a malformed record");
        state.tryAppend(1, Bytes.utf8("id"), Bytes.wrap(record.build().toByteArray()), List.of());
        append(replica(2, "__transactions-0~8"), 1, state.build());
        if (otherMarker != null) {
            append(replica(1, "other-0~9"), 1, new TransactionMarker(7, markerEpoch, 2, otherMarker).toBatch(1));
        }
        Path orders = replica(1, ORDERS);
        append(orders, 1, batch("pending").transactional(7, (short) 4, 0).build());

        run(0, recover(2, "--write-report " + root.resolve("report")));
        String chosen = coordinator == RecoveryPlan.Action.RESET ? "orders,__transactions" : "orders";
        assertThat(run(0, confirmed(recover(1, "--partition " + chosen + " --reports " + root.resolve("report")))))
                .as(name)
                .containsPattern(expected + " +orders:0 offsets 3 to 3");

        String dump = "log dump --format value " + orders;
        assertThat(run(0, dump).contains("pending")).isEqualTo(expected == TransactionOutcomes.Outcome.COMMIT);
        append(orders, 2_000_000, new TransactionMarker(7, (short) 6, 3, true).toBatch(1));
        assertThat(run(0, dump).contains("pending")).isEqualTo(expected != TransactionOutcomes.Outcome.ABORT);
    }

    @Test
    void quarantinedLogIsSetAside() throws IOException {
        Path quarantined = Files.move(replica(1, ORDERS), replica(1, ORDERS + ".damaged"));

        run(0, confirmed(recover(1, "--all")) + " --allow-empty");

        assertThat(quarantined).doesNotExist();
        assertThat(files().values()).anyMatch(content -> content.contains("second"));
    }

    @Test
    void unsafeRequestsAreRefused() throws IOException {
        assertThat(run(1, recover(5, "--all"))).contains("not the registered one");
        assertThat(run(1, recover(1, "--partition orders:1"))).contains("no topic or partition [orders:1]");
        FileStorage.delete(replica(1, SurvivorReport.METADATA));
        assertThat(run(1, recover(1, "--all"))).contains("no survivor has an intact metadata log");
    }

    private BrokerSettings settings(int id) {
        return SettingsLoader.load(
                Optional.empty(),
                Map.of(),
                Map.of(
                        "millrace.cluster.seeds",
                        "localhost:1",
                        "millrace.broker-id",
                        Integer.toString(id),
                        "millrace.data-dir",
                        data(id).toString()));
    }

    private Path data(int id) {
        return root.resolve("broker-" + id);
    }

    private Path replica(int id, String group) {
        return data(id).resolve("replicas").resolve(group);
    }

    private Path segment() {
        return replica(1, ORDERS).resolve("00000000000000000001.log");
    }

    private Map<Path, String> files() throws IOException {
        Map<Path, String> contents = new HashMap<>();
        try (Stream<Path> paths = Files.walk(data(1))) {
            for (Path path : paths.filter(Files::isRegularFile).toList()) {
                contents.put(path, Files.readString(path, ISO_8859_1));
            }
        }
        return contents;
    }

    private static RecordBatchBuilder batch(String value) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1024);
        builder.tryAppend(1, null, Bytes.utf8(value), List.of());
        return builder;
    }

    private static SegmentedLog open(Path directory, OffsetReader offsets) throws IOException {
        return SegmentedLog.open(FileStorage.in(directory), LogSettings.DEFAULT, offsets);
    }

    private static void append(Path directory, int term, Bytes... batches) throws IOException {
        try (SegmentedLog log = open(directory, OffsetReader.recordBatches())) {
            for (Bytes batch : batches) {
                byte[] bytes = batch.toByteArray();
                RecordBatches.assignOffsets(bytes, 0, bytes.length, log.nextOffset(), term);
                log.append(
                        List.of(new Entry(log.lastPosition().index() + 1, term, EntryType.DATA, Payload.wrap(bytes))));
            }
        }
    }

    private String recover(int id, String options) {
        return "recover --data-dir " + data(id) + " " + options;
    }

    static String confirmed(String command) {
        String plan = run(0, command).strip();
        return command + plan.substring(plan.lastIndexOf(" --confirm"));
    }

    static String run(int exitCode, String command) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(bytes, true, UTF_8);
        assertThat(OfflineTools.run(out, out, command.split(" ", -1)))
                .as(bytes.toString(UTF_8))
                .isEqualTo(exitCode);
        return bytes.toString(UTF_8);
    }
}
