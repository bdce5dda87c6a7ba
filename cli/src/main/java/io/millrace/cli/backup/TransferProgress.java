package io.millrace.cli.backup;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Text;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.TopicPartition;
import java.util.concurrent.TimeUnit;

/** The counter, throttle and progress output of one run. Not thread-safe. */
final class TransferProgress {
    private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final Console console;
    private final long bytesPerSecond;
    private long records;
    private long bytes;
    private long reportedNanos = System.nanoTime();
    private long resumedNanos = System.nanoTime();

    TransferProgress(Console console, long bytesPerSecond) {
        this.console = console;
        this.bytesPerSecond = bytesPerSecond;
    }

    /** Counts a batch, and sleeps as long as the throttle requires. */
    void add(int batchRecords, long batchBytes, TopicPartition partition, long offset, long end) {
        records += batchRecords;
        bytes += batchBytes;
        try {
            TimeUnit.NANOSECONDS.sleep((long) (1e9 * batchBytes / bytesPerSecond) - (System.nanoTime() - resumedNanos));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException("interrupted while copying " + partition);
        }
        resumedNanos = System.nanoTime();
        if (resumedNanos - reportedNanos >= REPORT_NANOS) {
            reportedNanos = resumedNanos;
            console.err().println("copied " + total() + "; " + partition + " is at offset " + offset + " of " + end);
        }
    }

    String total() {
        return Text.records(records) + " (" + ByteSize.format(bytes) + ")";
    }
}
