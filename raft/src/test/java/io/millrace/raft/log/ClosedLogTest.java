package io.millrace.raft.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentHeader;
import io.millrace.raft.log.segment.SegmentIndex;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.model.Entry;
import io.millrace.raft.routing.TestMemberId;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ClosedLogTest {
    private static final LogIdentity IDENTITY = LogIdentity.of("ours", new TestMemberId(7, 1));
    private static final LogIdentity OTHER = LogIdentity.of("ours", new TestMemberId(8, 1));

    private final Random random = new Random(1);
    private final SimulatedStorage storage = new SimulatedStorage();

    private SegmentedLog open(SimulatedStorage directory, LogIdentity identity, LogBound bound) throws IOException {
        return SegmentedLog.openShared(
                directory, LogFixtures.SMALL, OffsetReader.recordBatches(), random::nextLong, null, bound, identity);
    }

    /** Returns the size of the closed log. */
    private long write(SimulatedStorage directory, LogIdentity identity, int entries) throws IOException {
        try (SegmentedLog log = open(directory, identity, LogBound.NONE)) {
            log.append(LogFixtures.entriesAfter(List.of(), entries, 1, 200));
            return log.sizeBytes();
        }
    }

    private void assertForeign(SimulatedStorage directory, LogIdentity expected, LogBound bound, String message) {
        assertThatThrownBy(() -> new ClosedLog(directory).checkIdentity(expected, bound))
                .isInstanceOfSatisfying(
                        LogCorruptedException.class,
                        e -> assertThat(e.isForeign()).isTrue())
                .hasMessageContaining(message);
    }

    @Test
    void logOfAnotherGroupBrokerOrClusterIsForeign() throws IOException {
        write(storage, IDENTITY, 3);

        new ClosedLog(storage).checkIdentity(IDENTITY, LogBound.NONE);
        assertForeign(storage, OTHER, LogBound.NONE, "topic with id 7 on broker 1.");
        assertForeign(storage, LogIdentity.of("ours", new TestMemberId(7, 2)), LogBound.NONE, "on broker 1.");
        assertForeign(storage, LogIdentity.of("theirs", new TestMemberId(7, 1)), LogBound.NONE, "of another cluster");
    }

    @Test
    void oneForeignSegmentIsEnough() throws IOException {
        SimulatedStorage other = new SimulatedStorage();
        write(storage, IDENTITY, 30);
        write(other, OTHER, 30);
        storage.restore(SegmentHeader.fileName(1), other);

        assertForeign(storage, IDENTITY, LogBound.NONE, "topic with id 8");
    }

    @Test
    void unidentifiedLogIsStampedWhereverThePowerFails() throws IOException {
        write(storage, LogIdentity.NONE, 3);
        for (int attempt = 0; attempt < 200; attempt++) {
            SimulatedStorage copy = storage.copy();
            copy.haltAfter(attempt % 5);
            try {
                open(copy, IDENTITY, LogBound.NONE).close();
            } catch (IOException halted) {
                // The next start must cope with what is left.
            }
            copy.crash(random);

            new ClosedLog(copy).checkIdentity(IDENTITY, LogBound.NONE);
            try (SegmentedLog log = open(copy, IDENTITY, LogBound.NONE)) {
                assertThat(log.read(1, 3, Integer.MAX_VALUE)).hasSize(3);
            }
            assertForeign(copy, OTHER, LogBound.NONE, "topic with id 7");
        }
    }

    @Test
    void unidentifiedLogMustEndAtItsSummary() throws IOException {
        LogBound bound = LogBound.in(ReplicaTable.read(new SimulatedStorage()), "a");
        write(storage, LogIdentity.NONE, 3);
        try (SegmentedLog log = open(storage, LogIdentity.NONE, bound)) {
            assertThat(bound.setSummary(log.lastPosition(), new byte[1])).isTrue();
        }
        new ClosedLog(storage).checkIdentity(IDENTITY, bound);
        storage.delete(SegmentIndex.fileName(1));
        new ClosedLog(storage).checkIdentity(IDENTITY, bound);

        for (int entries : List.of(2, 30)) {
            SimulatedStorage other = new SimulatedStorage();
            write(other, LogIdentity.NONE, entries);
            assertForeign(other, IDENTITY, bound, "ends at entry " + entries);
        }
    }

    @Test
    void cleanlyClosedLogMatchesItsSize() throws IOException {
        List<Entry> entries = LogFixtures.entriesAfter(List.of(), 60, 1, 200);
        for (int step = 0; step < 200; step++) {
            SegmentedLog log = open(storage, IDENTITY, LogBound.NONE);
            int last = (int) log.lastPosition().index();
            switch (random.nextInt(5)) {
                case 0 -> log.roll();
                case 1 -> log.truncateFrom(Math.max(1, last - random.nextInt(9)));
                case 2 -> log.sync();
                default -> log.append(entries.subList(last, Math.min(entries.size(), last + 3)));
            }
            long sizeBytes = log.sizeBytes();
            log.close();

            assertThat(new ClosedLog(storage).matches(IDENTITY, sizeBytes))
                    .as("step %s", step)
                    .isTrue();
        }
    }

    @Test
    void changedFilesDoNotMatch() throws IOException {
        long sizeBytes = write(storage, IDENTITY, 30);
        assertThat(new ClosedLog(storage).matches(OTHER, sizeBytes)).isFalse();
        assertThat(new ClosedLog(new SimulatedStorage()).matches(IDENTITY, sizeBytes))
                .isFalse();
        for (String name :
                storage.list().stream().filter(SegmentHeader::isFileName).toList()) {
            SimulatedStorage emptied = storage.copy();
            emptied.truncateExternally(name, 0);
            assertThat(new ClosedLog(emptied).matches(IDENTITY, sizeBytes)).isFalse();
        }
    }
}
