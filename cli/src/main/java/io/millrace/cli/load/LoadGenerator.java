package io.millrace.cli.load;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * A load generator that sends records at a fixed rate or as fast as possible, and measures their acknowledgements.
 * Latency is measured from each record's scheduled send time, so that stalls are included (no coordinated omission).
 */
public final class LoadGenerator {
    private static final long HIGHEST_MICROS = Duration.ofMinutes(10).toNanos() / 1_000;

    /** The destination of the records. */
    public interface Target {
        /** Sends the record with the given number, starting at 0. May block while the buffer is full. */
        void send(long number, Acknowledgement acknowledgement);

        /** Waits until all sent records are acknowledged or have failed. */
        void flush();
    }

    /** A callback that is called once per record, on any thread. */
    public interface Acknowledgement {
        /** @param failure the error, or null if the record was acknowledged */
        void completed(@Nullable Throwable failure);
    }

    /** A listener for the phases of a run. It is called on the sending thread. */
    public interface Listener {
        /** A listener that does nothing. */
        Listener NONE = new Listener() {};

        /**
         * Called when the run starts.
         *
         * @param nanos the scheduled time of the first record, by {@link System#nanoTime}; later records follow at the
         *     configured rate
         */
        default void onStart(long nanos) {}

        /** Called when the warm-up ends. */
        default void onMeasurementStart() {}

        /** Called when the measurement ends. Records may still be in flight. */
        default void onMeasurementEnd() {}
    }

    /** The clock, which tests replace. */
    interface Time {
        Time SYSTEM = new Time() {
            @Override
            public long nanos() {
                return System.nanoTime();
            }

            @Override
            public void pauseUntil(long nanos) {
                for (long left = nanos - nanos(); left > 0; left = nanos - nanos()) {
                    LockSupport.parkNanos(left);
                }
            }
        };

        long nanos();

        void pauseUntil(long nanos);
    }

    /**
     * The result of a run.
     *
     * @param acknowledged the number of records acknowledged during the measurement
     * @param failed the number of records that failed at any time
     * @param duration the length of the measurement
     * @param latencyMicros the time from schedule to acknowledgement, for the records scheduled during the measurement
     * @param longestGap the longest time without an acknowledgement during the measurement
     */
    public record Result(
            long acknowledged, long failed, Duration duration, Histogram latencyMicros, Duration longestGap) {
        public double recordsPerSecond() {
            return acknowledged / (duration.toNanos() / 1e9);
        }

        public double latencyMillis(double percentile) {
            return latencyMicros.getValueAtPercentile(percentile) / 1e3;
        }
    }

    private final int ratePerSecond;
    private final Duration warmUp;
    private final Duration duration;
    private final Time time;

    private final Histogram latencyMicros = new Histogram(HIGHEST_MICROS, 3);
    private long measureFrom;
    private long end;
    private long acknowledged;
    private long failed;
    private long lastAckNanos;
    private long longestGapNanos;
    private @Nullable Throwable firstFailure;

    /**
     * Creates a generator for a single run.
     *
     * @param ratePerSecond the number of records per second, or 0 for unlimited
     * @param warmUp how long to send before the measurement starts
     * @param duration the length of the measurement
     */
    public LoadGenerator(int ratePerSecond, Duration warmUp, Duration duration) {
        this(ratePerSecond, warmUp, duration, Time.SYSTEM);
    }

    LoadGenerator(int ratePerSecond, Duration warmUp, Duration duration, Time time) {
        this.ratePerSecond = ratePerSecond;
        this.warmUp = warmUp;
        this.duration = duration;
        this.time = time;
    }

    /** Calls {@link #run(Target, Listener)} without a listener. */
    public Result run(Target target) {
        return run(target, Listener.NONE);
    }

    /** Sends records until the measurement ends, and waits until all are acknowledged or have failed. */
    public Result run(Target target, Listener listener) {
        long start = time.nanos();
        measureFrom = start + warmUp.toNanos();
        end = measureFrom + duration.toNanos();
        lastAckNanos = measureFrom;
        listener.onStart(start);
        boolean measuring = false;
        long number = 0;
        for (long scheduled = start; scheduled < end; number++) {
            if (!measuring && scheduled >= measureFrom) {
                measuring = true;
                listener.onMeasurementStart();
            }
            long scheduledNanos = scheduled;
            target.send(number, failure -> completed(scheduledNanos, failure));
            if (ratePerSecond == 0) {
                scheduled = time.nanos();
            } else {
                scheduled = start + (number + 1) * 1_000_000_000L / ratePerSecond;
                time.pauseUntil(scheduled);
            }
        }
        listener.onMeasurementEnd();
        target.flush();
        return result();
    }

    private synchronized void completed(long scheduledNanos, @Nullable Throwable failure) {
        if (failure != null) {
            failed++;
            firstFailure = firstFailure == null ? failure : firstFailure;
            return;
        }
        long now = time.nanos();
        if (now >= measureFrom && now <= end) {
            acknowledged++;
            longestGapNanos = Math.max(longestGapNanos, now - lastAckNanos);
            lastAckNanos = now;
        }
        if (scheduledNanos >= measureFrom) {
            latencyMicros.recordValue(Math.min(HIGHEST_MICROS, (now - scheduledNanos) / 1_000));
        }
    }

    private synchronized Result result() {
        long gapNanos = Math.max(longestGapNanos, end - lastAckNanos);
        return new Result(acknowledged, failed, duration, latencyMicros.copy(), Duration.ofNanos(gapNanos));
    }

    /** Returns the error of the first failed record, or null. */
    public synchronized @Nullable Throwable firstFailure() {
        return firstFailure;
    }
}
