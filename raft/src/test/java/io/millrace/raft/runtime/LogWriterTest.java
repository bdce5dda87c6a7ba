package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.redo.RedoFixture;
import io.millrace.raft.log.redo.RedoLog;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

/** Tests when writes are fsynced and when they are reported as durable. */
public class LogWriterTest {
    private static final ActorTestKit KIT = ActorTestKit.create("writers", RaftFixtures.CONFIG);
    private static final long HOUR_MILLIS = 3_600_000;

    private final SimulatedStorage storage = new SimulatedStorage();
    private final TestProbe<LogWriter.Event> listener = KIT.createTestProbe();
    private final TestProbe<RaftCommand> member = KIT.createTestProbe();
    private final CompletableFuture<SegmentedLog> opened = new CompletableFuture<>();
    private long lastIndex;
    private RedoLog.@Nullable Handle redoHandle;
    /** The writer blocks in opening its log until this future completes. */
    private CompletableFuture<Boolean> opening = CompletableFuture.completedFuture(true);

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    private ActorRef<LogWriter.Command> writer(FlushPolicy policy) {
        var writer = KIT.spawn(LogWriter.create(new SimulatedLogLocation(), policy, listener.getRef(), nanos -> {}));
        listener.expectMessageClass(LogWriter.Absent.class);
        writer.tell(LogWriter.Create.INSTANCE);
        opened.complete(listener.expectMessageClass(LogWriter.Opened.class).log());
        return writer;
    }

    private static FlushPolicy policy(FlushPolicy.When when) {
        return switch (when) {
            case COMMIT -> FlushPolicy.COMMIT;
            case INTERVAL -> FlushPolicy.every(HOUR_MILLIS);
            case OS -> FlushPolicy.OS;
        };
    }

    /** Writes an entry and returns the number of fsyncs before it was reported as durable. */
    private int fsyncsFor(ActorRef<LogWriter.Command> writer, EntryType type) {
        return fsyncsFor(writer, OptionalLong.empty(), type);
    }

    private int fsyncsFor(ActorRef<LogWriter.Command> writer, OptionalLong truncateFrom, EntryType type) {
        int before = storage.flushes();
        lastIndex = truncateFrom.orElse(lastIndex + 1);
        writer.tell(new LogWriter.Write(7, truncateFrom, List.of(new Entry(lastIndex, 1, type, Payload.EMPTY))));
        assertThat(listener.expectMessageClass(LogWriter.Durable.class))
                .isEqualTo(new LogWriter.Durable(7, new LogPosition(lastIndex, 1)));
        return storage.flushes() - before;
    }

    @Test
    void commitPolicyFsyncsRecordsBeforeReportingThemDurable() {
        var writer = writer(FlushPolicy.COMMIT);
        assertThat(fsyncsFor(writer, EntryType.DATA)).isOne();
        assertThat(fsyncsFor(writer, EntryType.DATA)).isOne();
    }

    private RedoFixture useRedoLog() {
        RedoFixture redo = new RedoFixture(new SimulatedStorage(), name -> storage, 1 << 20, new Random(1));
        redoHandle = redo.handle("log");
        return redo;
    }

    @Test
    void appendsThatShareAnFsyncAreReportedOnce() {
        RedoFixture redo = useRedoLog();
        LogAppender appender = appender(writer(FlushPolicy.COMMIT));
        int before = storage.flushes();
        append(appender, 0, 1);
        append(appender, 0, 2);
        redo.commit();
        member.expectMessage(LogAppender.Logged.INSTANCE);
        member.expectNoMessage(Duration.ZERO);
        assertThat(appender.takeDurable()).isEqualTo(new LogWriter.Durable(0, new LogPosition(2, 1)));
        assertThat(storage.flushes()).isEqualTo(before);
    }

    private LogAppender appender(ActorRef<LogWriter.Command> writer) {
        return new LogAppender(opened.join(), writer, member.getRef());
    }

    private static void append(LogAppender appender, long epoch, long index) {
        appender.append(
                epoch, OptionalLong.empty(), List.of(new Entry(index, epoch + 1, EntryType.NOOP, Payload.EMPTY)), 0);
    }

    @Test
    void failedSharedAppendIsFsyncedInItsSegment() {
        RedoFixture redo = useRedoLog();
        LogAppender appender = appender(writer(FlushPolicy.COMMIT));
        int before = storage.flushes();
        redo.storage.failFlushAfter(0);
        append(appender, 0, 1);
        redo.commit();
        listener.expectMessage(new LogWriter.Durable(0, new LogPosition(1, 1)));
        member.expectNoMessage(Duration.ZERO);
        assertThat(storage.flushes()).isEqualTo(before + 1);
    }

    @Test
    void appendDoesNotOvertakeATruncationThatWaitsForTheWriter() {
        RedoFixture redo = useRedoLog();
        writer(FlushPolicy.COMMIT);
        TestProbe<LogWriter.Command> slowWriter = KIT.createTestProbe();
        LogAppender appender = appender(slowWriter.getRef());
        append(appender, 0, 1);
        appender.append(1, OptionalLong.of(1), List.of(new Entry(1, 2, EntryType.NOOP, Payload.EMPTY)), 0);
        append(appender, 1, 2); // Its index also follows the entry that is to be replaced.
        redo.commit();
        assertThat(appender.takeDurable()).isEqualTo(new LogWriter.Durable(0, new LogPosition(1, 1)));
        assertThat(slowWriter.receiveSeveralMessages(3))
                .filteredOn(LogWriter.Write.class::isInstance)
                .hasSize(2);
    }

    @Test
    void relaxedPolicyDoesNotUseTheRedoLog() {
        RedoFixture redo = useRedoLog();
        append(appender(writer(FlushPolicy.OS)), 0, 1);
        listener.expectMessage(new LogWriter.Durable(0, new LogPosition(1, 1)));
        assertThat(redo.commits).isEmpty();
    }

    /** Queues all commands while the writer is blocked, so that it finds them in its mailbox together. */
    private void sendTogether(FlushPolicy policy, LogWriter.Command... commands) {
        opening = new CompletableFuture<>();
        var writer = KIT.spawn(LogWriter.create(new SimulatedLogLocation(), policy, listener.getRef(), nanos -> {}));
        writer.tell(LogWriter.Create.INSTANCE);
        List.of(commands).forEach(writer::tell);
        opening.complete(true);
        listener.expectMessageClass(LogWriter.Absent.class);
        listener.expectMessageClass(LogWriter.Opened.class);
    }

    private static LogWriter.Write write(long epoch, OptionalLong truncateFrom, long index) {
        return new LogWriter.Write(
                epoch, truncateFrom, List.of(new Entry(index, epoch, EntryType.DATA, Payload.EMPTY)));
    }

    @Test
    void queuedEntriesAreWrittenTogether() {
        int count = 100;
        sendTogether(
                FlushPolicy.COMMIT,
                LongStream.rangeClosed(1, count)
                        .mapToObj(index -> write(1, OptionalLong.empty(), index))
                        .toArray(LogWriter.Command[]::new));
        listener.expectMessage(new LogWriter.Durable(1, new LogPosition(count, 1)));
        assertThat(storage.writes())
                .as("header, entries, preallocation, flush marker")
                .isLessThanOrEqualTo(4);
    }

    @Test
    void truncationRemovesEntriesQueuedBeforeIt() throws IOException {
        sendTogether(
                FlushPolicy.COMMIT,
                write(1, OptionalLong.empty(), 1),
                write(1, OptionalLong.empty(), 2),
                write(1, OptionalLong.empty(), 3),
                write(2, OptionalLong.of(2), 2));
        listener.expectMessage(new LogWriter.Durable(2, new LogPosition(2, 2)));
        assertThat(SegmentedLog.open(storage.copy(), LogSettings.DEFAULT, OffsetReader.withoutOffsets())
                        .read(1, 3, Integer.MAX_VALUE))
                .extracting(Entry::position)
                .containsExactly(new LogPosition(1, 1), new LogPosition(2, 2));
    }

    @Test
    void intervalFsyncDoesNotCoverAConfigurationAppendedAfterIt() throws IOException {
        Entry configuration = new Entry(1, 1, EntryType.CONFIGURATION, Payload.EMPTY);
        sendTogether(
                FlushPolicy.every(HOUR_MILLIS),
                new LogWriter.Write(1, OptionalLong.empty(), List.of(configuration)),
                LogWriter.FsyncTimeout.INSTANCE);
        listener.expectMessage(new LogWriter.Durable(1, configuration.position()));
        assertThat(lastAfterCrash()).isEqualTo(configuration.position());
    }

    private LogPosition lastAfterCrash() throws IOException {
        storage.crash(dropUnflushed());
        return SegmentedLog.open(storage, LogSettings.DEFAULT, OffsetReader.withoutOffsets())
                .lastPosition();
    }

    @Test
    void flushMarkerDistinguishesCorruptionOfTheLastEntryFromATornWrite() {
        var writer = writer(FlushPolicy.COMMIT);
        int count = 3;
        for (int i = 0; i < count; i++) {
            fsyncsFor(writer, EntryType.DATA);
        }
        int endOfLast = 64 + count * 41; // the segment header plus frames with empty payloads
        Await.untilAsserted(() -> {
            SimulatedStorage corrupted = storage.copy();
            corrupted.flipBit("00000000000000000001.log", endOfLast - 2, 0);
            assertThatExceptionOfType(LogCorruptedException.class)
                    .isThrownBy(() -> SegmentedLog.open(corrupted, LogSettings.DEFAULT, OffsetReader.withoutOffsets()));
        });
    }

    @Test
    void entriesThatFailToWriteAreNeverReportedDurable() {
        var writer = writer(FlushPolicy.OS);
        storage.failWriteAfter(0);
        writer.tell(write(1, OptionalLong.empty(), 1));
        assertThat(listener.expectMessageClass(LogWriter.Failed.class).problem())
                .contains("cannot write");
        listener.expectNoMessage();
    }

    @ParameterizedTest
    @EnumSource(value = FlushPolicy.When.class, mode = Mode.EXCLUDE, names = "COMMIT")
    void relaxedPoliciesDoNotFsyncRecords(FlushPolicy.When when) {
        var writer = writer(policy(when));
        for (int i = 0; i < 10; i++) {
            assertThat(fsyncsFor(writer, EntryType.DATA)).isZero();
        }
    }

    @ParameterizedTest
    @EnumSource
    void raftControlEntriesAndTruncationsAreAlwaysFsynced(FlushPolicy.When when) {
        var writer = writer(policy(when));
        assertThat(fsyncsFor(writer, EntryType.NOOP)).isOne();
        fsyncsFor(writer, EntryType.DATA);
        assertThat(fsyncsFor(writer, EntryType.CONFIGURATION)).isOne();
        fsyncsFor(writer, EntryType.DATA);
        int before = storage.flushes();
        fsyncsFor(writer, OptionalLong.of(2), EntryType.DATA); // truncates the configuration entry
        assertThat(storage.flushes()).isGreaterThan(before);
    }

    /** A trim is a TRUNCATE_PREFIX entry. The excluded types are records, and the entries that only describe them. */
    @ParameterizedTest
    @EnumSource(
            mode = Mode.EXCLUDE,
            names = {"DATA", "DIGEST", "TIME"})
    void controlEntrySurvivesAPowerLossUnderARelaxedPolicy(EntryType type) throws IOException {
        var writer = writer(FlushPolicy.OS);
        fsyncsFor(writer, EntryType.DATA);
        fsyncsFor(writer, type);
        assertThat(lastAfterCrash()).isEqualTo(new LogPosition(2, 1));
    }

    @ParameterizedTest
    @EnumSource
    void cleanShutdownFlushesEverything(FlushPolicy.When when) throws IOException {
        var writer = writer(policy(when));
        fsyncsFor(writer, EntryType.DATA);
        KIT.stop(writer);
        assertThat(lastAfterCrash()).isEqualTo(new LogPosition(1, 1));
    }

    @Test
    void intervalPolicyFsyncsOncePerInterval() {
        var writer = writer(FlushPolicy.every(50));
        int before = storage.flushes();
        fsyncsFor(writer, EntryType.DATA);
        Await.untilAsserted(() -> assertThat(storage.flushes()).isEqualTo(before + 1));
        fsyncsFor(writer, EntryType.DATA);
        Await.untilAsserted(() -> assertThat(storage.flushes()).isEqualTo(before + 2));
    }

    @Test
    void failedBackgroundFsyncIsFatal() {
        var writer = writer(FlushPolicy.every(1));
        storage.failFlushAfter(0);
        fsyncsFor(writer, EntryType.DATA);
        assertThat(listener.expectMessageClass(LogWriter.Failed.class).problem())
                .contains("cannot fsync");
        lastIndex++;
        writer.tell(new LogWriter.Write(
                7, OptionalLong.empty(), List.of(new Entry(lastIndex, 1, EntryType.DATA, Payload.EMPTY))));
        listener.expectNoMessage();
    }

    /** Returns a crash randomizer that discards everything not fsynced. */
    public static Random dropUnflushed() {
        return new Random() {
            @Override
            public int nextInt(int bound) {
                return 0;
            }

            @Override
            public boolean nextBoolean() {
                return false;
            }
        };
    }

    private final class SimulatedLogLocation implements LogWriter.LogLocation {
        @Override
        public LogWriter.Event open() {
            opening.join();
            return new LogWriter.Absent(DataLossDetector.LogState.NEVER_CREATED);
        }

        @Override
        public LogWriter.Opened create() throws IOException {
            SegmentedLog log = SegmentedLog.openShared(
                    storage,
                    LogSettings.DEFAULT,
                    OffsetReader.withoutOffsets(),
                    new Random()::nextLong,
                    redoHandle,
                    LogBound.NONE,
                    LogIdentity.NONE);
            return new LogWriter.Opened(log, true, Optional.empty());
        }

        @Override
        public void deleteProducerSnapshots() {}

        @Override
        public void quarantine() {
            throw new IllegalStateException("unexpected quarantine");
        }
    }
}
