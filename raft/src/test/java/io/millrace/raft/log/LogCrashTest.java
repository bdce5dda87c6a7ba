package io.millrace.raft.log;

import static io.millrace.raft.log.LogFixtures.entriesAfter;
import static io.millrace.raft.log.LogFixtures.open;
import static io.millrace.raft.log.LogFixtures.snapshotOf;
import static io.millrace.raft.log.LogFixtures.truncatePrefix;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.log.segment.EntryFrame;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.snapshot.Snapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests of log recovery after crashes and disk corruption. */
@Tag("slow")
class LogCrashTest {
    private static final String FIRST = "00000000000000000001.log";
    private static final LogSettings ONE_SEGMENT = new LogSettings(1 << 20, 300, 0);

    private static List<Entry> readAll(SegmentedLog log) throws IOException {
        return log.read(log.firstIndex(), Long.MAX_VALUE, Integer.MAX_VALUE);
    }

    @Test
    void unsyncedTailTruncatedAtAnyByteLosesOnlyThatTail() throws IOException {
        List<Entry> synced = entriesAfter(List.of(), 4, 1, 20);
        List<Entry> tail = entriesAfter(synced, 4, 1, 20);
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = open(storage, ONE_SEGMENT);
        log.append(synced);
        log.sync();
        int syncedEnd = (int) log.sizeBytes();
        log.append(tail);
        int end = (int) log.sizeBytes();
        List<Entry> everything = concat(synced, tail);
        for (int size = syncedEnd; size <= end; size++) {
            SimulatedStorage truncated = storage.copy();
            truncated.truncateExternally(FIRST, size);
            try (SegmentedLog after = open(truncated, ONE_SEGMENT)) {
                List<Entry> found = readAll(after);
                assertThat(found).isEqualTo(everything.subList(0, found.size()));
                assertThat(found.size()).isGreaterThanOrEqualTo(synced.size());
                List<Entry> more = entriesAfter(found, 3, 2, 20);
                after.append(more);
                assertThat(readAll(after)).isEqualTo(concat(found, more));
            }
        }
    }

    @Test
    void truncatedSyncedLogFailsToOpen() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = open(storage, ONE_SEGMENT);
        log.append(entriesAfter(List.of(), 8, 1, 20));
        log.close();
        int end = storage.contentOf(FIRST).length - EntryFrame.HEADER_BYTES;
        for (int size = SegmentHeader.BYTES; size < end; size++) {
            SimulatedStorage truncated = storage.copy();
            truncated.truncateExternally(FIRST, size);
            assertThatThrownBy(() -> open(truncated, ONE_SEGMENT)).isInstanceOf(LogCorruptedException.class);
        }
    }

    @Test
    void anyBitFlipInSyncedLogIsDetected() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 8, 1, 20);
        for (boolean indexed : List.of(false, true)) {
            SimulatedStorage storage = new SimulatedStorage();
            SegmentedLog log = open(storage, ONE_SEGMENT);
            log.append(entries.subList(0, 4));
            log.sync();
            log.append(entries.subList(4, 8));
            log.sync();
            int end = (int) log.sizeBytes();
            if (indexed) {
                log.close();
            } else {
                storage.kill();
            }
            for (int position = 0; position < end; position++) {
                SimulatedStorage flipped = storage.copy();
                flipped.flipBit(FIRST, position, position % 8);
                boolean isPadding = position >= 44 && position < SegmentHeader.BYTES;
                boolean rejected = false;
                try (SegmentedLog after = open(flipped, ONE_SEGMENT)) {
                    assertThat(readAll(after)).isEqualTo(entries);
                } catch (LogCorruptedException e) {
                    rejected = true;
                    assertThat(e.file()).isEqualTo(FIRST);
                    assertThat(e).hasMessageContaining("damaged");
                }
                assertThat(rejected).as("byte %s", position).isEqualTo(!isPadding);
            }
        }
    }

    @Test
    void bitFlipInSealedSegmentIsDetectedWithAndWithoutIndex() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 40, 1, 100);
        SimulatedStorage storage = new SimulatedStorage();
        try (SegmentedLog log = open(storage)) {
            log.append(entries);
        }
        int size = storage.contentOf(FIRST).length;
        for (int position = 0; position < size; position += 3) {
            for (boolean indexed : List.of(true, false)) {
                SimulatedStorage flipped = storage.copy();
                if (!indexed) {
                    flipped.delete("00000000000000000001.index");
                }
                flipped.flipBit(FIRST, position, position % 8);
                boolean isPadding = position >= 44 && position < SegmentHeader.BYTES;
                boolean rejected = false;
                try (SegmentedLog after = open(flipped)) {
                    assertThat(readAll(after)).isEqualTo(entries);
                } catch (LogCorruptedException e) {
                    rejected = true;
                }
                assertThat(rejected).as("byte %s", position).isEqualTo(!isPadding);
            }
        }
    }

    @Test
    void corruptOrMissingIndexIsRebuilt() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 40, 1, 100);
        SimulatedStorage storage = new SimulatedStorage();
        try (SegmentedLog log = open(storage)) {
            log.append(entries);
        }
        for (String name : storage.list()) {
            if (!SegmentIndex.isFileName(name)) {
                continue;
            }
            byte[] original = storage.contentOf(name);
            for (int position = -1; position < original.length; position++) {
                SimulatedStorage flipped = storage.copy();
                if (position < 0) {
                    flipped.delete(name);
                } else if (position % 2 == 0) {
                    flipped.flipBit(name, position, position / 2 % 8);
                } else {
                    flipped.truncateExternally(name, position);
                }
                try (SegmentedLog after = open(flipped)) {
                    assertThat(readAll(after)).isEqualTo(entries);
                    assertThat(after.indexOfOffset(after.nextOffset() - 1)).isGreaterThan(30);
                }
                assertThat(flipped.contentOf(name)).isEqualTo(original);
            }
        }
    }

    @Test
    void invalidSegmentHeaderIsCorruptionOnlyIfSegmentHasFrames() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        List<Entry> entries = entriesAfter(List.of(), 40, 1, 100);
        try (SegmentedLog log = open(storage)) {
            log.append(entries);
        }
        String next = SegmentHeader.fileName(41);
        for (int size = 0; size < SegmentHeader.BYTES; size++) {
            SimulatedStorage torn = storage.copy();
            StorageFile file = torn.create(next);
            file.write(java.nio.ByteBuffer.wrap(new byte[] {'M', 'L', 'O', 'G'}), 0);
            file.write(java.nio.ByteBuffer.wrap(new byte[2_000]), size);
            try (SegmentedLog after = open(torn)) {
                assertThat(readAll(after)).isEqualTo(entries);
                after.append(entriesAfter(entries, 40, 2, 100));
                assertThat(readAll(after)).hasSize(80);
            }
        }
        SimulatedStorage used = storage.copy();
        used.flipBit(used.list().get(used.list().size() - 1), 9, 1);
        assertThatThrownBy(() -> open(used)).isInstanceOf(LogCorruptedException.class);
    }

    @Test
    void missingSegmentIsCorruption() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        try (SegmentedLog log = open(storage)) {
            log.append(entriesAfter(List.of(), 60, 1, 100));
        }
        List<String> segments =
                storage.list().stream().filter(SegmentHeader::isFileName).toList();
        storage.delete(segments.get(1));
        assertThatThrownBy(() -> open(storage)).isInstanceOf(LogCorruptedException.class);
    }

    @Test
    void frameCopiedIntoPayloadIsNotTreatedAsFrame() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        SegmentedLog log = open(storage, ONE_SEGMENT);
        List<Entry> first = entriesAfter(List.of(), 3, 1, 50);
        log.append(first);
        log.sync();
        // A batch that contains the segment's own bytes, as if the broker's files were backed up to one of its topics.
        byte[] copy = storage.contentOf(FIRST);
        byte[] batch = LogFixtures.batch(log.nextOffset(), 1, 0, copy.length, 1);
        System.arraycopy(copy, 0, batch, 61, copy.length);
        int end = (int) log.sizeBytes();
        log.append(List.of(
                new Entry(4, 1, io.millrace.raft.model.EntryType.DATA, io.millrace.raft.model.Payload.wrap(batch))));
        storage.flipBit(FIRST, end + 5, 1); // simulates a torn header of entry 4
        storage.kill();
        try (SegmentedLog after = open(storage, ONE_SEGMENT)) {
            assertThat(readAll(after)).isEqualTo(first);
        }
    }

    /**
     * Runs random appends, syncs, truncations and reopens, and crashes at an arbitrary disk operation. Entries that
     * were synced and not truncated must survive unchanged, and truncated entries must not reappear.
     */
    @Test
    void syncedEntriesSurviveCrashAtAnyOperation() throws IOException {
        for (int seed = 0; seed < 5_000; seed++) {
            Random random = new Random(seed);
            SimulatedStorage storage = new SimulatedStorage();
            List<Entry> durable = List.of();
            List<Entry> written = List.of();
            long firstIndex = 1;
            for (int run = 0; run < 4; run++) {
                RunOutcome outcome;
                try {
                    storage.haltAfter(random.nextInt(10) == 0 ? random.nextInt(6) : random.nextInt(120));
                    outcome = runUntilCrash(storage, random, durable, written, firstIndex);
                } catch (AssertionError | IOException | RuntimeException e) {
                    throw new AssertionError("seed " + seed + ", life " + run, e);
                }
                durable = outcome.durable();
                written = outcome.written();
                firstIndex = outcome.firstIndex();
                if (random.nextInt(4) == 0) {
                    storage.kill();
                } else {
                    storage.crash(random);
                }
            }
        }
    }

    /**
     * The expected state of the log after one run.
     *
     * @param durable the entries, from index 1, that must be present
     * @param written the entries, from index 1, that may be present, including the durable ones
     * @param firstIndex the log must not start after this index
     */
    private record RunOutcome(List<Entry> durable, List<Entry> written, long firstIndex) {}

    private static RunOutcome runUntilCrash(
            SimulatedStorage storage, Random random, List<Entry> durableBefore, List<Entry> writtenBefore, long first)
            throws IOException {
        List<Entry> durable = durableBefore;
        List<Entry> written = writtenBefore;
        long firstIndex = first;
        SegmentedLog log;
        try {
            log = open(storage);
        } catch (LogCorruptedException e) {
            throw e;
        } catch (IOException halted) {
            return new RunOutcome(durable, written, firstIndex);
        }
        long last = log.lastPosition().index();
        assertThat(last).isBetween((long) durable.size(), (long) written.size());
        assertThat(log.firstIndex()).isLessThanOrEqualTo(firstIndex);
        assertThat(readAll(log)).isEqualTo(written.subList((int) log.firstIndex() - 1, (int) last));
        if (log.firstIndex() > 1) {
            assertThat(log.startSnapshot()).contains(snapshotOf(written.subList(0, (int) log.firstIndex() - 1)));
        }
        List<Entry> present = new ArrayList<>(written.subList(0, (int) last));
        durable = List.copyOf(present); // opening makes everything durable
        written = durable;
        try {
            for (int step = 0; step < 40; step++) {
                int choice = random.nextInt(20);
                if (choice < 10) {
                    long term = present.isEmpty()
                            ? 1
                            : present.get(present.size() - 1).term();
                    List<Entry> more =
                            entriesAfter(present, random.nextInt(6), term + random.nextInt(2), random.nextInt(400));
                    written = concat(present, more);
                    log.append(more);
                    present = new ArrayList<>(written);
                } else if (choice < 15) {
                    log.sync();
                    durable = List.copyOf(present);
                } else if (choice < 18 && present.size() >= log.firstIndex()) {
                    int truncated = Math.max((int) log.firstIndex(), present.size() - random.nextInt(25));
                    durable = durable.subList(0, Math.min(durable.size(), truncated - 1));
                    log.truncateFrom(truncated);
                    present = new ArrayList<>(present.subList(0, truncated - 1));
                    written = List.copyOf(present);
                    durable = written;
                } else if (choice == 18) {
                    int keep = Math.max(1, present.size() - random.nextInt(30));
                    firstIndex = Math.max(firstIndex, keep);
                    truncatePrefix(log, keep);
                } else if (random.nextInt(3) == 0) {
                    log.close();
                    durable = List.copyOf(present);
                    log = open(storage);
                }
            }
        } catch (LogCorruptedException e) {
            throw e;
        } catch (IOException halted) {
            assertThat(halted).hasMessageContaining("halted");
        }
        return new RunOutcome(durable, written, firstIndex);
    }

    /**
     * A replica that mistook a partly deleted log for a complete one could vote for a candidate that lacks acknowledged
     * entries.
     */
    @Test
    void partlyDeletedLogDoesNotExist() throws IOException {
        for (int seed = 0; seed < 60; seed++) {
            SimulatedStorage storage = new SimulatedStorage();
            SegmentedLog log = open(storage);
            log.append(entriesAfter(List.of(), 60, 5, 10));
            log.close();
            storage.haltAfter(seed / 2);
            try {
                SegmentedLog.delete(storage);
            } catch (IOException halted) {
                assertThat(halted).hasMessageContaining("halted");
            }
            storage.crash(new Random(seed));
            if (SegmentedLog.exists(storage)) {
                assertThat(open(storage).lastPosition().index())
                        .as("seed %s", seed)
                        .isEqualTo(60);
            }
        }
    }

    @Test
    void resetIsAtomicUnderCrashAtAnyOperation() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
        for (int seed = 0; seed < 1_200; seed++) {
            Random random = new Random(seed);
            SimulatedStorage storage = new SimulatedStorage();
            SegmentedLog log = open(storage);
            log.append(entries);
            log.sync();
            if (seed % 2 == 0) {
                truncatePrefix(log, 20);
            }
            LogPosition before = log.start();
            Optional<Snapshot> beginning = log.startSnapshot();
            Snapshot snapshot = snapshotOf(entriesAfter(List.of(), 30 + seed % 60, 5, 10));
            storage.haltAfter(seed / 2 % 40);
            boolean done = true;
            try {
                log.reset(snapshot);
            } catch (IOException halted) {
                done = false;
            }
            storage.crash(random);
            SegmentedLog after = open(storage);
            if (done || !after.start().equals(before)) {
                assertThat(after.start()).as("seed %s", seed).isEqualTo(snapshot.position());
                assertThat(after.lastPosition()).isEqualTo(snapshot.position());
                assertThat(after.nextOffset()).isEqualTo(snapshot.nextOffset());
                assertThat(after.startSnapshot()).contains(snapshot);
            } else {
                assertThat(readAll(after)).isEqualTo(entries.subList((int) before.index(), 60));
                assertThat(after.startSnapshot()).isEqualTo(beginning);
            }
            assertThat(storage.list().stream().filter(name -> name.endsWith(".snapshot")))
                    .as("seed %s", seed)
                    .hasSizeLessThanOrEqualTo(1);
        }
    }

    /**
     * Regression test for a bug found by the simulator: recovery acted on an intent file that was not durable, and a
     * crash then lost the file.
     */
    @Test
    void resetIsAtomicAfterFailedFsyncKillAndCrash() throws IOException {
        List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
        Snapshot snapshot = snapshotOf(entriesAfter(List.of(), 80, 5, 10));
        for (int seed = 0; seed < 2_000; seed++) {
            SimulatedStorage storage = new SimulatedStorage();
            SegmentedLog log = open(storage);
            log.append(entries);
            log.sync();
            storage.failFlushAfter(seed % 5);
            try {
                log.reset(snapshot);
            } catch (IOException failed) {
                assertThat(failed).hasMessageContaining("Input/output error");
            }
            storage.kill();
            storage.haltAfter(seed / 5 % 20);
            try {
                open(storage);
            } catch (IOException halted) {
                assertThat(halted).hasMessageContaining("halted");
            }
            storage.crash(new Random(seed));
            SegmentedLog after = open(storage);
            if (after.start().index() > 0) {
                assertThat(after.lastPosition()).as("seed %s", seed).isEqualTo(snapshot.position());
                assertThat(after.startSnapshot()).contains(snapshot);
            } else {
                assertThat(readAll(after)).as("seed %s", seed).isEqualTo(entries);
            }
        }
    }

    /**
     * Regression test for a bug found by the simulator: after a failed fsync, a snapshot is readable but not on disk.
     */
    @Test
    void segmentsAreNotDeletedForNonDurableSnapshot() throws IOException {
        for (int seed = 0; seed < 50; seed++) {
            SimulatedStorage storage = new SimulatedStorage();
            List<Entry> entries = entriesAfter(List.of(), 60, 1, 100);
            SegmentedLog log = open(storage);
            log.append(entries);
            log.sync();
            storage.failFlushAfter(0);
            assertThatThrownBy(() -> truncatePrefix(log, 40)).isInstanceOf(IOException.class);
            storage.kill();
            SegmentedLog after = open(storage);
            long first = after.firstIndex();
            storage.crash(new Random(seed));
            assertThat(readAll(open(storage))).isEqualTo(entries.subList((int) first - 1, 60));
        }
    }

    @Test
    void anyBitFlipInStartSnapshotIsDetected() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        String name;
        try (SegmentedLog log = open(storage)) {
            log.append(entriesAfter(List.of(), 60, 1, 100));
            log.sync();
            truncatePrefix(log, 40);
            name = SnapshotFile.nameOf(log.start());
        }
        for (int position = 0; position < storage.contentOf(name).length; position++) {
            SimulatedStorage flipped = storage.copy();
            flipped.flipBit(name, position, position % 8);
            assertThatThrownBy(() -> open(flipped))
                    .isInstanceOf(LogCorruptedException.class)
                    .hasMessageContaining(name);
        }
        SimulatedStorage without = storage.copy();
        without.delete(name);
        assertThatThrownBy(() -> open(without)).isInstanceOf(LogCorruptedException.class);
    }

    private static List<Entry> concat(List<Entry> first, List<Entry> second) {
        List<Entry> both = new ArrayList<>(first);
        both.addAll(second);
        return List.copyOf(both);
    }
}
