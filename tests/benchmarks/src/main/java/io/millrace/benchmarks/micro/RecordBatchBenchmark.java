package io.millrace.benchmarks.micro;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;
import org.openjdk.jmh.infra.Blackhole;

/**
 * A benchmark of the operations that the producer, the broker's validation, the leader and the consumer perform on a
 * batch of 256 KiB.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
@Fork(2)
public class RecordBatchBenchmark {
    /** The size of each record's value in bytes. */
    @Param({"100", "1024"})
    public int recordBytes;

    private List<Bytes> values = List.of();
    private Bytes batch = Bytes.EMPTY;
    private byte[] owned = {};

    /** Builds the batch. */
    @Setup
    public void fill() {
        values = Batches.values(recordBytes);
        batch = Batches.full(values);
        owned = batch.toByteArray();
    }

    /** Builds a batch, as the producer does. */
    @Benchmark
    public Bytes build() {
        return Batches.full(values);
    }

    /** Validates a batch, as the receiving broker does. */
    @Benchmark
    public int validate() {
        RecordBatch read = RecordBatch.at(batch, 0);
        read.validate();
        return read.recordCount();
    }

    /** Assigns offsets, as the leader does. */
    @Benchmark
    public long assignOffsets() {
        return RecordBatches.assignOffsets(owned, 0, owned.length, 17, 3);
    }

    /** Decodes a batch, as the consumer does. */
    @Benchmark
    public void decode(Blackhole sink) {
        for (StoredRecord record : RecordBatch.at(batch, 0).records()) {
            sink.consume(record);
        }
    }
}
