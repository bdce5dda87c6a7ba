package io.millrace.partition.replica.compaction;

import static io.millrace.partition.replica.compaction.CleanedLog.DELETE_RETENTION_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.EntriesUnavailableException;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class LogCleanerTest {
    private final CleanedLog partition;

    LogCleanerTest() throws IOException {
        partition = new CleanedLog();
    }

    @Test
    void latestRecordOfEachKeySurvivesAtItsOffset() throws IOException {
        partition.appendSegment("a=1 b=1 =keyless", "a=2", "c=1 a=3");
        partition.append("b=2");
        assertThat(partition.cleanFully()).isEqualTo(1);
        assertThat(partition.contents()).containsExactly("1:b=1", "4:c=1", "5:a=3", "6:b=2");
        assertThat(partition.log.logStartOffset()).isEqualTo(6);
        assertThat(partition.log.firstStoredOffset()).isZero();
    }

    @Test
    void uncommittedRecordReplacesNothing() throws IOException {
        partition.appendSegment("a=1 a=2");
        partition.appendSegment("a=3");
        partition.stableIndex = 1;
        partition.cleanFully();
        partition.log.truncateFrom(2);
        assertThat(partition.contents()).containsExactly("1:a=2");
    }

    @Test
    void tombstoneIsKeptForTheRetentionAfterItsRoundEndsAlsoOnAnIdlePartition() throws IOException {
        partition.appendSegment("a=1", "b=1", "a");
        partition.onProgress = () -> partition.nowMillis += 5 * DELETE_RETENTION_MILLIS;
        assertThat(partition.clean()).isTrue();
        partition.onProgress = () -> {};
        partition.nowMillis += DELETE_RETENTION_MILLIS - 1;
        assertThat(partition.plan()).isEmpty();
        assertThat(partition.contents()).containsExactly("1:b=1", "2:a");
        partition.nowMillis++;
        assertThat(partition.cleanFully()).isEqualTo(1);
        assertThat(partition.contents()).containsExactly("1:b=1");
        assertThat(partition.summary().endOffset()).isEqualTo(3);
    }

    @Test
    void tombstoneBeyondAFullKeyTableDoesNotExpireBeforeItHasDeletedItsKey() throws IOException {
        partition.appendSegment("a=1");
        partition.cleanFully();
        partition.appendSegment("b=1 c=1 d=1 a");
        partition.keysMax = 1;
        while (partition.clean()) {
            partition.nowMillis += DELETE_RETENTION_MILLIS;
        }
        assertThat(partition.contents()).containsExactly("1:b=1", "2:c=1", "3:d=1");
    }

    @Test
    void lagsAndTheDirtyRatioDecideWhenARoundIsDue() throws IOException {
        partition.policy = new CompactionPolicy(0, 100, 2_000, 0.5);
        partition.appendSegment("big=" + "x".repeat(5_000));
        partition.nowMillis += 99;
        assertThat(partition.plan()).as("younger than the minimum lag").isEmpty();
        partition.nowMillis++;
        assertThat(partition.cleanFully()).isEqualTo(1);

        partition.appendSegment("a=1");
        partition.nowMillis += 999;
        assertThat(partition.plan()).as("below the dirty ratio").isEmpty();
        partition.nowMillis++;
        partition.appendSegment("a=2");
        assertThat(partition.cleanFully()).as("half of the maximum lag").isEqualTo(1);
        assertThat(partition.summary().endOffset()).isEqualTo(2);
    }

    @Test
    void recordsBelowTheLogStartOffsetAreDropped() throws IOException {
        partition.appendSegment("a=" + "x".repeat(500), "b=1 c=1");
        partition.cleanFully();
        partition.logStartOffset = 2;
        assertThat(partition.cleanFully()).isEqualTo(1);
        assertThat(partition.read(0)).extracting(CleanedLog::format).containsExactly("2:c=1");
        partition.log.compacted().deleteIfBelow(2);
        assertThat(partition.log.compacted().summary()).isPresent();
        partition.log.compacted().deleteIfBelow(3);
        assertThat(partition.storage.list()).noneMatch(name -> name.contains("compacted"));
    }

    @Test
    void retentionExpiresOldRecordsOfTheCompactedLogButNoNewerOnes() throws IOException {
        partition.append("old=1");
        partition.nowMillis += 5_000;
        partition.appendSegment(IntStream.range(0, 200).mapToObj(i -> i + "=1").toArray(String[]::new));
        partition.cleanFully();
        List<SegmentSummary> stored = partition.summary().withSegments(partition.log.segments(), 0);
        long last = new Retention(1_000, Retention.UNLIMITED)
                .lastDeletableIndex(stored, 2, partition.nowMillis)
                .orElseThrow();
        assertThat(stored)
                .filteredOn(part -> part.lastIndex() <= last)
                .extracting(SegmentSummary::nextOffset)
                .containsExactly(1L);
        assertThat(stored).hasSizeLessThan(20);
    }

    @Test
    void indexFindsEveryOffsetAndTimestamp() throws IOException {
        for (int i = 0; i < 150; i++) {
            partition.nowMillis++;
            partition.append("same=" + i, i + "=" + "x".repeat(600));
        }
        partition.log.roll();
        partition.cleanFully();
        assertThat(partition.summary().slotCount()).isGreaterThan(10);
        try (CompactedLog file =
                Objects.requireNonNull(partition.log.compacted().open())) {
            for (int offset = 0; offset < 298; offset++) {
                assertThat(Objects.requireNonNull(file.cursor(offset).next())
                                .batch()
                                .baseOffset())
                        .isEqualTo(offset | 1);
                long timestamp = partition.history.get(offset).timestampMillis();
                assertThat(Objects.requireNonNull(file.cursor(0, timestamp).next())
                                .batch()
                                .baseOffset())
                        .isBetween(offset - 20L, offset | 1L);
            }
            assertThat(file.read(0, 1, 1 << 20).sizeBytes())
                    .as("nothing above the high watermark")
                    .isZero();
        }
    }

    @Test
    void openFileStaysReadableWhileItIsReplaced() throws IOException {
        partition.appendSegment("a=1");
        partition.cleanFully();
        try (CompactedLog old = Objects.requireNonNull(partition.log.compacted().open())) {
            Payload before = old.read(0, 1, 100);
            partition.appendSegment("a=2");
            partition.cleanFully();
            assertThat(old.read(0, 1, 100)).isEqualTo(before);
        }
        assertThat(partition.contents()).containsExactly("1:a=2");
    }

    @Test
    void roundThatRacesWithAResetInstallsNothing() throws IOException {
        for (int step = 1; step <= 3; step++) {
            CleanedLog racing = new CleanedLog();
            racing.appendSegment("a=1");
            AtomicLong stepsLeft = new AtomicLong(step);
            racing.onProgress = () -> {
                try {
                    if (stepsLeft.decrementAndGet() == 0) {
                        racing.log.reset(
                                new Snapshot(new LogPosition(9, 1), 50, CleanedLog.CONFIGURATION, Payload.EMPTY));
                    }
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            };
            if (step == 1) { // between the two passes
                assertThatThrownBy(racing::clean).isInstanceOf(EntriesUnavailableException.class);
            } else {
                assertThat(racing.clean()).isFalse();
            }
            assertThat(racing.storage.list()).noneMatch(name -> name.contains("compacted"));
        }
    }

    @Test
    void everyFlippedByteAndALostFileAreReportedAsCorruption() throws IOException {
        partition.appendSegment("a=" + "x".repeat(4_100), "b=1");
        partition.cleanFully();
        assertThat(partition.summary().slotCount()).isEqualTo(1);
        for (int at = 0; at < partition.summary().sizeBytes(); at += at > 100 && at < 4_100 ? 500 : 1) {
            partition.storage.flipBit(CompactedLogStore.FILE, at, at % 8);
            assertThatThrownBy(() -> {
                        try (CompactedLog file = partition.log.compacted().open()) {
                            var _ = Objects.requireNonNull(file).verify(0, Integer.MAX_VALUE);
                        }
                    })
                    .as("byte %d", at)
                    .isInstanceOf(LogCorruptedException.class);
            partition.storage.flipBit(CompactedLogStore.FILE, at, at % 8);
        }
        partition.log.close();
        partition.storage.delete(CompactedLogStore.FILE);
        assertThatThrownBy(partition::open).isInstanceOf(LogCorruptedException.class);
    }

    @Test
    void compactedLogIsCountedInTheSizeAndDeletedWithTheLog() throws IOException {
        partition.appendSegment("a=" + "x".repeat(4_000));
        partition.cleanFully();
        assertThat(partition.log.sizeBytes()).isBetween(4_000L, 5_000L);
        partition.log.delete();
        assertThat(partition.storage.list()).isEmpty();
        assertThat(SegmentedLog.exists(partition.storage)).isFalse();
    }

    /** The first round creates the file, and the second replaces it. */
    @Test
    @Tag("slow")
    void crashAtEveryStepLosesNothing() throws IOException {
        boolean crashed = true;
        int step = 0;
        for (; crashed; step++) {
            for (int seed = 0; seed < 12; seed++) {
                CleanedLog crashing = new CleanedLog();
                crashing.appendSegment("a=1 b=1", "c=" + "x".repeat(1_500));
                crashing.appendSegment("a=2 b", "d=1");
                crashing.storage.haltAfter(step);
                try {
                    crashing.stableIndex = 1;
                    crashing.cleanFully();
                    crashing.stableIndex = 2;
                    crashing.cleanFully();
                    crashed = false;
                } catch (IOException halted) {
                    assertThat(halted).hasMessage("halted");
                }
                crashing.storage.crash(new Random(seed * 7_919L + step));
                crashing.log = crashing.open();
                assertThat(crashing.storage.list()).noneMatch(name -> name.endsWith(".tmp"));
                assertEquivalent(crashing);
                crashing.stableIndex = 2;
                crashing.cleanFully();
                assertThat(crashing.read(0)).extracting(StoredRecord::offset).containsExactly(2L, 3L, 4L, 5L);
            }
        }
        assertThat(step).isGreaterThan(20);
    }

    @Test
    @Tag("slow")
    void randomHistoriesStayEquivalentToTheModel() throws IOException {
        for (int seed = 0; seed < 30; seed++) {
            Random random = new Random(seed * 104_729L);
            CleanedLog model = new CleanedLog();
            model.keysMax = 1 + random.nextInt(12);
            for (int step = 0; step < 60; step++) {
                takeRandomStep(model, random);
                assertEquivalent(model);
            }
            model.log.roll();
            model.cleanFully();
            model.nowMillis += DELETE_RETENTION_MILLIS;
            model.cleanFully();
            assertThat(model.read(model.logStartOffset))
                    .as("seed %d", seed)
                    .containsExactlyInAnyOrderElementsOf(
                            replay(model.history, model.logStartOffset).values());
        }
    }

    private static void takeRandomStep(CleanedLog model, Random random) throws IOException {
        int action = random.nextInt(20);
        if (action < 9) {
            model.compression = random.nextBoolean() ? Compression.NONE : Compression.GZIP;
            model.append(IntStream.range(0, 1 + random.nextInt(3))
                    .mapToObj(batch -> IntStream.range(0, 1 + random.nextInt(6))
                            .mapToObj(
                                    i -> random.nextInt(15) + (random.nextInt(4) == 0 ? "" : "=" + "v".repeat(i * 20)))
                            .collect(Collectors.joining(" ")))
                    .toArray(String[]::new));
        } else if (action < 12) {
            model.log.roll();
        } else if (action < 14) {
            model.nowMillis += random.nextInt((int) DELETE_RETENTION_MILLIS);
        } else if (action < 15) {
            model.logStartOffset = Math.min(model.log.nextOffset(), model.logStartOffset + random.nextInt(20));
            model.log.compacted().deleteIfBelow(random.nextBoolean() ? model.logStartOffset : 0);
        } else if (action < 18) {
            model.clean();
        } else {
            if (random.nextBoolean()) {
                model.storage.haltAfter(random.nextInt(15));
            } else {
                model.storage.failFlushAfter(random.nextInt(2));
            }
            try {
                model.clean();
            } catch (IOException injected) {
                assertThat(injected.getMessage()).isIn("halted", "Input/output error");
            }
            model.storage.crash(random);
            model.log = model.open();
        }
    }

    /** Asserts that the log has only original records, and that a consumer gets the same table from both. */
    private static void assertEquivalent(CleanedLog model) throws IOException {
        List<StoredRecord> records = model.read(model.logStartOffset);
        for (StoredRecord record : records) {
            assertThat(record).isEqualTo(model.history.get((int) record.offset()));
        }
        assertThat(replay(records, model.logStartOffset)).isEqualTo(replay(model.history, model.logStartOffset));
    }

    private static Map<Bytes, StoredRecord> replay(List<StoredRecord> records, long from) {
        Map<Bytes, StoredRecord> table = new HashMap<>();
        for (StoredRecord record : records) {
            if (record.offset() >= from) {
                table.compute(record.key(), (key, old) -> record.value() == null ? null : record);
            }
        }
        return table;
    }

    @Test
    void roundNeedsSpaceOnlyForItsResult() throws IOException {
        for (int i = 0; i < 4; i++) {
            partition.appendSegment("key" + i % 2 + "=" + "x".repeat(750_000));
        }
        CleaningPlan plan = partition.plan().orElseThrow();
        AtomicLong spare = new AtomicLong(1_400_000);
        var scheduler = new CompactionScheduler(new CompactionScheduler.Settings(1024, 1 << 30), spare::get, () -> 1);
        assertThatThrownBy(scheduler.clean(partition.log, plan)::join).hasMessageContaining("disk-reserve");
        spare.set(1_600_000);
        assertThat(scheduler.clean(partition.log, plan).join()).isTrue();
        assertThat(scheduler.rounds()).isEqualTo(1);
        assertThat(scheduler.failures()).isEqualTo(1);
    }

    @Test
    void roundLeavesNoFileIfTheDiskFillsUpMeanwhile() throws IOException {
        partition.appendSegment("a=" + "x".repeat(900_000));
        partition.appendSegment("b=" + "x".repeat(900_000));
        List<String> before = partition.storage.list();
        AtomicLong spare = new AtomicLong(1 << 30);
        var scheduler = new CompactionScheduler(
                new CompactionScheduler.Settings(1024, 1 << 30), () -> spare.getAndSet(0), () -> 1);

        assertThatThrownBy(scheduler.clean(partition.log, partition.plan().orElseThrow())::join)
                .hasMessageContaining("disk-reserve");
        assertThat(partition.storage.list()).isEqualTo(before);
    }

    @Test
    void cancellingAThrottledRoundLetsTheNextOneRun() throws IOException {
        partition.appendSegment("a=" + "x".repeat(500_000)); // takes 25 minutes
        CleanedLog small = new CleanedLog();
        small.appendSegment("a=1");
        var scheduler = new CompactionScheduler(new CompactionScheduler.Settings(1024, 1_000), () -> 1 << 30, () -> 1);
        CompletableFuture<Boolean> slow =
                scheduler.clean(partition.log, partition.plan().orElseThrow());
        CompletableFuture<Boolean> next =
                scheduler.clean(small.log, small.plan().orElseThrow());
        Await.until("the slow round has started", () -> scheduler.bytes() > 0);
        assertThat(scheduler.isRunning(slow)).isTrue();
        assertThat(scheduler.isRunning(next)).as("a queued round").isFalse();
        slow.cancel(false);
        assertThat(next.join()).isTrue();
        assertThat(scheduler.isRunning(next)).as("a finished round").isFalse();
        assertThatThrownBy(slow::join).isInstanceOf(CancellationException.class);
        assertThat(partition.storage.list()).noneMatch(name -> name.contains("compacted"));
    }
}
