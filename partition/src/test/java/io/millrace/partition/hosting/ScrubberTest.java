package io.millrace.partition.hosting;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.compaction.CleanedLog;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ScrubberTest {
    private static final ActorTestKit KIT = ActorTestKit.create("scrubber", RaftFixtures.CONFIG);
    private static final int ENTRIES = 100;
    private static final int PAYLOAD_BYTES = 20_000;

    private final OpenLogs logs = new OpenLogs();
    private final TestProbe<String> reports = KIT.createTestProbe();
    private final List<SegmentedLog> all = new ArrayList<>();
    private @Nullable ActorRef<Scrubber.Command> scrubber;

    @AfterEach
    void close() throws IOException {
        if (scrubber != null) {
            KIT.stop(scrubber, RaftFixtures.TIMEOUT);
        }
        for (SegmentedLog log : all) {
            log.close();
        }
    }

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    private SimulatedStorage open(String topic, int entries) throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = SegmentedLog.open(
                storage, LogSettings.DEFAULT.withSegmentBytes(500_000), OffsetReader.withoutOffsets());
        all.add(log);
        for (long index = 1; index <= entries; index++) {
            log.append(List.of(new Entry(index, 1, EntryType.DATA, Payload.wrap(new byte[PAYLOAD_BYTES]))));
        }
        log.sync();
        ReplicaId replica = new ReplicaId(topic, 1, 0, 1);
        logs.register(replica, log, problem -> reports.getRef().tell(topic + " " + problem));
        return storage;
    }

    private static void flip(SimulatedStorage storage, long firstIndexOfSegment, int position) {
        storage.flipBit("%020d.log".formatted(firstIndexOfSegment), position, 0);
    }

    private void scrub(long bytesPerSecond, Duration interval) {
        scrubber = KIT.spawn(Scrubber.create(logs, List.of(), bytesPerSecond, interval));
    }

    @Test
    void scrubbedFilesAreClosedAfterwards() throws IOException {
        SimulatedStorage intact = open("first", ENTRIES);
        flip(open("second", ENTRIES), 1, 30_000);
        scrub(1L << 30, Duration.ofMillis(1));
        reports.receiveMessage(RaftFixtures.TIMEOUT);
        Await.untilAsserted(() -> assertThat(intact.openFiles()).isEqualTo(1)); // at the latest between two passes
    }

    /** Otherwise a brief shortage of file descriptors would quarantine and rebuild every log of a broker. */
    @Test
    void transientOpenFailureIsNotReportedAsCorruption() throws IOException {
        SimulatedStorage storage = open("first", ENTRIES);
        all.get(0).closeReadFiles();
        storage.tooManyOpenFiles(true);
        scrub(1L << 30, Duration.ofMillis(1));
        Await.untilAsserted(() -> assertThat(storage.failedOpens()).isGreaterThan(3));
        flip(storage, 1, 30_000);
        storage.tooManyOpenFiles(false);
        assertThat(reports.receiveMessage(RaftFixtures.TIMEOUT)).contains("checksum");
    }

    @Test
    void compactedLogIsReadToItsEnd() throws IOException {
        CleanedLog partition = new CleanedLog();
        partition.appendSegment("a=" + "x".repeat(300_000), "b=" + "x".repeat(1_000));
        assertThat(partition.clean()).isTrue();
        partition.storage.flipBit(CompactedLogStore.FILE, 300_500, 0);
        logs.register(new ReplicaId("table", 1, 0, 1), partition.log, reports.getRef()::tell);
        scrub(1L << 30, Duration.ofMillis(1));
        assertThat(reports.receiveMessage(RaftFixtures.TIMEOUT)).contains(CompactedLogStore.FILE, "checksum");
    }

    @Test
    void everyLogIsReadToItsEndInEveryPass() throws IOException {
        open("empty", 0);
        SimulatedStorage early = open("first", ENTRIES);
        SimulatedStorage late = open("second", ENTRIES);
        open("third", ENTRIES);
        flip(early, 1, 30_000);
        long lastSegment = late.list().stream()
                .filter(name -> name.endsWith(".log"))
                .mapToLong(name -> Long.parseLong(name.substring(0, 20)))
                .max()
                .orElseThrow();
        flip(late, lastSegment, 64 + 41 + 100);
        scrub(1L << 30, Duration.ofMillis(1));
        for (int round = 0; round < 3; round++) {
            assertThat(reports.receiveMessage(RaftFixtures.TIMEOUT))
                    .contains("first", "entry 2", "00000000000000000001.log");
            assertThat(reports.receiveMessage(RaftFixtures.TIMEOUT)).contains("second", "entry " + lastSegment);
        }
    }

    @Test
    void closedLogIsSkipped() throws IOException {
        open("first", 1);
        SimulatedStorage corrupted = open("second", ENTRIES);
        flip(corrupted, 1, 30_000);
        all.get(0).close();
        scrub(1L << 30, Duration.ofMillis(1));
        assertThat(reports.receiveMessage(RaftFixtures.TIMEOUT)).contains("second");
    }

    @Test
    void readRateIsLimited() throws IOException {
        flip(open("first", 1), 1, 64 + 41 + 100);
        open("second", ENTRIES);
        flip(open("third", 1), 1, 64 + 41 + 100);
        scrub(1_000, Duration.ofMillis(1)); // at this rate, the first chunk of the second log takes several minutes
        assertThat(reports.receiveMessage(RaftFixtures.TIMEOUT)).contains("first");
        reports.expectNoMessage(Duration.ofSeconds(5));
    }
}
