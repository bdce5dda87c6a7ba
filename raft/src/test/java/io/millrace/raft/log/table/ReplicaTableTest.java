package io.millrace.raft.log.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.millrace.raft.log.SimulatedStorage;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The table by itself. {@code RedoSimulationTest} runs it together with the logs. */
class ReplicaTableTest {
    private final SimulatedStorage storage = new SimulatedStorage();
    private final ReplicaTable table;
    private final ReplicaTable.Row row;

    ReplicaTableTest() throws IOException {
        table = ReplicaTable.read(storage);
        row = table.row(RowKind.LOG, "a");
    }

    @BeforeEach
    void createFile() throws IOException {
        table.flush();
    }

    private static long stored(SimulatedStorage directory) throws IOException {
        ReplicaTable found = ReplicaTable.read(directory);
        assertThat(found.damage()).isEmpty();
        return found.row(RowKind.LOG, "a").get().position();
    }

    @Test
    void stagedRowsCostOneWriteAndNoFsyncAndSurviveAKill() throws IOException {
        int writes = storage.writes();
        int flushes = storage.flushes();
        for (String name : new String[] {"a", "b", "c"}) {
            table.row(RowKind.LOG, name).stageRaise(new LowerBound(1, 7));
        }
        table.writeStaged();
        storage.kill();

        assertThat(storage.writes()).isEqualTo(writes + 1);
        assertThat(storage.flushes()).isEqualTo(flushes);
        assertThat(stored(storage)).isEqualTo(7);
    }

    @Test
    void idleTableDoesNotUseTheDisk() throws IOException {
        storage.haltAfter(0);

        assertThat(catchThrowable(table::flush)).isNull();
    }

    @Test
    void everyTruncationAndEveryFlippedBitIsFoundOrHarmless() throws IOException {
        row.raise(new LowerBound(1, 7));
        row.raise(new LowerBound(1, 8));
        table.flush();
        for (int position = 0; position < storage.contentOf(ReplicaTable.FILE).length; position++) {
            SimulatedStorage cut = storage.copy();
            cut.truncateExternally(ReplicaTable.FILE, position);
            assertThat(ReplicaTable.read(cut).damage()).isPresent();

            SimulatedStorage flipped = storage.copy();
            flipped.flipBit(ReplicaTable.FILE, position, position % 8);
            if (ReplicaTable.read(flipped).damage().isEmpty()) {
                assertThat(stored(flipped)).isEqualTo(8);
            }
        }
    }

    @Test
    void nextFlushRepairsAFailedWriteOrFsync() throws IOException {
        storage.failWriteAfter(0);
        row.raise(new LowerBound(1, 7));
        table.flush();
        assertThat(stored(storage)).isEqualTo(7);

        storage.failFlushAfter(0);
        assertThatThrownBy(() -> row.lower(new LowerBound(1, 3))).isInstanceOf(IOException.class);
        row.lower(new LowerBound(1, 3));
        storage.crash(new Random(1));
        assertThat(stored(storage)).isEqualTo(3);
    }

    @Test
    void fileStaysSmallAndForgetsRemovedRows() throws IOException {
        for (int i = 1; i <= 20_000; i++) {
            ReplicaTable.Row shortLived = table.row(RowKind.LOG, "x".repeat(100) + i);
            shortLived.raise(new LowerBound(1, 1));
            shortLived.remove();
            row.raise(new LowerBound(1, i));
            if (i % 500 == 0) {
                table.flush();
                assertThat(storage.usedBytes()).isLessThan(2 * ReplicaTable.GROWTH_BYTES_MAX);
            }
        }
        table.close();

        assertThat(stored(storage)).isEqualTo(20_000);
        assertThat(ReplicaTable.read(storage).names(RowKind.LOG)).containsExactly("a");
        assertThat(storage.openFiles()).isZero();
    }
}
