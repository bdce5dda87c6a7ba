package io.millrace.requests.metrics;

import io.millrace.coordinator.group.GroupLagCache.GroupTopic;
import io.millrace.protocol.v1.TrafficRates;
import io.millrace.protocol.v1.TrafficSample;
import io.millrace.requests.metrics.StatusExchange.GroupLag;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The last hour of the cluster's traffic and consumer lag, as one broker has observed it. Its size does not depend on
 * the number of topics, partitions or groups. It reads no clock. Thread-safe.
 */
public final class TrafficHistory {
    public static final long INTERVAL_MILLIS = 10_000;
    static final int SAMPLES_MAX = 360;
    static final int LAGS_MAX = 50;
    private static final long BUSY_LAG_INTERVALS = 3;
    private static final long IDLE_LAG_INTERVALS = 30;

    /** The largest lags keep their names, because the reader's rights decide which of them count. */
    private record Stored(TrafficSample sample, List<GroupLag> largestLags) {}

    private final ArrayDeque<Stored> samples = new ArrayDeque<>();
    private Map<Integer, Traffic> previous = Map.of();
    private long intervals;
    private long idleIntervals;

    /**
     * Ends an interval. If no broker's rates are known, the history gets a gap.
     *
     * @param brokers the number of registered brokers
     * @param counters the counters of the brokers that have reported, by broker id
     */
    synchronized void add(long timeMillis, int brokers, Map<Integer, Traffic> counters, List<GroupLag> lags) {
        List<TrafficInterval> measured = new ArrayList<>();
        counters.forEach((broker, after) -> Optional.ofNullable(previous.get(broker))
                .map(before -> new TrafficInterval(before, after))
                .filter(interval -> interval.isContinuous() && interval.millis() < 2 * INTERVAL_MILLIS)
                .ifPresent(measured::add));
        TrafficRates rates = TrafficInterval.rates(measured);
        boolean idle = rates.getProduceRecords() + rates.getFetchRecords() == 0
                && counters.keySet().equals(previous.keySet());
        idleIntervals = idle ? idleIntervals + 1 : 0;
        intervals++;
        previous = Map.copyOf(counters);
        // Samples are in the future after the clock was set back.
        samples.removeIf(old -> old.sample().getTimeMillis() >= timeMillis
                || old.sample().getTimeMillis() <= timeMillis - SAMPLES_MAX * INTERVAL_MILLIS);
        if (!measured.isEmpty()) {
            store(timeMillis, Math.max(0, brokers - measured.size()), rates, lags);
        }
    }

    private void store(long timeMillis, int missingBrokers, TrafficRates rates, List<GroupLag> lags) {
        // Two brokers report a group for a while after its coordinator has moved.
        Map<GroupTopic, GroupLag> distinct = new HashMap<>();
        lags.forEach(lag -> distinct.put(keyOf(lag), lag));
        List<GroupLag> largest = distinct.values().stream()
                .filter(lag -> lag.records() > 0)
                .sorted(Comparator.comparingLong(GroupLag::records).reversed())
                .limit(LAGS_MAX)
                .map(lag -> new GroupLag(lag.group().intern(), lag.topic().intern(), lag.records()))
                .toList();
        long total = distinct.values().stream().mapToLong(GroupLag::records).sum();
        if (samples.size() == SAMPLES_MAX) {
            samples.removeFirst();
        }
        TrafficSample sample = TrafficSample.newBuilder()
                .setTimeMillis(timeMillis)
                .setMissingBrokers(missingBrokers)
                .setRates(rates)
                .setLag(total)
                .build();
        samples.addLast(new Stored(sample, largest));
    }

    /** Returns whether to measure the lag now. That queries each consumed partition, so it is rare without traffic. */
    synchronized boolean isLagDue() {
        return intervals % (idleIntervals < 2 * BUSY_LAG_INTERVALS ? BUSY_LAG_INTERVALS : IDLE_LAG_INTERVALS) == 0;
    }

    /** Returns the samples with the lag of all groups, oldest first. */
    public List<TrafficSample> samples() {
        return snapshot().stream().map(Stored::sample).toList();
    }

    /** Returns the samples with only the visible ones of their 50 largest lags, oldest first. */
    public List<TrafficSample> samples(Predicate<GroupLag> visible) {
        Map<GroupTopic, Boolean> decisions = new HashMap<>();
        List<TrafficSample> result = new ArrayList<>();
        for (Stored stored : snapshot()) {
            long total = stored.largestLags().stream()
                    .filter(lag -> decisions.computeIfAbsent(keyOf(lag), key -> visible.test(lag)))
                    .mapToLong(GroupLag::records)
                    .sum();
            result.add(stored.sample().toBuilder().setLag(total).build());
        }
        return result;
    }

    private synchronized List<Stored> snapshot() {
        return List.copyOf(samples);
    }

    private static GroupTopic keyOf(GroupLag lag) {
        return new GroupTopic(lag.group(), lag.topic());
    }
}
