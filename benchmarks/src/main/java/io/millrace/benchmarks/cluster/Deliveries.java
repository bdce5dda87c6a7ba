package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.Load;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * The end-to-end latency of records, from their scheduled send time until they are processed. There is a single
 * partition, so the nth record processed is the nth record scheduled.
 */
final class Deliveries implements Load.Listener {
    private static final long PATIENCE_SECONDS = 60;
    private static final long MICROS_MAX = TimeUnit.MINUTES.toMicros(10);
    private static final long INTERVAL_NANOS = 1_000_000_000L / Driver.PACED_PER_SECOND;

    private final Histogram latencyMicros = new Histogram(MICROS_MAX, 3);
    private final Load.Listener meter;
    private final long measureFrom;
    private final long end;
    private volatile long firstDueNanos;
    private long handled;

    /**
     * Creates a recorder.
     *
     * @param measureFrom the number of the first record that is measured
     * @param end the total number of records
     * @param meter receives the start and end of the measurement
     */
    Deliveries(long measureFrom, long end, Load.Listener meter) {
        this.measureFrom = measureFrom;
        this.end = end;
        this.meter = meter;
    }

    @Override
    public void begins(long nanos) {
        firstDueNanos = nanos;
    }

    @Override
    public void measuringBegins() {
        meter.measuringBegins();
    }

    @Override
    public void measuringEnds() {
        meter.measuringEnds();
    }

    synchronized void handled(int bytes) {
        if (bytes == 0) {
            return;
        }
        long dueNanos = firstDueNanos + handled * INTERVAL_NANOS;
        if (handled++ >= measureFrom) {
            latencyMicros.recordValue(
                    Math.min(MICROS_MAX, TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - dueNanos)));
        }
        notifyAll();
    }

    /** Waits until all records are processed, and returns their latencies. */
    synchronized Histogram latencyMicros() throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
        while (handled < end) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("timed out after " + handled + " of " + end + " records were processed");
            }
            TimeUnit.SECONDS.timedWait(this, 1);
        }
        return latencyMicros.copy();
    }
}
