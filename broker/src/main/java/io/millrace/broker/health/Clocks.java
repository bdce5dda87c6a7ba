package io.millrace.broker.health;

import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;

/** What is known of the clocks of other brokers, and what time it is by all of them. For any thread. */
public final class Clocks {
    /**
     * What question and answer prove of another clock (Cristian, <i>Probabilistic clock synchronization</i>, 1989): it was read at some time between
     * the two. Told as how far it is ahead of the monotonic clock here, so that it stays true when the wall clock here is set.
     */
    record Reading(long aheadMillisMin, long aheadMillisMax) {
        /** @param theirMillis what the other clock said, between these two times of the monotonic one */
        static Reading of(long theirMillis, long askedMillis, long answeredMillis) {
            // Each of the two clocks tells whole milliseconds only.
            return new Reading(theirMillis - answeredMillis - 1, theirMillis - askedMillis + 1);
        }

        /** Of what it allows, the closest to this. */
        long closestTo(long aheadMillis) {
            return Math.max(aheadMillisMin, Math.min(aheadMillisMax, aheadMillis));
        }
    }

    /** Longer than a reading is kept: until then, a clock that was wrong and another one that is wrong now may look like a majority. */
    static final Duration LATELY = ClockWatch.EVERY.multipliedBy(3);

    /**
     * @param median where that of all clocks may be, wherever this one is
     * @param leastAheadMillis of the monotonic clock, of the times that were agreed {@link #LATELY}
     */
    private record Heard(Map<Integer, Reading> others, Reading median, long leastAheadMillis) {}

    private final LongSupplier wallMillis;
    private final LongSupplier monotonicMillis;
    private volatile Heard heard = new Heard(Map.of(), new Reading(Long.MIN_VALUE, Long.MAX_VALUE), Long.MAX_VALUE);

    /** How far the agreed time was ahead of the monotonic clock, by that clock's time. Only for who calls {@link #are}. */
    private final SortedMap<Long, Long> agreedLately = new TreeMap<>();

    /** Of this broker's two clocks: the one that tells milliseconds since 1970, and the one that nobody sets. */
    public Clocks(LongSupplier wallMillis, LongSupplier monotonicMillis) {
        this.wallMillis = wallMillis;
        this.monotonicMillis = monotonicMillis;
    }

    /**
     * Milliseconds since 1970 that most clocks of this broker and those that answer it have reached: by this one's, unless that is surely ahead of the median or behind it. So
     * one clock that jumps deletes no records. Of two that differ the earlier counts; a broker that hears of no other goes by its own.
     */
    public long agreedMillis() {
        long monotonic = monotonicMillis();
        return monotonic + agreedAhead(heard.median(), monotonic);
    }

    /**
     * The time by which records are deleted: the agreed one, if it rests on more than this broker's clock or there is no other. While none of the
     * others answers, as just after a start, it is 0: nothing goes for its age then, while what is too much still does. A step forward
     * counts when it has lasted for half a minute (decision 033).
     *
     * @param brokers how many the cluster has
     */
    public long retentionMillis(int brokers) {
        Heard now = heard;
        if (brokers > 1 && now.others().isEmpty()) {
            return 0;
        }
        long monotonic = monotonicMillis();
        return monotonic + Math.min(agreedAhead(now.median(), monotonic), now.leastAheadMillis());
    }

    /**
     * The agreed time, or this broker's own if it is later: for what does harm when it is too early, as refusing records and stamping them does. What is known
     * of the others falls behind while a machine is suspended, and the only other that answers may be the one that is wrong.
     */
    public long latestMillis() {
        return Math.max(wallMillis(), agreedMillis());
    }

    /** How far the clocks of those that have answered lately are from this one's, at least; by broker. Zero: they may agree. */
    public SortedMap<Integer, Duration> differences() {
        long ours = wallMillis() - monotonicMillis();
        SortedMap<Integer, Duration> differences = new TreeMap<>();
        heard.others()
                .forEach((broker, theirs) ->
                        differences.put(broker, Duration.ofMillis(Math.abs(theirs.closestTo(ours) - ours))));
        return differences;
    }

    long wallMillis() {
        return wallMillis.getAsLong();
    }

    long monotonicMillis() {
        return monotonicMillis.getAsLong();
    }

    /** By broker; of all others that have answered lately. */
    void are(Map<Integer, Reading> all) {
        int middle = all.size() / 2; // this clock's place among the others, if it is the median
        Reading median = new Reading(
                middle == 0 ? Long.MIN_VALUE : sorted(all.values(), Reading::aheadMillisMin)[middle - 1],
                all.isEmpty() ? Long.MAX_VALUE : sorted(all.values(), Reading::aheadMillisMax)[middle]);
        long monotonic = monotonicMillis();
        agreedLately.headMap(monotonic - LATELY.toMillis()).clear();
        agreedLately.merge(monotonic, agreedAhead(median, monotonic), Math::min);
        heard = new Heard(Map.copyOf(all), median, Collections.min(agreedLately.values()));
    }

    /** How far the agreed time is ahead of the monotonic clock, which has just said this. */
    private long agreedAhead(Reading median, long monotonic) {
        return median.closestTo(wallMillis() - monotonic);
    }

    private static long[] sorted(Collection<Reading> readings, ToLongFunction<Reading> bound) {
        return readings.stream().mapToLong(bound).sorted().toArray();
    }
}
