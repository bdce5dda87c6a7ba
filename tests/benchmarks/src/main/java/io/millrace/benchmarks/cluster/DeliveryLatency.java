package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.LoadGenerator;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * The end-to-end latency of records, from their scheduled send time until they are processed. There is a single
 * partition, so the nth record processed is the nth record scheduled.
 */
final class DeliveryLatency implements LoadGenerator.Listener {
    private static final long TIMEOUT_SECONDS = 60;
    private static final long MICROS_MAX = TimeUnit.MINUTES.toMicros(10);
    private static final long INTERVAL_NANOS = 1_000_000_000L / Driver.PACED_PER_SECOND;

    private final Histogram latencyMicros = new Histogram(MICROS_MAX, 3);
    private final LoadGenerator.Listener meter;
    private final long measureFrom;
    private final long end;
    private volatile long firstScheduledNanos;
    private long handled;

    /**
     * Creates a recorder.
     *
     * @param measureFrom the number of the first record that is measured
     * @param end the total number of records
     * @param meter receives the start and end of the measurement
     */
    DeliveryLatency(long measureFrom, long end, LoadGenerator.Listener meter) {
        this.measureFrom = measureFrom;
        this.end = end;
        this.meter = meter;
    }

    @Override
    public void onStart(long nanos) {
        firstScheduledNanos = nanos;
    }

    @Override
    public void onMeasurementStart() {
        meter.onMeasurementStart();
    }

    @Override
    public void onMeasurementEnd() {
        meter.onMeasurementEnd();
    }

    synchronized void handled(int bytes) {
        if (bytes == 0) {
            return;
        }
        long scheduledNanos = firstScheduledNanos + handled * INTERVAL_NANOS;
        if (handled++ >= measureFrom) {
            latencyMicros.recordValue(
                    Math.min(MICROS_MAX, TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - scheduledNanos)));
        }
        notifyAll();
    }

    /** Waits until all records are processed, and returns their latencies. */
    synchronized Histogram latencyMicros() throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (handled < end) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException(
                        "timed out after " + handled + " of " + end + " records were processed");
            }
            TimeUnit.SECONDS.timedWait(this, 1);
        }
        return latencyMicros.copy();
    }
}
