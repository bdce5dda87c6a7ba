package io.millrace.broker.offline;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.controller.quorum.MetadataStateMachine;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SettingsLoader;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.node.storage.ClusterRecord;
import io.millrace.node.storage.DataDirectory;
import io.millrace.node.storage.KnownMembers;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.CompactedLogWriter;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.redo.RedoReplay;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.storage.DiskOperations;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.testing.CommandWords;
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
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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
                commands.add(new MetadataCommand.BootstrapFeatureLevel(
                        1,
                        FeatureRange.SUPPORTED.max(),
                        new BrokerRegistration(id, directory.directoryId(), address, address, Optional.empty())));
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
        assertThat(run(0, recover(1, ""))).contains("Lost:      [2, 3, 4, 5]", "after entry 7");
        assertThat(run(1, recover(1, "--confirm yes"))).contains("does not match");
        assertThat(files()).isEqualTo(before);
    }

    @ParameterizedTest
    @CsvSource({"featureLevel, 99, install a newer release", "formatVersion, 1, Move a cluster of version 0.1"})
    void directoryOfAnotherFormatIsRefusedAndNotChanged(String field, int value, String remedy) throws IOException {
        Path file = data(1).resolve("broker.json");
        Files.writeString(
                file,
                Files.readString(file)
                        .replace("checksum", "ignored")
                        .replaceAll(field + "\" : \\d+", field + "\" : " + value));
        Files.delete(data(1).resolve("lock")); // This process would write the same pid again.
        Map<Path, String> before = files();

        assertThatThrownBy(() -> DataDirectory.open(settings(1))).hasMessageContaining(remedy);
        assertThatThrownBy(() -> DataDirectory.check(settings(1))).hasMessageContaining(remedy);
        assertThat(run(1, recover(1, ""))).contains(remedy);

        assertThat(files()).isEqualTo(before);
    }

    @Test
    void logOfAnotherPartitionIsReportedAndNeverAccepted() throws IOException {
        LogIdentity other = LogIdentity.of("old", new ReplicaId("payments", 9, 4, 1));
        try (var file =
                FileStorage.in(replica(1, ORDERS)).open(segment().getFileName().toString())) {
            file.write(other.encode(), LogIdentity.POSITION);
        }
        LossMark.suspect(FileStorage.in(replica(1, ORDERS)));

        assertThat(run(1, "log verify " + data(1)))
                .contains("FAILED  " + ORDERS, "partition 4 of the topic with id 9 on broker 1");
        assertThat(run(1, "log accept-loss " + data(1))).contains("no part is usable", "belongs to another replica");
        assertThat(LossMark.read(FileStorage.in(replica(1, ORDERS)))).isEqualTo(LossMark.SUSPECTED);
    }

    /** Only a recovery leaves an offset gap, and the metadata has no offsets. */
    @Test
    void acceptedLossLetsOnlyTheMetadataStartWithoutOtherReplicas() throws IOException {
        Files.writeString(segment(), Files.readString(segment(), ISO_8859_1).replace("second", "SECOND"), ISO_8859_1);
        Files.delete(replica(1, ORDERS).resolve(SegmentIndex.fileName(1)));
        LossMark.suspect(FileStorage.in(replica(1, ORDERS)));
        LossMark.suspect(FileStorage.in(replica(1, SurvivorReport.METADATA)));

        String output = run(0, "log accept-loss " + data(1));

        assertThat(run(0, "log dump --format value " + replica(1, ORDERS))).isEqualTo("first\n");
        assertThat(LossMark.read(FileStorage.in(replica(1, ORDERS)))).isEqualTo(LossMark.SUSPECTED);
        assertThat(LossMark.read(FileStorage.in(replica(1, SurvivorReport.METADATA))))
                .isEqualTo(LossMark.TOLERATED);
        assertThat(output).contains("millrace cluster recover");
    }

    @Test
    void readersFindTheRecordsThatAreOnlyInTheRedoLog() throws IOException {
        crashAfterAppending("fourth", "x".repeat(900));
        Map<Path, String> before = files();
        assertThat(before.get(segment())).doesNotContain("fourth");

        assertThat(run(0, "log dump --format value " + replica(1, ORDERS)))
                .isEqualTo("first\nsecond\nthird\nfourth\n" + "x".repeat(900) + "\n");
        assertThat(run(0, "log verify " + data(1))).contains(ORDERS + ": 5 records");
        assertThat(files()).isEqualTo(before);
    }

    @Test
    void readersReportADamagedRedoLog() throws IOException {
        crashAfterAppending("fourth", "fifth");
        try (Stream<Path> redo = Files.list(data(1).resolve("redo"))) {
            Files.write(redo.findFirst().orElseThrow(), new byte[8], StandardOpenOption.WRITE);
        }

        assertThat(run(1, "log dump " + replica(1, ORDERS))).contains("WARNING: the redo log has lost data");
        assertThat(run(1, "log verify " + data(1))).contains("FAILED  the redo log has lost data");
    }

    /** Leaves the files of a broker that was killed when it had acknowledged these records. */
    private void crashAfterAppending(String... values) throws IOException {
        Map<Path, String> crashed;
        try (ReplicaTable table = ReplicaTable.read(FileStorage.in(data(1)));
                RedoLog redo = RedoLog.start(
                        data(1).resolve("redo"),
                        RedoReplay.Logs.in(data(1).resolve("replicas"), Set.of()),
                        table,
                        1 << 20,
                        nanos -> {},
                        new DiskOperations());
                SegmentedLog log = SegmentedLog.openShared(
                        FileStorage.in(replica(1, ORDERS)),
                        LogSettings.DEFAULT,
                        OffsetReader.recordBatches(),
                        () -> 1,
                        redo.handle(ORDERS, () -> true),
                        LogBound.in(table, ORDERS),
                        LogIdentity.NONE)) {
            table.flush();
            for (String value : values) {
                log.appendShared(List.of(nextEntry(log, 1, batch(value).build())))
                        .orElseThrow()
                        .durable()
                        .join();
            }
            crashed = files();
        }
        for (Path file : files().keySet()) {
            Files.delete(file);
        }
        for (Map.Entry<Path, String> file : crashed.entrySet()) {
            Files.writeString(file.getKey(), file.getValue(), ISO_8859_1);
        }
    }

    @Test
    void damagedLogIsDumpedUpToTheDamage() throws IOException {
        Files.writeString(segment(), Files.readString(segment(), ISO_8859_1).replace("second", "SECOND"), ISO_8859_1);
        assertThat(run(1, "log verify " + data(1))).contains("FAILED  " + ORDERS, "entry 2");
        assertThat(run(1, "log dump --format value " + replica(1, ORDERS))).startsWith("first\nmillrace: ");
    }

    @Test
    void dumpEscapesControlCharactersExceptInValuesForAPipe() throws IOException {
        Path orders = replica(1, ORDERS);
        String value = "\u001b[2J\u009b\u202e";
        String escaped = "\\u001B[2J\\u009B\\u202E";
        append(orders, 1, batch(value).build());

        assertThat(run(0, "log dump " + orders)).contains(escaped);
        assertThat(run(0, "log dump --format value " + orders)).endsWith(value + "\n");
        assertThat(run(0, true, "log dump --format value " + orders)).endsWith(escaped + "\n");
        assertThat(run(1, "log dump " + orders + "\u009b")).contains("\\u009B");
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
    void dumpOmitsTheAbortedTransactionsOfAPage() throws IOException {
        Path orders = replica(1, ORDERS);
        short epoch = 0;
        List<Bytes> batches = new ArrayList<>();
        for (int number = 1; number <= 130; number++) {
            batches.add(batch("aborted").transactional(7, epoch, number - 1).build());
            batches.add(new TransactionMarker(7, epoch, number, false).toBatch(1));
        }
        append(orders, 1, batches.toArray(Bytes[]::new));
        Payload page;
        try (OfflineLog log = OfflineLog.open(orders)) {
            page = Payload.wrap(log.producerState()
                    .transactions()
                    .nextAbortPage()
                    .orElseThrow()
                    .toBytes());
        }
        try (SegmentedLog log = open(orders, OffsetReader.recordBatches())) {
            log.append(List.of(new Entry(log.lastPosition().index() + 1, 1, EntryType.ABORT_PAGE, page)));
        }

        assertThat(run(0, "log dump --format entries " + orders)).contains("ABORT_PAGE");
        assertThat(run(0, "log dump --format value " + orders)).startsWith("first\nsecond\nthird\nOmitted 130");
    }

    @Test
    void interruptedRecoveryBlocksTheBrokerUntilItIsRepeated() throws IOException {
        String command = confirmed(recover(1, ""));
        Path obstacle = Files.createDirectory(data(1).resolve("broker.json.tmp"));
        assertThat(run(1, command)).contains("cannot write");
        Files.delete(obstacle);
        assertThatThrownBy(() -> DataDirectory.open(settings(1))).hasMessageContaining("interrupted");

        run(0, command);
        assertThat(run(0, command)).contains("already recovered");
        assertThat(run(0, "log verify " + data(1))).contains("3 records, end offset 3", "last entry 100000000 ");
        assertThat(files().values()).anyMatch(content -> content.contains("create-topic"));
        try (DataDirectory directory = DataDirectory.open(settings(1))) {
            assertThat(directory.cluster().orElseThrow().identity().replacedClusterIds())
                    .containsExactly("old");
        }
    }

    @Test
    void laterTermWinsAndBrokersWithoutAReportAreDeclaredLost() throws IOException {
        try (SegmentedLog log = open(replica(2, SurvivorReport.METADATA), OffsetReader.withoutOffsets())) {
            log.truncateFrom(7);
            log.append(List.of(new Entry(7, 2, EntryType.NOOP, Payload.EMPTY)));
        }
        run(0, recover(1, "--write-report " + root.resolve("report")));
        String command = recover(2, "--reports " + root.resolve("report"));
        assertThat(run(0, command)).contains("Metadata:  from broker 2", "Lost:      [3, 4, 5]");

        run(0, confirmed(command));

        MetadataStateMachine recovered = new MetadataStateMachine(Set.of());
        try (OfflineLog log = OfflineLog.open(replica(2, SurvivorReport.METADATA))) {
            log.replay(recovered);
        }
        assertThat(recovered.metadata().topics()).isEmpty();
        assertThat(recovered.metadata().brokers().values())
                .filteredOn(BrokerRegistration::declaredLost)
                .extracting(BrokerRegistration::brokerId)
                .containsExactly(3, 4, 5);
    }

    @Test
    void unsafeRequestsAreRefused() throws IOException {
        run(0, recover(1, "--write-report " + root.resolve("report")));
        FileStorage.delete(replica(1, SurvivorReport.METADATA));
        assertThat(run(1, recover(1, "--reports " + root.resolve("report")))).contains("two different reports");
        assertThat(run(1, recover(1, ""))).contains("no survivor has an intact metadata log");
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
                log.append(List.of(nextEntry(log, term, batch)));
            }
        }
    }

    private static Entry nextEntry(SegmentedLog log, int term, Bytes batch) {
        byte[] bytes = batch.toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, log.nextOffset(), term);
        return new Entry(log.lastPosition().index() + 1, term, EntryType.DATA, Payload.wrap(bytes));
    }

    private String recover(int id, String options) {
        return ("recover --data-dir " + data(id) + " " + options).strip();
    }

    private static String confirmed(String command) {
        String plan = run(0, command).strip();
        return command + plan.substring(plan.lastIndexOf(" --confirm"));
    }

    private static String run(int exitCode, String command) {
        return run(exitCode, false, command);
    }

    private static String run(int exitCode, boolean onTerminal, String command) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(bytes, true, UTF_8);
        assertThat(OfflineTools.run(out, onTerminal, out, CommandWords.split(command)))
                .as(bytes.toString(UTF_8))
                .isEqualTo(exitCode);
        return bytes.toString(UTF_8);
    }
}
