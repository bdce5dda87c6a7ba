package io.millrace.partition.memory;

import io.millrace.partition.producer.Eviction;
import java.util.ArrayDeque;

/** The offset before which all records have been committed for at least a fixed time. Pure, and not thread-safe. */
final class AgedOffset {
    /** The number of samples within that time, which sets the precision and bounds the memory. */
    private static final int SAMPLES = 15;

    /** The records before the offset were committed at this time or earlier. */
    private record Sample(long millis, long offset) {}

    private final long ageMillis;
    private final ArrayDeque<Sample> samples = new ArrayDeque<>(1);
    private long offset = Eviction.NO_OFFSET;

    AgedOffset(long ageMillis) {
        this.ageMillis = ageMillis;
    }

    void onCommitted(long highWatermark, long nowMillis) {
        if (!samples.isEmpty() && nowMillis <= samples.getLast().millis()) {
            samples.add(new Sample(samples.removeLast().millis(), highWatermark));
        } else {
            advance(nowMillis);
            samples.add(new Sample(nowMillis + ageMillis / SAMPLES, highWatermark));
        }
    }

    /** Returns the offset, or {@link Eviction#NO_OFFSET} if no commit is old enough. */
    long at(long nowMillis) {
        advance(nowMillis);
        return offset;
    }

    private void advance(long nowMillis) {
        while (!samples.isEmpty() && nowMillis - samples.getFirst().millis() >= ageMillis) {
            offset = samples.removeFirst().offset();
        }
    }
}
