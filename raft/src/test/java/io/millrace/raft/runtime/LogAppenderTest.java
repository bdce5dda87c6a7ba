package io.millrace.raft.runtime;

import static io.millrace.raft.log.LogFixtures.noop;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.redo.RedoFixture;
import io.millrace.raft.log.segment.LogIdentity;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.Entry;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LogAppenderTest {
    /** The simulator reaches this order in fewer than one of 2,000 seeds. */
    @Test
    void appendDoesNotOvertakeATruncationThatWaitsForTheWriter() throws IOException {
        SimulatedStorage storage = new SimulatedStorage();
        RedoFixture redo = new RedoFixture(new SimulatedStorage(), name -> storage, 1 << 20, new Random(1));

        SegmentedLog log = SegmentedLog.openShared(
                storage,
                LogSettings.DEFAULT,
                OffsetReader.recordBatches(),
                new Random()::nextLong,
                redo.handle("a"),
                LogBound.NONE,
                LogIdentity.NONE);
        TestInbox<LogWriter.Command> writer = TestInbox.create();
        LogAppender appender = new LogAppender(
                log, writer.getRef(), TestInbox.<RaftCommand>create().getRef());
        appender.append(0, OptionalLong.empty(), List.of(noop(1, 1), noop(2, 1)), 0);
        redo.commit();
        assertThat(writer.getAllReceived()).containsExactly(LogWriter.Shared.APPENDED);

        // Entry 3 would fit behind the old entry 2, which is still in the files.
        List<Entry> replacement = List.of(noop(2, 2));
        List<Entry> next = List.of(noop(3, 2));
        appender.append(1, OptionalLong.of(2), replacement, 0);
        appender.append(1, OptionalLong.empty(), next, 0);

        assertThat(writer.getAllReceived())
                .containsExactly(
                        new LogWriter.Write(1, OptionalLong.of(2), replacement),
                        new LogWriter.Write(1, OptionalLong.empty(), next));
    }
}
