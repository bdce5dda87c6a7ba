package io.millrace.benchmarks.micro;

import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/** A benchmark of single-entry appends to a log in {@code java.io.tmpdir}. Each iteration uses a new log. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
@Fork(2)
public class LogAppendBenchmark {
    /** The size of each entry in bytes. */
    @Param({"1024", "262144"})
    public int entryBytes;

    private Payload payload = Payload.EMPTY;

    @SuppressWarnings("NullAway.Init") // Set by open().
    private Storage storage;

    @SuppressWarnings("NullAway.Init") // Set by open().
    private SegmentedLog log;

    /** Creates an empty log. */
    @Setup(Level.Iteration)
    public void open() throws IOException {
        payload = Payload.wrap(Batches.values(entryBytes).get(0).toByteArray());
        storage = FileStorage.in(Files.createTempDirectory("millrace-log-benchmark"));
        log = SegmentedLog.open(storage, LogSettings.DEFAULT, OffsetReader.withoutOffsets());
    }

    /** Deletes the log. */
    @TearDown(Level.Iteration)
    public void delete() throws IOException {
        log.close();
        SegmentedLog.delete(storage);
    }

    /** Appends without an fsync. */
    @Benchmark
    public void append() throws IOException {
        log.append(List.of(new Entry(log.lastPosition().index() + 1, 1, EntryType.DATA, payload)));
    }

    /** Appends with an fsync. */
    @Benchmark
    public LogPosition appendAndSync() throws IOException {
        append();
        return log.sync();
    }
}
