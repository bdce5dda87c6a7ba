package io.millrace.benchmarks.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The writes of all processes that have reached a block device. The figure in {@code /proc/PID/io} is no substitute,
 * because it counts a whole folio of the page cache for each small write.
 */
public record DeviceUsage(long writtenBytes, long flushes) {
    private static final int WRITTEN_SECTORS = 6;
    private static final int FLUSHES = 15;
    private static final int SECTOR_BYTES = 512;

    /** Writes all dirty pages to disk. */
    public static void sync() throws IOException, InterruptedException {
        new ProcessBuilder("sync").start().waitFor();
    }

    /** Returns the usage of a directory's disk, or empty if it has no visible device, as on an overlay file system. */
    public static Optional<DeviceUsage> of(Path directory) throws IOException {
        Path device = Path.of(Files.getFileStore(directory).name());
        if (!device.startsWith("/dev") || !Files.exists(device)) {
            return Optional.empty();
        }
        Path block = Path.of("/sys/class/block").resolve(device.toRealPath().getFileName());
        // Linux counts flushes only for whole disks.
        return parse(Files.readString(block.resolve(Files.exists(block.resolve("partition")) ? "../stat" : "stat")));
    }

    /** Parses the format of the kernel's Documentation/block/stat.rst. Returns empty before Linux 5.5. */
    static Optional<DeviceUsage> parse(String stat) {
        long[] fields = Stream.of(stat.trim().split(" +", -1))
                .mapToLong(Long::parseLong)
                .toArray();
        return fields.length > FLUSHES
                ? Optional.of(new DeviceUsage(fields[WRITTEN_SECTORS] * SECTOR_BYTES, fields[FLUSHES]))
                : Optional.empty();
    }
}
