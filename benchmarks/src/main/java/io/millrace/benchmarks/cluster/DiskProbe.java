package io.millrace.benchmarks.cluster;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Random;

/** How much a disk makes durable. Three replicas that share it and wait for it take about a third of that, however good they are. */
final class DiskProbe {
    private static final int PIECE_BYTES = 1024 * 1024;
    private static final Duration LASTS = Duration.ofSeconds(2);

    private DiskProbe() {}

    /** Of a file in that directory that grows by a MiB at a time, each of which is forced; in millions of bytes a second. */
    static long megabytesPerSecond(Path directory) throws IOException {
        byte[] noise = new byte[PIECE_BYTES];
        new Random(0).nextBytes(noise);
        ByteBuffer piece = ByteBuffer.allocateDirect(PIECE_BYTES).put(noise);
        try (FileChannel file = FileChannel.open(
                directory.resolve("disk-probe"),
                StandardOpenOption.CREATE_NEW,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE)) {
            long start = System.nanoTime();
            while (System.nanoTime() - start < LASTS.toNanos()) {
                file.write(piece.clear());
                file.force(false);
            }
            return file.size() * 1_000 / (System.nanoTime() - start);
        }
    }
}
