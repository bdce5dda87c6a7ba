package io.millrace.raft.log.redo;

import static io.millrace.raft.log.LogFixtures.entriesAfter;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.LogFixtures;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.log.table.LossMark;
import io.millrace.raft.log.table.LowerBound;
import io.millrace.raft.log.table.ReplicaTable;
import io.millrace.raft.log.table.RowKind;
import io.millrace.raft.model.Entry;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs logs that share a redo log under disk faults, kills and power failures. No durable entry may be lost, and no
 * truncated entry may return. The replica table must never report a loss after these faults. In the end, the process
 * is killed and files are cut, and the table must report each log that is now too short. A failure names its seed.
 */
class RedoSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(3_000, 47, 7653);
    private static final LogSettings SETTINGS = new LogSettings(8_000, 500, 1_024);

    /** Each log has its own disk, so a seed has the same result in any order of the flushes. */
    private static final Executor PARALLEL_FLUSHES = RedoLog.flushExecutor(6);

    private static final String LOST = "a durable entry was lost";
    private static final String RETURNED = "a truncated entry has returned";

    private static final String FALSE_ALARM = "the replica table has reported a loss that did not happen";
    private static final String UNNOTICED = "the replica table has missed a loss";

    /** A planted bug, with the violation that the simulation must report for it. */
    enum Bug {
        NONE(""),
        NO_REPLAY(LOST),
        DURABLE_BEFORE_COMMIT(LOST),
        TRUNCATION_WITHOUT_BARRIER(RETURNED),
        ROW_RAISED_BEFORE_FSYNC(FALSE_ALARM),
        ROW_NOT_LOWERED(FALSE_ALARM),
        NO_TABLE(UNNOTICED);

        final String violation;

        Bug(String violation) {
            this.violation = violation;
        }
    }

    @Test
    @Tag("seeds")
    void durableEntriesSurviveAndTruncatedOnesStayAway() {
        for (int seed : SEEDS) {
            assertThatCode(() -> new Simulation(seed, Bug.NONE).run())
                    .as("seed %s", seed)
                    .doesNotThrowAnyException();
        }
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void findsPlantedBug(Bug bug) {
        assertThat(IntStream.range(0, 150).mapToObj(seed -> catchThrowable(() -> new Simulation(seed, bug).run())))
                .anySatisfy(thrown ->
                        assertThat(thrown).isInstanceOf(AssertionError.class).hasMessageContaining(bug.violation));
    }

    private static final class Simulation {
        final Random random;
        final Bug bug;
        final List<Replica> replicas = List.of(new Replica("0"), new Replica("1"), new Replica("2"));
        final SimulatedStorage redoStorage = new SimulatedStorage();
        final SimulatedStorage tableStorage = new SimulatedStorage();
        RedoFixture redo;

        Simulation(int seed, Bug bug) throws IOException {
            this.random = new Random(seed);
            this.bug = bug;
            ReplicaTable table = ReplicaTable.read(tableStorage);
            table.flush();
            this.redo = new RedoFixture(redoStorage, this::storageOf, table, 100_000, random);
        }

        void run() throws IOException {
            for (int life = 0; life < 6; life++) {
                redo.flushes = life % 2 == 0 ? Runnable::run : PARALLEL_FLUSHES;
                for (Replica replica : replicas) {
                    replica.open();
                }
                for (int steps = random.nextInt(120); steps > 0; steps--) {
                    step();
                }
                restart();
            }
            killAndCutFiles();
        }

        void killAndCutFiles() throws IOException {
            for (int steps = 0; steps < 100; steps++) {
                replicas.get(random.nextInt(replicas.size())).step();
                redo.commit();
            }
            disks().forEach(SimulatedStorage::kill);
            cutNewest(redoStorage, ".redo");
            replicas.forEach(replica -> cutNewest(replica.storage, ".log"));
            ReplicaTable table = ReplicaTable.read(tableStorage);
            RedoReplay.run(redoStorage, RedoFixture.logsOf(name -> Optional.of(storageOf(name)), "0", "1", "2"), table);
            redo = new RedoFixture(redoStorage, this::storageOf, table, 100_000, random);
            for (Replica replica : replicas) {
                replica.assertAnyLossIsNoticed();
            }
        }

        void cutNewest(SimulatedStorage disk, String suffix) {
            disk.list().stream()
                    .filter(name -> name.endsWith(suffix))
                    .max(Comparator.naturalOrder())
                    .filter(name -> random.nextBoolean())
                    .ifPresent(name -> disk.truncateExternally(name, random.nextInt(disk.contentOf(name).length + 1)));
        }

        void step() throws IOException {
            int choice = random.nextInt(100);
            if (choice < 25) {
                redo.commit();
            } else if (choice < 27) {
                redo.log.checkpoint();
            } else if (choice < 30) {
                injectFault();
            } else if (choice < 33) {
                var _ = catchThrowable(redo.table::flush);
            } else {
                replicas.get(random.nextInt(replicas.size())).step();
            }
        }

        List<SimulatedStorage> disks() {
            return Stream.concat(
                            Stream.of(redoStorage, tableStorage),
                            replicas.stream().map(replica -> replica.storage))
                    .toList();
        }

        Storage storageOf(String name) {
            return replicas.get(Integer.parseInt(name)).storage;
        }

        void injectFault() {
            SimulatedStorage disk = disks().get(random.nextInt(disks().size()));
            switch (random.nextInt(3)) {
                case 0 -> disk.failFlushAfter(random.nextInt(2));
                case 1 -> disk.failWriteAfter(random.nextInt(3));
                default -> disk.haltAfter(random.nextInt(8));
            }
        }

        void restart() throws IOException {
            ReplicaTable table;
            while (true) {
                boolean losesPower = random.nextInt(3) > 0;
                disks().forEach(losesPower ? disk -> disk.crash(random) : SimulatedStorage::kill);
                boolean hasFault = random.nextBoolean();
                if (hasFault) {
                    injectFault();
                }
                try {
                    table = ReplicaTable.read(tableStorage);
                    assertThat(table.damage()).as(FALSE_ALARM).isEmpty();
                    table.flush();
                    RedoReplay.run(
                            redoStorage,
                            RedoFixture.logsOf(
                                    name -> Optional.of(storageOf(name)).filter(any -> bug != Bug.NO_REPLAY),
                                    "0",
                                    "1",
                                    "2"),
                            table);
                    break;
                } catch (IOException e) {
                    if (!hasFault) {
                        throw e;
                    }
                }
            }
            disks().forEach(SimulatedStorage::clearFaults);
            redo = new RedoFixture(redoStorage, this::storageOf, table, 100_000, random);
            replicas.forEach(replica -> replica.log = null);
        }

        /** A log and its model: it must hold a prefix of the entries, with at least the durable ones. */
        private final class Replica {
            final String name;
            final SimulatedStorage storage = new SimulatedStorage();
            final List<Entry> entries = new ArrayList<>();
            long durableIndex;
            long term = 1;

            @Nullable SegmentedLog log;

            final Queue<SegmentedLog.SharedAppend> pending = new ArrayDeque<>();

            Replica(String name) {
                this.name = name;
            }

            void open() throws IOException {
                open(name);
            }

            LogBound bound() {
                return bug == Bug.NO_TABLE ? LogBound.NONE : LogBound.in(redo.table, name);
            }

            SegmentedLog openFiles(String redoName) throws IOException {
                return storage.openLog(
                        SETTINGS, OffsetReader.recordBatches(), random::nextLong, redo.handle(redoName), bound());
            }

            void assertAnyLossIsNoticed() throws IOException {
                try {
                    if (openFiles(name).lastPosition().index() < durableIndex) {
                        assertThat(LossMark.read(storage)).as(UNNOTICED).isEqualTo(LossMark.SUSPECTED);
                    }
                } catch (LogCorruptedException noticed) {
                    // The log's own files have shown the damage.
                }
            }

            SegmentedLog open(String redoName) throws IOException {

                SegmentedLog opened = openFiles(redoName);
                int last = (int) opened.lastPosition().index();
                assertThat(last).as(LOST).isGreaterThanOrEqualTo((int) durableIndex);
                assertThat(last).as(RETURNED).isLessThanOrEqualTo(entries.size());
                assertThat(opened.read(opened.firstIndex(), last, Integer.MAX_VALUE))
                        .as(RETURNED)
                        .isEqualTo(entries.subList((int) opened.start().index(), last));
                assertThat(LossMark.read(storage)).as(FALSE_ALARM).isEqualTo(LossMark.NONE);
                keep(last);
                log = opened;
                pending.clear();
                return opened;
            }

            void keep(int count) {
                entries.subList(count, entries.size()).clear();
                durableIndex = count;
                term++;
            }

            void step() throws LogCorruptedException {
                try {
                    if (log == null) {
                        open();
                    } else {
                        change(log);
                    }
                } catch (LogCorruptedException e) {
                    throw e;
                } catch (IOException e) {
                    close();
                }
            }

            void change(SegmentedLog open) throws IOException {
                int choice = random.nextInt(100);
                if (choice < 8) {
                    truncate(open);
                } else if (choice < 11) {
                    close();
                } else if (choice < 13) {
                    open.roll();
                } else if (choice < 15
                        && entries.size() > open.start().index()) { // Raft installs only newer snapshots.
                    open.reset(LogFixtures.snapshotOf(entries));
                    keep(entries.size());
                } else if (choice < 17) {
                    durableIndex = 0;
                    open.delete();
                    log = null;
                    keep(0);
                } else if (choice < 22) {
                    open.writeFlushMarker();
                } else if (choice < 25) {
                    open.append(newEntries());
                    if (bug == Bug.ROW_RAISED_BEFORE_FSYNC) {
                        bound().onFlushed(open.lastPosition());
                    }
                } else if (choice < 29) {
                    open.writeShared();
                } else if (choice < 35) {
                    int skipped = (int) Math.max(open.start().index(), entries.size() - random.nextLong(12));
                    assertThat(open.read(skipped + 1L, entries.size(), Integer.MAX_VALUE))
                            .isEqualTo(entries.subList(skipped, entries.size()));
                } else if (choice < 60 || pending.isEmpty()) {
                    List<Entry> next = newEntries();
                    if (open.appendShared(next).map(pending::add).isEmpty()) {
                        open.append(next);
                        durableIndex = open.flush().index();
                    }
                } else if (pending.element().durable().isDone() || bug == Bug.DURABLE_BEFORE_COMMIT) {
                    complete(open, pending.remove());
                }
            }

            void complete(SegmentedLog open, SegmentedLog.SharedAppend append) throws IOException {

                if (append.durable().isCompletedExceptionally()) {
                    durableIndex = open.flush().index();
                    return;
                }

                if (append.last().term() == term) {
                    durableIndex = Math.max(durableIndex, append.last().index());
                }
            }

            /** Equal sizes are the worst case: an old frame then fits exactly after a new one. */
            List<Entry> newEntries() {
                List<Entry> next =
                        entriesAfter(entries, 1 + random.nextInt(3), term, random.nextInt(4) > 0 ? 200 : 900);
                entries.addAll(next);
                return next;
            }

            void truncate(SegmentedLog open) throws IOException {
                int kept = (int) Math.max(open.start().index(), entries.size() - 1L - random.nextInt(6));
                if (kept < entries.size()) {
                    SegmentedLog target = bug == Bug.TRUNCATION_WITHOUT_BARRIER ? open("0" + name) : open;
                    durableIndex = Math.min(durableIndex, kept);
                    LowerBound before = redo.table.row(RowKind.LOG, name).get();
                    target.truncateFrom(kept + 1L);
                    if (bug == Bug.ROW_NOT_LOWERED) {
                        redo.table.row(RowKind.LOG, name).set(before);
                    }
                    keep(kept);
                }
            }

            void close() {
                SegmentedLog open = log;
                log = null;
                try {
                    if (open != null) {
                        open.close();
                    }
                } catch (IOException e) {
                    // The next open checks the contents.
                }
            }
        }
    }
}
