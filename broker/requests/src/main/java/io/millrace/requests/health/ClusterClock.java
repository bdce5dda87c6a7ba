package io.millrace.requests.health;

import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.LongStream;

/** The cluster's time, estimated from this broker's clock and readings of the other brokers' clocks. Thread-safe. */
public final class ClusterClock {
    /**
     * The bounds on another broker's clock from one round trip. That clock was read between the request and the
     * response (Cristian, <i>Probabilistic clock synchronization</i>, 1989). The bounds are offsets from the local
     * monotonic clock, so they stay valid if the local wall clock is changed.
     */
    record Reading(long aheadMillisMin, long aheadMillisMax) {
        /**
         * Returns the bounds for one round trip, whose two local times are on the monotonic clock.
         *
         * @param remoteMillis the time that the other broker reported
         */
        static Reading of(long remoteMillis, long sentMillis, long receivedMillis) {
            // Allow for both clocks being truncated to milliseconds.
            return new Reading(remoteMillis - receivedMillis - 1, remoteMillis - sentMillis + 1);
        }

        /** Returns the offset within the bounds that is closest to the given one. */
        long closestTo(long aheadMillis) {
            return Math.max(aheadMillisMin, Math.min(aheadMillisMax, aheadMillis));
        }
    }

    /**
     * How long past agreed times are remembered. This is longer than a reading is kept, because a stale reading of one
     * wrong clock and another clock that is wrong now could look like a majority.
     */
    static final Duration HISTORY_WINDOW = ClockMonitor.POLL_INTERVAL.multipliedBy(3);

    /**
     * The latest readings and the values derived from them.
     *
     * @param median the bounds on the median of all clocks, for any value of the local one
     * @param leastAheadMillis the smallest offset of the agreed time from the monotonic clock within {@link #HISTORY_WINDOW}
     */
    private record Snapshot(Map<Integer, Reading> others, Reading median, long leastAheadMillis) {}

    private final LongSupplier wallMillis;
    private final LongSupplier monotonicMillis;
    private volatile Snapshot snapshot =
            new Snapshot(Map.of(), new Reading(Long.MIN_VALUE, Long.MAX_VALUE), Long.MAX_VALUE);

    /** The recent offsets of the agreed time, by monotonic time. Used only by the caller of {@link #update}. */
    private final SortedMap<Long, Long> recentOffsets = new TreeMap<>();

    /** Creates an instance from this broker's wall clock, in milliseconds since the epoch, and its monotonic clock. */
    public ClusterClock(LongSupplier wallMillis, LongSupplier monotonicMillis) {
        this.wallMillis = wallMillis;
        this.monotonicMillis = monotonicMillis;
    }

    /**
     * Returns the time, in milliseconds since the epoch, that a majority of the responding brokers' clocks have
     * reached. This is the local time, unless that is certainly ahead of or behind the median. A single clock that
     * jumps therefore deletes no records. Of two clocks that differ, the earlier one wins. Without readings, the local
     * clock is used.
     */
    public long agreedMillis() {
        long monotonic = monotonicMillis();
        return monotonic + agreedOffset(snapshot.median(), monotonic);
    }

    /**
     * Returns the time for retention. This is the agreed time if another broker has confirmed it, or if the cluster has
     * only one broker. While no other broker responds, as just after a start, it is 0. Time-based retention then
     * deletes nothing, but size-based retention continues. A forward jump takes effect after it has lasted for 30
     * seconds (docs/dev/partitions.md#cluster-time).
     *
     * @param brokers the number of brokers in the cluster
     */
    public long retentionMillis(int brokers) {
        Snapshot now = snapshot;
        if (brokers > 1 && now.others().isEmpty()) {
            return 0;
        }
        long monotonic = monotonicMillis();
        return monotonic + Math.min(agreedOffset(now.median(), monotonic), now.leastAheadMillis());
    }

    /**
     * Returns the later of the agreed time and the local time. Use it where a time that is too early does harm, as in
     * validating and assigning timestamps. The readings fall behind while a machine is suspended, and the only other
     * responding broker may be the one whose clock is wrong.
     */
    public long latestMillis() {
        return Math.max(wallMillis(), agreedMillis());
    }

    /**
     * Returns the median of all clocks, or the later of the two in the middle. One slow clock cannot make it too early.
     * Like {@link #retentionMillis}, it is 0 while no other broker of a larger cluster responds.
     */
    public long upperMedianMillis(int brokers) {
        Collection<Reading> others = snapshot.others().values();
        if (others.isEmpty()) {
            return brokers > 1 ? 0 : wallMillis();
        }
        long monotonic = monotonicMillis();
        long localOffset = wallMillis() - monotonic;
        long[] offsets = LongStream.concat(
                        LongStream.of(localOffset), others.stream().mapToLong(it -> it.closestTo(localOffset)))
                .sorted()
                .toArray();
        return monotonic + offsets[offsets.length / 2];
    }

    /**
     * Returns a lower bound on each responding broker's clock skew from this one, by broker id. Zero means that the
     * clocks may agree.
     */
    public SortedMap<Integer, Duration> differences() {
        long localOffset = wallMillis() - monotonicMillis();
        SortedMap<Integer, Duration> differences = new TreeMap<>();
        snapshot.others()
                .forEach((broker, reading) -> differences.put(
                        broker, Duration.ofMillis(Math.abs(reading.closestTo(localOffset) - localOffset))));
        return differences;
    }

    long wallMillis() {
        return wallMillis.getAsLong();
    }

    long monotonicMillis() {
        return monotonicMillis.getAsLong();
    }

    /** Replaces the readings with those of all brokers that have responded recently, by broker id. */
    void update(Map<Integer, Reading> all) {
        int middle = all.size() / 2; // the local clock's rank among the others if it is the median
        Reading median = new Reading(
                middle == 0 ? Long.MIN_VALUE : sorted(all.values(), Reading::aheadMillisMin)[middle - 1],
                all.isEmpty() ? Long.MAX_VALUE : sorted(all.values(), Reading::aheadMillisMax)[middle]);
        long monotonic = monotonicMillis();
        recentOffsets.headMap(monotonic - HISTORY_WINDOW.toMillis()).clear();
        recentOffsets.merge(monotonic, agreedOffset(median, monotonic), Math::min);
        snapshot = new Snapshot(Map.copyOf(all), median, Collections.min(recentOffsets.values()));
    }

    /** Returns the offset of the agreed time from the monotonic clock, given that clock's current value. */
    private long agreedOffset(Reading median, long monotonic) {
        return median.closestTo(wallMillis() - monotonic);
    }

    private static long[] sorted(Collection<Reading> readings, ToLongFunction<Reading> bound) {
        return readings.stream().mapToLong(bound).sorted().toArray();
    }
}
