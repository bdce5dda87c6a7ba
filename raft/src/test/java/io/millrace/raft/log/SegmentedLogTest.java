package io.millrace.raft.log;

import static io.millrace.raft.log.LogFixtures.BOOTSTRAP;
import static io.millrace.raft.log.LogFixtures.data;
import static io.millrace.raft.log.LogFixtures.entriesAfter;
import static io.millrace.raft.log.LogFixtures.open;
import static io.millrace.raft.log.LogFixtures.snapshotOf;
import static io.millrace.raft.log.LogFixtures.truncatePrefix;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.TermStart;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SegmentedLogTest {
    private final SimulatedStorage storage = new SimulatedStorage();

    @Test
    void intentOfAnotherVersionIsNotMistakenForATornOne(@TempDir Path directory) throws IOException {
        ByteBuffer intent = ByteBuffer.allocate(8).putInt(0x4D4C_4902);
        CRC32C crc = new CRC32C();
        crc.update(intent.array(), 0, 4);
        Files.write(
                directory.resolve("intent"), intent.putInt((int) crc.getValue()).array());

        assertThatThrownBy(() -> IntentFile.read(FileStorage.in(directory), "intent", 0))
                .hasMessageContaining("unsupported format version");
    }

    @Test
    void readThatOutlivesTheLogLeavesNoFileOpen() throws IOException {
        SegmentedLog log = open(storage);
        List<Entry> entries = entriesAfter(List.of(), 100, 3, 90);
        log.append(entries);
        storage.beforeNextRead(() -> assertThatCode(log::close).doesNotThrowAnyException());

        assertThat(log.read(1, 100, 1 << 20)).isEqualTo(entries);

        assertThat(storage.openFiles()).isZero();
    }

    @Test
    void newLogIsEmptyBeforeAndAfterReopening() throws IOException {
        try (SegmentedLog log = open(storage)) {
            assertThat(log.start()).isEqualTo(LogPosition.ZERO);
            assertThat(log.lastPosition()).isEqualTo(LogPosition.ZERO);
            assertThat(log.termStarts()).isEmpty();
            assertThat(log.read(1, 10, 100)).isEmpty();
            assertThat(log.nextOffsetAt(0)).isZero();
        }
        try (SegmentedLog log = open(storage)) {
            assertThat(log.lastPosition()).isEqualTo(LogPosition.ZERO);
        }
    }

    @Test
    void findsEntriesByIndexOffsetAndTimestampAcrossSegments(@TempDir Path directory) throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 100, 3, 90);
        for (Storage disk : List.of(storage, FileStorage.in(directory.resolve("a/b")))) {
            try (SegmentedLog log = open(disk)) {
                log.append(entries);
                assertThat(log.segments()).hasSizeGreaterThan(5);
                assertFinds(log, entries);
            }
            try (SegmentedLog log = open(disk)) {
                assertFinds(log, entries);
                assertThat(log.termStarts()).containsExactly(new TermStart(3, 1));
            }
        }
    }

    private static void assertFinds(SegmentedLog log, List<Entry> entries) throws IOException {
        assertThat(log.read(1, 1_000, 1 << 20)).isEqualTo(entries);
        long offset = 0;
        for (Entry entry : entries) {
            assertThat(log.read(entry.index(), entry.index(), 1)).containsExactly(entry);
            assertThat(log.nextOffsetAt(entry.index() - 1)).isEqualTo(offset);
            long next = LogFixtures.nextOffset(entry, offset);
            for (; offset < next; offset++) {
                assertThat(log.indexOfOffset(offset)).isEqualTo(entry.index());
            }
            if (entry.payload().sizeBytes() > 0) {
                assertThat(log.indexOfTimestamp(1_000 * entry.index())).isEqualTo(OptionalLong.of(entry.index()));
            }
        }
        long end = offset;
        assertThat(log.nextOffset()).isEqualTo(end);
        assertThat(log.indexOfTimestamp(Long.MAX_VALUE)).isEmpty();
        assertThatThrownBy(() -> log.indexOfOffset(end)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void readRespectsMaxBytesButReturnsAtLeastOneEntry() throws IOException {
        SegmentedLog log = open(storage, LogSettings.DEFAULT);
        List<Entry> entries = List.of(data(1, 1, 0, 1, 39), data(2, 1, 1, 1, 39), data(3, 1, 2, 1, 5_000_000));
        log.append(entries);
        assertThat(log.read(1, 3, 0)).isEqualTo(entries.subList(0, 1));
        assertThat(log.read(1, 3, 199)).isEqualTo(entries.subList(0, 1));
        assertThat(log.read(1, 3, 200)).isEqualTo(entries.subList(0, 2));
        assertThat(log.read(3, 3, 200)).isEqualTo(entries.subList(2, 3));
        assertThat(log.read(1, 2, Integer.MAX_VALUE)).isEqualTo(entries.subList(0, 2));
    }

    @Test
    void rejectsOutOfOrderEntriesAndStaysUsable() throws IOException {
        SegmentedLog log = open(storage);
        log.append(List.of(data(1, 5, 0, 2, 10)));
        for (Entry bad : List.of(data(3, 5, 2, 1, 1), data(2, 4, 2, 1, 1), data(2, 5, 3, 1, 1), data(1, 5, 2, 1, 1))) {
            assertThatThrownBy(() -> log.append(List.of(bad))).isInstanceOf(IllegalArgumentException.class);
        }
        log.append(List.of(data(2, 5, 2, 1, 1)));
        assertThat(log.sync()).isEqualTo(new LogPosition(2, 5));
    }

    @Test
    void batchesWritesAndFlushesOnlyNewData() throws IOException {
        SegmentedLog log = open(storage, LogSettings.DEFAULT);
        log.append(List.of(data(1, 1, 0, 1, 10))); // preallocates
        int writes = storage.writes();
        log.append(entriesAfter(log.read(1, 1, 0), 100, 1, 100));
        assertThat(storage.writes() - writes).isEqualTo(1);
        int flushes = storage.flushes();
        log.sync();
        log.sync();
        assertThat(storage.flushes() - flushes).isEqualTo(1);
    }

    @Test
    void smallAppendPreallocatesInSmallSteps() throws IOException {
        SegmentedLog log = open(storage, LogSettings.DEFAULT);
        StorageFile file = storage.open(SegmentHeader.fileName(1));
        List<Entry> entries = entriesAfter(List.of(), 2_000, 1, 1_000);
        for (Entry entry : entries) {
            long before = file.size();
            log.append(List.of(entry));
            assertThat(file.size() - before).isLessThan(100_000);
        }
        assertThat(file.size()).isGreaterThan(1_500_000);
    }

    @Test
    void truncationSpansSegmentsAndIsDurable() throws IOException {
        List<Entry> entries = new ArrayList<>(entriesAfter(List.of(), 60, 1, 100));
        entries.addAll(entriesAfter(entries, 20, 2, 100));
        for (int from = 1; from <= 80; from++) {
            SimulatedStorage disk = new SimulatedStorage();
            SegmentedLog log = open(disk);
            log.append(entries);
            log.truncateFrom(from);
            List<Entry> kept = entries.subList(0, from - 1);
            disk.crash(new java.util.Random(from));
            try (SegmentedLog after = open(disk)) {
                assertThat(after.read(1, 100, 1 << 20)).isEqualTo(kept);
                List<Entry> more = entriesAfter(kept, 30, 9, 50);
                after.append(more);
                assertThat(after.read(from, 1_000, 1 << 20)).isEqualTo(more);
                assertThat(after.termStarts()).contains(new TermStart(9, from));
            }
        }
    }

    @Test
    void prefixTruncationDeletesWholeSegmentsAndMovesStart() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
        SegmentedLog log = open(storage);
        log.append(entries);
        log.sync();
        truncatePrefix(log, 30);
        long first = log.firstIndex();
        assertThat(first).isBetween(10L, 30L);
        assertThat(log.start()).isEqualTo(new LogPosition(first - 1, 1));
        assertThat(log.termStarts()).containsExactly(new TermStart(1, first));
        assertThat(log.indexOfOffset(log.logStartOffset())).isGreaterThanOrEqualTo(first);
        assertThatThrownBy(() -> log.read(first - 1, 60, 100)).isInstanceOf(EntriesUnavailableException.class);
        assertThatThrownBy(() -> log.indexOfOffset(log.logStartOffset() - 1))
                .isInstanceOf(EntriesUnavailableException.class);
        storage.crash(new java.util.Random(1));
        try (SegmentedLog after = open(storage)) {
            assertThat(after.firstIndex()).isEqualTo(first);
            assertThat(after.read(first, 60, 1 << 20)).isEqualTo(entries.subList((int) first - 1, 60));
            truncatePrefix(after, Long.MAX_VALUE);
            assertThat(after.segments()).hasSize(1);
        }
    }

    @Test
    void truncatedPrefixIsReplacedBySnapshot() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 200, 1, 100);
        SegmentedLog log = open(storage);
        log.append(entries);
        log.sync();
        assertThat(log.startSnapshot()).isEmpty();
        truncatePrefix(log, 40);
        truncatePrefix(log, 90);
        assertThat(log.startSnapshot())
                .contains(snapshotOf(entries.subList(0, (int) log.start().index())));
        assertThat(storage.list().stream().filter(name -> name.endsWith(".snapshot")))
                .hasSize(1);
        LogPosition start = log.start();
        assertThat(SnapshotCodec.decode(log.encodedSnapshot(start)).position()).isEqualTo(start);
        assertThatThrownBy(() -> log.encodedSnapshot(new LogPosition(1, 1)))
                .isInstanceOf(EntriesUnavailableException.class);
    }

    @Test
    void prefixTruncationWithStaleSnapshotIsIgnored() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
        SegmentedLog log = open(storage);
        log.append(entries);
        Snapshot stale = SnapshotBuilder.build(
                log, log.prefixTruncationPoint(30), BOOTSTRAP, SnapshotBuilder.NoOpStateMachine.INSTANCE);
        Snapshot later = snapshotOf(entriesAfter(List.of(), 500, 2, 10));
        log.reset(later);
        log.truncatePrefix(stale);
        assertThat(log.start()).isEqualTo(later.position());
        assertThat(log.startSnapshot()).contains(later);
    }

    @Test
    void snapshotThatDoesNotFitTheLogDeletesNothing() throws IOException {
        SegmentedLog log = open(storage);
        log.append(entriesAfter(List.of(), 60, 1, 100));
        Snapshot wrong = new Snapshot(log.prefixTruncationPoint(30), 1_000_000, BOOTSTRAP, Payload.EMPTY);

        assertThatThrownBy(() -> log.truncatePrefix(wrong)).hasMessageContaining("the snapshot ends at offset 1000000");
        assertThat(log.firstIndex()).isEqualTo(1);
    }

    @Test
    void resetRestartsLogAtSnapshotPosition() throws IOException {
        SegmentedLog log = open(storage);
        log.append(entriesAfter(List.of(), 60, 1, 100));
        log.reset(new Snapshot(new LogPosition(500, 7), 1_234, BOOTSTRAP, Payload.EMPTY));
        assertThat(log.read(501, 600, 100)).isEmpty();
        log.append(List.of(data(501, 7, 1_234, 3, 10)));
        log.sync();
        storage.crash(new java.util.Random(3));
        try (SegmentedLog after = open(storage)) {
            assertThat(after.start()).isEqualTo(new LogPosition(500, 7));
            assertThat(after.lastPosition()).isEqualTo(new LogPosition(501, 7));
            assertThat(after.nextOffset()).isEqualTo(1_237);
            assertThat(after.termStarts()).containsExactly(new TermStart(7, 501));
        }
    }

    @Test
    void unreadableIndexIsRebuilt() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
        try (SegmentedLog log = open(storage)) {
            log.append(entries);
        }
        for (String name : storage.list()) {
            if (SegmentIndex.isFileName(name)) {
                storage.makeUnreadable(name, 10);
            }
        }
        try (SegmentedLog log = open(storage)) {
            assertThat(log.read(1, 60, Integer.MAX_VALUE)).isEqualTo(entries);
        }
    }

    @Test
    void failedWriteOrFsyncFailsLogUntilReopened() throws IOException {
        for (boolean failFsync : List.of(true, false)) {
            SimulatedStorage disk = new SimulatedStorage();
            SegmentedLog log = open(disk);
            log.append(List.of(data(1, 1, 0, 1, 10)));
            log.sync();
            if (failFsync) {
                disk.failFlushAfter(0);
                log.append(List.of(data(2, 1, 1, 1, 10)));
                assertThatThrownBy(log::sync).isInstanceOf(IOException.class).hasMessageContaining("Input/output");
            } else {
                disk.failWriteAfter(0);
                assertThatThrownBy(() -> log.append(List.of(data(2, 1, 1, 1, 10))))
                        .isInstanceOf(IOException.class);
            }
            assertThatThrownBy(log::sync).isInstanceOf(LogFailedException.class);
            assertThatThrownBy(() -> log.append(List.of())).isInstanceOf(LogFailedException.class);
            assertThat(log.read(1, 1, 100)).hasSize(1);
            log.close();
            // The page cache still holds the data of the failed fsync, and opening the log makes it durable.
            LogPosition last = open(disk).lastPosition();
            assertThat(last.index()).isGreaterThanOrEqualTo(failFsync ? 2 : 1);
            disk.crash(new java.util.Random(5));
            assertThat(open(disk).lastPosition()).isEqualTo(last);
        }
    }

    @Test
    void fullDiskLosesNoSyncedEntries() throws IOException {
        SegmentedLog log = open(storage);
        List<Entry> entries = entriesAfter(List.of(), 20, 1, 100);
        log.append(entries);
        log.sync();
        storage.limitTo(6_000);
        assertThatThrownBy(() -> log.append(entriesAfter(entries, 100, 1, 100))).isInstanceOf(IOException.class);
        log.close();
        storage.kill();
        try (SegmentedLog after = open(storage)) {
            assertThat(after.read(1, 20, 1 << 20)).isEqualTo(entries);
        }
    }

    @Test
    @Tag("slow")
    void syncedEntriesSurviveDiskFullAtAnyPosition() throws IOException {
        LogSettings preallocating = new LogSettings(2_000, 500, 1_000);
        for (LogSettings small : List.of(preallocating, preallocating.withPreallocateBytesMax(0))) {
            for (int capacity = 64; capacity < 9_000; capacity += 7) {
                for (boolean crash : List.of(false, true)) {
                    SimulatedStorage disk = new SimulatedStorage();
                    SegmentedLog log = open(disk, small);
                    disk.limitTo(capacity);
                    List<Entry> entries = entriesAfter(List.of(), 100, 1, 150);
                    int synced = 0;
                    try {
                        for (Entry entry : entries) {
                            log.append(List.of(entry));
                            log.sync();
                            synced++;
                        }
                    } catch (IOException full) {
                        assertThat(full).hasMessageContaining("No space left on device");
                    }
                    assertThat(synced).isLessThan(entries.size());
                    if (crash) {
                        disk.crash(new java.util.Random(capacity));
                    } else {
                        log.close();
                        disk.limitTo(Long.MAX_VALUE);
                    }
                    try (SegmentedLog after = open(disk, small)) {
                        assertThat(after.lastPosition().index()).isGreaterThanOrEqualTo(synced);
                        assertThat(after.read(1, synced, 1 << 20)).isEqualTo(entries.subList(0, synced));
                        after.append(entries.subList((int) after.lastPosition().index(), entries.size()));
                        after.sync();
                        assertThat(after.read(1, entries.size(), 1 << 20)).isEqualTo(entries);
                    }
                }
            }
        }
    }

    @Test
    void deleteLeavesNothing(@TempDir Path directory) throws IOException {
        Path disk = directory.resolve("replica");
        SegmentedLog log = open(FileStorage.in(disk));
        log.append(entriesAfter(List.of(), 100, 1, 100));
        log.delete();
        assertThat(disk).doesNotExist();
    }

    @Test
    void readThatRacesWithModificationThrows() throws IOException {
        interface Change {
            void of(SegmentedLog log, List<Entry> entries) throws IOException;
        }
        Change truncation = (log, entries) -> {
            log.truncateFrom(20);
            log.append(entriesAfter(entries.subList(0, 19), 41, 2, 100)); // different entries at the same indexes
        };
        Change reset = (log, entries) -> {
            List<Entry> before = entriesAfter(List.of(), 5, 2, 100);
            log.reset(snapshotOf(before));
            log.append(entriesAfter(before, 55, 2, 100));
        };
        Change trim = (log, entries) -> truncatePrefix(log, 59);
        for (Change change : List.of(truncation, reset, trim)) {
            SimulatedStorage disk = new SimulatedStorage();
            SegmentedLog log = open(disk);
            List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
            log.append(entries);
            disk.beforeNextRead(() -> {
                try {
                    change.of(log, entries);
                } catch (IOException e) {
                    throw new java.io.UncheckedIOException(e);
                }
            });
            assertThatThrownBy(() -> log.read(10, 60, 1 << 20)).isInstanceOf(EntriesUnavailableException.class);
            long first = log.firstIndex();
            assertThat(log.read(first, 60, 1 << 20)).hasSize((int) (61 - first));
        }
    }

    @Test
    void concurrentReadersSeeCorrectEntriesOrEntriesUnavailable(@TempDir Path directory) throws Exception {
        SegmentedLog log = open(FileStorage.in(directory), new LogSettings(20_000, 500, 4_096));
        AtomicLong published = new AtomicLong();
        AtomicLong reads = new AtomicLong();
        List<CompletableFuture<Void>> readers = new ArrayList<>();
        for (int reader = 0; reader < 3; reader++) {
            java.util.Random random = new java.util.Random(reader);
            readers.add(CompletableFuture.runAsync(() -> readUntil(log, published, reads, random)));
        }
        List<Entry> model = new ArrayList<>();
        java.util.Random random = new java.util.Random(99);
        for (int round = 1; round <= 600 || (reads.get() == 0 && allRunning(readers)); round++) {
            if (random.nextInt(10) == 0 && model.size() > log.firstIndex() + 3) {
                int truncationIndex = Math.max((int) log.firstIndex(), model.size() - random.nextInt(300));
                published.set(truncationIndex - 1);
                log.truncateFrom(truncationIndex);
                model = new ArrayList<>(model.subList(0, truncationIndex - 1));
            }
            List<Entry> more = entriesAfter(model, 1 + random.nextInt(20), round, random.nextInt(200));
            log.append(more);
            model.addAll(more);
            published.set(model.size());
            if (random.nextInt(20) == 0) {
                truncatePrefix(log, model.size() - 400);
            }
        }
        published.set(-1);
        for (CompletableFuture<Void> reader : readers) {
            reader.get();
        }
        assertThat(reads.get()).isPositive();
        assertThat(log.read(log.firstIndex(), model.size(), 1 << 24))
                .isEqualTo(model.subList((int) log.firstIndex() - 1, model.size()));
        log.close();
    }

    private static boolean allRunning(List<CompletableFuture<Void>> readers) {
        return readers.stream().noneMatch(CompletableFuture::isDone);
    }

    private static void readUntil(SegmentedLog log, AtomicLong published, AtomicLong reads, java.util.Random random) {
        for (long last = 0; last >= 0; last = published.get()) {
            if (last < 2) {
                continue;
            }
            long from = Math.max(1, last - random.nextInt(500));
            try {
                List<Entry> found = log.read(from, last, 1 + random.nextInt(10_000));
                for (int i = 0; i < found.size(); i++) {
                    Entry entry = found.get(i);
                    assertThat(entry.index()).isEqualTo(from + i);
                    assertThat(i == 0 || found.get(i - 1).term() <= entry.term())
                            .isTrue();
                    if (entry.payload().sizeBytes() > 0) { // the payload depends on the term
                        long base = java.nio.ByteBuffer.wrap(entry.payload().toByteArray())
                                .getLong();
                        Entry expected = data(
                                entry.index(),
                                entry.term(),
                                base,
                                (int) (1 + entry.index() % 3),
                                entry.payload().sizeBytes() - 61);
                        assertThat(entry).isEqualTo(expected);
                    }
                }
                reads.incrementAndGet();
            } catch (EntriesUnavailableException unavailable) {
                assertThat(unavailable).hasMessageContaining("log");
            } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        }
    }
}
