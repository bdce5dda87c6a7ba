package io.millrace.cluster.chaos.audit;

import io.millrace.cluster.chaos.audit.Gaps.Gap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiPredicate;

/**
 * The calculation of the time unavailable while a majority was running and connected. A majority is connected if no
 * link between its brokers is cut in either direction. Every broker must have a replica of every partition. The caller
 * passes in all times. Not thread-safe.
 */
public final class Availability {
    /** The part of a partition's gap during which there always was a connected majority, not always the same one. */
    public record Outage(int partition, Gap gap) {}

    private final int majority;
    /** The times at which a connected majority appeared (true) or disappeared (false). */
    private final NavigableMap<Long, Boolean> changes = new TreeMap<>();

    private boolean hasMajority;

    public Availability(int brokers) {
        this.majority = brokers / 2 + 1;
    }

    /** Records the state of the cluster from this time on. Times must not decrease. */
    public void observe(long nowNanos, Set<Integer> running, BiPredicate<Integer, Integer> isCut) {
        if (hasMajority != hasConnected(majority, List.copyOf(running), isCut)) {
            hasMajority = !hasMajority;
            changes.put(nowNanos, hasMajority);
        }
    }

    /** Returns whether this many of the brokers are all connected to each other. */
    private static boolean hasConnected(int count, List<Integer> brokers, BiPredicate<Integer, Integer> isCut) {
        for (int broker : brokers) {
            List<Integer> peers = brokers.stream()
                    .filter(peer -> peer > broker && !isCut.test(broker, peer) && !isCut.test(peer, broker))
                    .toList();
            if (count == 1 || hasConnected(count - 1, peers, isCut)) {
                return true;
            }
        }
        return false;
    }

    /** Returns the outages within the gaps of each partition, longest first. */
    public List<Outage> outages(Map<Integer, List<Gap>> gapsByPartition) {
        List<Outage> outages = new ArrayList<>();
        gapsByPartition.forEach((partition, gaps) ->
                gaps.forEach(gap -> withMajority(gap).forEach(part -> outages.add(new Outage(partition, part)))));
        outages.sort(Comparator.comparingDouble(outage -> -outage.gap().millis()));
        return outages;
    }

    /** Returns the parts of a period that had a connected majority. */
    public List<Gap> withMajority(Gap period) {
        List<Gap> parts = new ArrayList<>();
        changes.forEach((from, appeared) -> {
            long until = Objects.requireNonNullElse(changes.higherKey(from), Long.MAX_VALUE);
            if (appeared && period.overlaps(from, until)) {
                parts.add(new Gap(Math.max(from, period.fromNanos()), Math.min(until, period.untilNanos())));
            }
        });
        return parts;
    }

    /** Returns the time during which at least one partition had an outage. */
    public static double totalMillis(List<Outage> outages) {
        long totalNanos = 0;
        long countedUntil = Long.MIN_VALUE;
        for (Gap gap : outages.stream()
                .map(Outage::gap)
                .sorted(Comparator.comparingLong(Gap::fromNanos))
                .toList()) {
            totalNanos += Math.max(0, gap.untilNanos() - Math.max(countedUntil, gap.fromNanos()));
            countedUntil = Math.max(countedUntil, gap.untilNanos());
        }
        return totalNanos / 1e6;
    }
}
