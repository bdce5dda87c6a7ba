package io.millrace.copy.backup;

import io.millrace.copy.CopyException;
import io.millrace.copy.CopyListener;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.TopicPartition;
import java.util.concurrent.TimeUnit;

/** The counter, throttle and progress output of one run. Not thread-safe. */
public final class TransferProgress {
    private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final CopyListener listener;
    private final long bytesPerSecond;
    private long records;
    private long bytes;
    private long reportedNanos = System.nanoTime();
    private long resumedNanos = System.nanoTime();

    public TransferProgress(CopyListener listener, long bytesPerSecond) {
        this.listener = listener;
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
            throw new CopyException("interrupted while copying " + partition);
        }
        resumedNanos = System.nanoTime();
        if (resumedNanos - reportedNanos >= REPORT_NANOS) {
            reportedNanos = resumedNanos;
            listener.onProgress("copied " + total() + "; " + partition + " is at offset " + offset + " of " + end);
        }
    }

    public String total() {
        return CopyListener.count(records, "record") + " (" + ByteSize.format(bytes) + ")";
    }
}
