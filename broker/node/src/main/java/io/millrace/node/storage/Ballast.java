package io.millrace.node.storage;

import io.millrace.common.net.PeriodicTask;
import io.millrace.node.config.DiskReserve;
import io.millrace.raft.journal.JournalFreeSpace;
import io.millrace.raft.log.redo.RedoLog;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file that occupies space in the data directory, and is deleted when something else has filled the disk. The broker
 * then has enough space to keep running, so that topics can still be read and deleted.
 */
public final class Ballast implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Ballast.class);
    private static final String FILE = "ballast";
    private static final long SIZE_BYTES_MIN = 3 * JournalFreeSpace.BYTES_MIN;
    private static final long RELEASE_BELOW_BYTES = JournalFreeSpace.BYTES_MIN + (4 << 20);

    /** The start of a broker should not compete with this write. */
    private static final Duration FIRST_CHECK_DELAY = Duration.ofSeconds(5);

    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("ballast").daemon().factory());

    /** Creates and deletes the file as the free space changes, until this is closed. */
    public void maintain(Path directory, DiskReserve reserve) {
        var _ = PeriodicTask.retrying("ballast", () -> update(directory, reserve))
                .start(thread, FIRST_CHECK_DELAY, Duration.ofSeconds(1));
    }

    private static void update(Path directory, DiskReserve reserve) {
        Path file = directory.resolve(FILE);
        long freeBytes = directory.toFile().getUsableSpace();
        long sizeBytes = sizeFor(freeBytes, reserve);
        if (freeBytes < RELEASE_BELOW_BYTES) {
            release(directory);
        } else if (reserve.bytes() > 0 && file.toFile().length() < sizeBytes) {
            byte[] block = new byte[64 << 10];
            ThreadLocalRandom.current().nextBytes(block); // a file system may compress zeros
            try (OutputStream out = Files.newOutputStream(file)) {
                for (long written = 0; written < sizeBytes; written += block.length) {
                    out.write(block);
                }
            } catch (IOException e) {
                LOG.debug("Cannot write {}", file, e); // ProgressMonitor reports a disk that fails
            }
        }
    }

    /** Unless the disk is too small, the file also covers the frames that the redo log has yet to write to segments. */
    static long sizeFor(long freeBytes, DiskReserve reserve) {
        long affordable = freeBytes / 2 - reserve.bytes();
        long wanted = SIZE_BYTES_MIN + RedoLog.UNWRITTEN_BYTES_MAX;
        if (affordable > wanted) {
            return wanted;
        }
        return affordable > SIZE_BYTES_MIN ? SIZE_BYTES_MIN : 0;
    }

    /** Deletes the file, if it exists. */
    static void release(Path directory) {
        if (directory.resolve(FILE).toFile().delete()) {
            LOG.warn("The disk of {} is full, so its ballast file was deleted. Free space now", directory);
        }
    }

    @Override
    public void close() {
        thread.shutdown();
    }
}
