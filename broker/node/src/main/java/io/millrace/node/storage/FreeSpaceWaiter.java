package io.millrace.node.storage;

import io.millrace.protocol.ByteSize;
import io.millrace.raft.journal.JournalFreeSpace;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Blocking waits for free disk space, for a broker that cannot run without writing. */
public final class FreeSpaceWaiter {
    private static final Logger LOG = LoggerFactory.getLogger(FreeSpaceWaiter.class);
    private static final Duration PAUSE_MIN = Duration.ofSeconds(1);
    private static final Duration PAUSE_MAX = Duration.ofSeconds(30);

    private static final long REQUIRED_BYTES = 2 * JournalFreeSpace.BYTES_MIN;

    private FreeSpaceWaiter() {}

    /**
     * Returns immediately if there is enough space to open a journal. Otherwise logs an error and waits like
     * {@link #await}.
     */
    public static void awaitStart(Path directory) throws InterruptedException {
        if (!hasFreeSpace(directory, JournalFreeSpace.BYTES_MIN)) {
            Ballast.release(directory);
        }
        if (!hasFreeSpace(directory, JournalFreeSpace.BYTES_MIN)) {
            LOG.error(
                    "The disk of {} is full; the broker will start when more than {} are free",
                    directory.toAbsolutePath().normalize(),
                    ByteSize.format(REQUIRED_BYTES));
            await(directory);
        }
    }

    /**
     * Deletes the {@link Ballast}, and waits until there is enough space to run and to delete data, which is less than the reserve. Always pauses before
     * the first check.
     */
    public static void await(Path directory) throws InterruptedException {
        Ballast.release(directory);
        Duration pause = PAUSE_MIN;
        do {
            Thread.sleep(pause.toMillis());
            pause = Collections.min(List.of(pause.multipliedBy(2), PAUSE_MAX));
        } while (!hasFreeSpace(directory, REQUIRED_BYTES));
    }

    private static boolean hasFreeSpace(Path directory, long bytes) {
        Path existing = directory.toAbsolutePath();
        while (!Files.exists(existing) && existing.getParent() != null) {
            existing = existing.getParent(); // the directory does not exist before the first start
        }
        try {
            FileStore store = Files.getFileStore(existing);
            // A read-only file system may report no free space. Waiting does not help, and the startup reports the
            // cause.
            return store.getUsableSpace() > bytes || store.isReadOnly();
        } catch (IOException e) {
            LOG.warn("Cannot determine the free disk space: {}", e.toString());
            return true; // the startup will report the cause
        }
    }
}
