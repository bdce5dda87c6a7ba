package io.millrace.benchmarks.machine;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Random;

/**
 * A measurement of a disk's durable write throughput. Three replicas that share the disk and fsync can reach at most
 * about a third of it.
 */
public final class DiskProbe {
    private static final int CHUNK_BYTES = 1024 * 1024;
    private static final Duration DURATION = Duration.ofSeconds(2);

    private DiskProbe() {}

    /**
     * Appends to a file in the directory with an fsync after each MiB, and returns the rate in millions of bytes per
     * second.
     */
    public static long megabytesPerSecond(Path directory) throws IOException {
        byte[] noise = new byte[CHUNK_BYTES];
        new Random(0).nextBytes(noise);
        ByteBuffer chunk = ByteBuffer.allocateDirect(CHUNK_BYTES).put(noise);
        try (FileChannel file = FileChannel.open(
                directory.resolve("disk-probe"),
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE)) {
            long start = System.nanoTime();
            while (System.nanoTime() - start < DURATION.toNanos()) {
                file.write(chunk.clear());
                file.force(false);
            }
            return file.size() * 1_000 / (System.nanoTime() - start);
        }
    }
}
