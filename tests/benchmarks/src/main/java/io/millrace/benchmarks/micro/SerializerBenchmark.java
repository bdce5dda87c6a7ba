package io.millrace.benchmarks.micro;

import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.transport.RaftMessageCodec;
import java.nio.ByteBuffer;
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

/** A benchmark of serializing and deserializing one AppendEntries message, as a peer connection does. */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Warmup(iterations = 3, time = 2)
@Measurement(iterations = 5, time = 2)
@Fork(2)
public class SerializerBenchmark {
    private static final int FRAME_BYTES = 4 << 20;

    /** The size of the message's only entry in bytes. */
    @Param({"1024", "262144"})
    public int entryBytes;

    private final ByteBuffer out = ByteBuffer.allocateDirect(FRAME_BYTES);
    private final ByteBuffer in = ByteBuffer.allocate(FRAME_BYTES);

    @SuppressWarnings("NullAway.Init") // Set by start().
    private Message message;

    /** Creates the message and its encoding. */
    @Setup
    public void start() {
        Entry entry = new Entry(9, 4, EntryType.DATA, Payload.wrap(new byte[entryBytes]));
        message = new Message.AppendRequest(new NodeId(1), new NodeId(2), 4, new LogPosition(8, 4), List.of(entry), 8);
        in.put(write().flip()).flip();
    }

    /** Serializes the message and copies it into a direct buffer, as the leader does. */
    @Benchmark
    public ByteBuffer write() {
        out.clear();
        RaftMessageCodec.toBuffers(message).forEach(out::put);
        return out;
    }

    /** Deserializes the message without copying its entry, as a follower does. */
    @Benchmark
    public Message read() {
        return RaftMessageCodec.readWithoutCopy(in.rewind());
    }
}
