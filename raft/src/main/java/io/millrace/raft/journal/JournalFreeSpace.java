package io.millrace.raft.journal;

import io.millrace.protocol.ByteSize;
import java.io.IOException;

/**
 * The free disk space required to open or write the journal. LevelDB writes to memory-mapped files and occasionally
 * compacts a few MiB. If the disk is full when a mapped page is written, the kernel kills the process with SIGBUS
 * instead of failing the write.
 */
public final class JournalFreeSpace {
    public static final long BYTES_MIN = 16L << 20;

    private JournalFreeSpace() {}

    /**
     * Checks that enough space is free.
     *
     * @throws IOException with the same message prefix as a write that fails with ENOSPC
     */
    static void check(long freeBytes) throws IOException {
        if (freeBytes < BYTES_MIN) {
            throw new IOException("No space left on device: " + ByteSize.format(freeBytes)
                    + " are free, but the journal requires at least " + ByteSize.format(BYTES_MIN));
        }
    }
}
