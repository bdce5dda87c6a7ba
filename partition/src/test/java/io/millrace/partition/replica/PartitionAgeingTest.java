package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.api.SegmentPolicy;
import io.millrace.partition.replica.compaction.CleanedLog;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Months in the life of a quiet partition, whose broker restarts every six days. The test sends the checks. */
@Tag("slow")
class PartitionAgeingTest {
    private static final ActorTestKit KIT = ActorTestKit.create("ageing", RaftFixtures.CONFIG);
    private static final long DAY = 86_400_000;
    private static final long START = 20_000 * DAY;
    private static long lastTopicId;

    private final AtomicLong now = new AtomicLong(START);
    private final CompactionScheduler cleaner =
            new CompactionScheduler(new CompactionScheduler.Settings(1_024, 1 << 30), () -> 1 << 30, now::get);
    private final Path directory;
    private final ReplicaGroup group;
    private final ReplicaTable table;
    private long term;

    PartitionAgeingTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        this.group = new ReplicaGroup(
                KIT,
                broker -> Disk.in(directory, () -> DiskSpace.NORMAL),
                RaftSettings.DEFAULT.withQuiesceAfterMillis(1),
                ++lastTopicId,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT,
                1);
        group.setSegments(new SegmentPolicy(OptionalLong.empty(), 7 * DAY));
        term = group.awaitLeader(0).term();
        table = ReplicaTable.read(FileStorage.in(directory));
        table.start();
        group.restartWith(table);
        term = group.awaitLeader(term).term();
    }

    @AfterEach
    void stopGroup() {
        group.close();
        table.close();
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void recordsExpireOnTimeDespiteRestartsAndAbsurdTimestamps() {
        group.changeAndOpen(new Retention(10 * DAY, Retention.UNLIMITED));
        for (int day = 0; day < 120; day++) {
            startDay(day);
            write("day=" + day, now.get());
            if (day % 32 == 7) { // the last day of a segment
                write("absurd=" + day, day == 39 ? 0 : START + 100_000 * DAY);
            }
            checkAndRollIf(day % 8 == 7);
            if (day % 32 == 7 && day != 39) {
                checkUntil(() -> assertThat(files("future-timestamps-")).isNotEmpty());
            }

            // A segment has eight days, and expires when its last one is more than ten days old.
            int oldestDay = Math.max(0, Math.floorDiv(day - 10, 8) * 8);
            checkUntil(() -> assertThat(values()).startsWith("" + oldestDay));
            checkUntil(() ->
                    assertThat(files("").filter(name -> name.endsWith(".log"))).hasSizeLessThan(5));
        }
    }

    @Test
    void deletedValueIsErasedWithinTheMaximumLag() {
        group.setCompaction(Optional.of(new CompactionPolicy(DAY, 0, 14 * DAY, 1)));
        for (int day = 0; day < 60; day++) {
            startDay(day);
            write("day=" + day, now.get());
            if (day % 16 == 0) {
                write("secret=x", now.get());
                write("secret", now.get());
            }
            checkAndRollIf(day % 8 == 7);
            if (day % 16 == 14) {
                checkUntil(() -> assertThat(values()).doesNotContain("x"));
            }
        }
    }

    @Test
    void recordsAndTombstonesFromAWrongClockExpireAfterItsCorrection() {
        group.setCompaction(Optional.of(new CompactionPolicy(DAY, 0, 14 * DAY, 0)));
        now.set(START + 3_650 * DAY);
        write("kept=1 gone", now.get());
        group.raft(1).tell(RaftCommand.RollSegment.INSTANCE);
        checkUntil(() -> assertThat(files("compacted.records")).isNotEmpty());

        // Each attempt is two days later than the one before.
        now.set(START);
        checkUntil(() -> {
            now.addAndGet(now.get() < START + 3_000 * DAY ? 2 * DAY : 0);
            assertThat(values()).containsExactly("1");
        });
        group.changeAndOpen(new Retention(DAY, Retention.UNLIMITED));
        now.set(START);
        checkUntil(() -> assertThat(files("future-timestamps-")).isNotEmpty());
        assertThat(values()).containsExactly("1");
        startDay(6);
        checkUntil(() -> assertThat(values()).isEmpty());
    }

    @Test
    void passiveReplicaRunsOnlyAtItsDeadlinesAndExpiresRecordsOnTime() {
        group.changeAndOpen(new Retention(10 * DAY, Retention.UNLIMITED));
        for (int month = 0; month < 4; month++) {
            write("month=" + month, now.get());
            ReplicaSummary summary = passDays(passivate(), 9);
            assertThat(summary.startOffset()).isEqualTo(month);
            summary = passDays(summary, 2);
            assertThat(summary.startOffset()).isEqualTo(month + 1);
            assertThat(passDays(summary, 19)).as("nothing more is due").isSameAs(summary);
            start();
        }
        assertThat(files("").filter(name -> name.endsWith(".log"))).hasSizeLessThan(3);
    }

    @Test
    void passiveReplicaErasesADeletedValueWithinTheMaximumLag() {
        group.setCompaction(Optional.of(new CompactionPolicy(DAY, 0, 14 * DAY, 1)));
        for (int round = 0; round < 3; round++) {
            write("round=" + round + " secret=x", now.get());
            write("secret", now.get());
            passDays(passivate(), 15);
            start();
            assertThat(values()).contains("" + round).doesNotContain("x");
        }
    }

    /** A timestamp 12 days ahead stops being far ahead on day 11, so its record is expired only for a while. */
    @ParameterizedTest
    @ValueSource(longs = {12, 100_000})
    void passiveReplicaExpiresAFutureTimestampOnTime(long daysAhead) {
        group.changeAndOpen(new Retention(9 * DAY, Retention.UNLIMITED));
        write("a=1", START + daysAhead * DAY);

        ReplicaSummary summary = passivate();

        assertThat(summary.retentionMillis()).isEqualTo(START + 9 * DAY + 1);
        summary = passDays(summary, 9);
        assertThat(summary.startOffset()).isZero();
        assertThat(passDays(summary, 1).startOffset()).isEqualTo(1);
    }

    @Test
    void passiveReplicaCompactsAFutureTimestampAfterTheMinimumLag() {
        group.setCompaction(Optional.of(new CompactionPolicy(DAY, 9 * DAY, Long.MAX_VALUE, 0)));
        write("a=1 a=2", START + 12 * DAY);

        ReplicaSummary summary = passDays(passivate(), 8);

        assertThat(summary.cleanupMillis()).isEqualTo(START + 9 * DAY);
        passDays(summary, 1);
        start();
        assertThat(values()).containsExactly("2");
    }

    @ParameterizedTest
    @ValueSource(longs = {-1_000, 1_000})
    void wakingDoesNotChangeTheAgeOfTheActiveSegment(long daysAhead) {
        write("a=1", START);
        passDays(passivate(), 7);
        String second = activeSegment();

        for (int day = 0; day < 3; day++) {
            start();
            write("a=1", START + daysAhead * DAY);
            assertThat(passDays(passivate(), 1).cleanupMillis()).isEqualTo(START + 14 * DAY);
        }

        assertThat(activeSegment()).isEqualTo(second);
    }

    @Test
    void brokerWhoseClockIsDaysAheadCompactsATombstoneOnlyOnce() {
        group.setCompaction(Optional.of(new CompactionPolicy(DAY, 0, Long.MAX_VALUE, 0)));
        write("kept=1 gone", START - 7 * DAY);
        now.set(START + 3 * DAY);

        group.passivate(new CompactionCheck(cleaner, START));

        assertThat(cleaner.rounds()).isEqualTo(1);
    }

    @Test
    void retentionIsNotDueWhileAnOpenTransactionBlocksIt() {
        group.changeAndOpen(new Retention(DAY, Retention.UNLIMITED));
        write("a=1", START);
        RecordBatchBuilder open =
                new RecordBatchBuilder(1_024, 256).transactional(7, (short) 0, RecordBatch.NO_SEQUENCE);
        open.tryAppend(START, null, Bytes.utf8("open"), List.of());
        TestProbe<PartitionReply> replies = KIT.createTestProbe();
        group.tellAll(new PartitionCommand.Produce(
                1, Payload.wrap(open.build().toByteArray()), 1, Payload.EMPTY, 1, replies.getRef()));
        replies.expectMessageClass(PartitionReply.Produced.class, RaftFixtures.TIMEOUT);

        ReplicaSummary summary = passDays(passivate(), 2);

        assertThat(summary.startOffset()).isEqualTo(1);
        assertThat(summary.retentionMillis()).isEqualTo(ReplicaSummary.NEVER);
    }

    /** Lets days pass. The replica runs only on those days on which its summary says that work is due. */
    private ReplicaSummary passDays(ReplicaSummary initial, int days) {
        ReplicaSummary summary = initial;
        for (int day = 0; day < days; day++) {
            if (summary.isCleanupDue(now.addAndGet(DAY), true, DiskSpace.NORMAL)) {
                start();
                summary = passivate();
            }
        }
        return summary;
    }

    private ReplicaSummary passivate() {
        return group.passivate(new CompactionCheck(cleaner, now.get()));
    }

    private void start() {
        group.start(1);
        term = group.awaitLeader(term).term();
    }

    private void startDay(int day) {
        now.set(START + day * DAY);
        if (day > 0 && day % 6 == 0) {
            group.stop(1);
            start();
        }
    }

    private void write(String records, long timestampMillis) {
        Payload batch = Payload.wrap(CleanedLog.batch(records, timestampMillis, Compression.NONE));
        assertThat(group.produce(group.replica(1), records.split(" ", -1).length, batch))
                .isInstanceOf(PartitionReply.Produced.class);
    }

    private void checkAndRollIf(boolean isDue) {
        String before = activeSegment();
        checkUntil(() -> assertThat(activeSegment().equals(before))
                .as("the segment is unchanged")
                .isNotEqualTo(isDue));
    }

    private String activeSegment() {
        return files("")
                .filter(name -> name.endsWith(".log"))
                .max(String::compareTo)
                .orElseThrow();
    }

    private void checkUntil(Runnable assertion) {
        Await.untilAsserted(() -> {
            group.tellAll(new PartitionControl.ApplyRetention(now.get()));
            group.tellAll(new CompactionCheck(cleaner, now.get()));
            group.status(1);
            assertion.run();
        });
    }

    private List<String> values() {
        List<String> values = new ArrayList<>();
        PartitionStatus status = group.status(1);
        for (long offset = status.logStartOffset(); offset < status.highWatermark(); ) {
            PartitionReply reply = group.fetch(group.replica(1), offset, 1 << 20, 0);
            assertThat(reply).isInstanceOf(PartitionReply.Fetched.class);
            LogSlice batches = ((PartitionReply.Fetched) reply).batches();
            ReplicaGroup.records(batches)
                    .forEach(it ->
                            values.add(it.value() == null ? "null" : it.value().toUtf8()));
            offset = batches.nextOffset();
        }
        return values;
    }

    private Stream<String> files(String prefix) {
        return Stream.of(directory.resolve(group.id(1).group()).toFile().list())
                .filter(name -> name.startsWith(prefix));
    }
}
