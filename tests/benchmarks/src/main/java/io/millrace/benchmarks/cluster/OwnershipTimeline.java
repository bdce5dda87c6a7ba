package io.millrace.benchmarks.cluster;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A timeline of which group member processed each partition's records, from which pauses are derived. All times are on
 * one nanosecond clock.
 */
final class OwnershipTimeline {
    private record Handled(long nanos, int member) {}

    /**
     * The longest gaps between two records of a partition.
     *
     * @param keptMillis the longest gap in a partition that kept its member; 0 if there is none
     * @param movedMillis the longest gap between the last record of one member and the first of the next; 0 if no
     *     partition moved
     * @param moved the number of partitions that moved
     * @param lastMoveNanos when the last moved partition was first processed by its new member; the start of the
     *     interval if none moved
     */
    record Pauses(double keptMillis, double movedMillis, int moved, long lastMoveNanos) {}

    private final List<List<Handled>> byPartition;

    OwnershipTimeline(int partitions) {
        byPartition = Stream.generate(() -> (List<Handled>) new ArrayList<Handled>())
                .limit(partitions)
                .toList();
    }

    synchronized void handled(int partition, int member, long nanos) {
        byPartition.get(partition).add(new Handled(nanos, member));
    }

    /**
     * Returns whether, since the given time, each partition was processed by exactly one of these members, and the
     * members had equal shares.
     */
    synchronized boolean isBalancedSince(long nanos, Set<Integer> members) {
        Map<Integer, Integer> shares = new HashMap<>();
        members.forEach(member -> shares.put(member, 0));
        for (List<Handled> all : byPartition) {
            Set<Integer> owners = new HashSet<>();
            for (int i = all.size() - 1; i >= 0 && all.get(i).nanos() >= nanos; i--) {
                owners.add(all.get(i).member());
            }
            if (owners.size() != 1 || !members.containsAll(owners)) {
                return false;
            }
            shares.merge(owners.iterator().next(), 1, Integer::sum);
        }
        int least = byPartition.size() / members.size();
        return shares.values().stream().allMatch(share -> share == least || share == least + 1);
    }

    /** Returns the pauses that ended within the interval, including those that started before it. */
    synchronized Pauses between(long fromNanos, long toNanos) {
        long kept = 0;
        long moved = 0;
        int movedCount = 0;
        long lastMove = fromNanos;
        for (List<Handled> all : byPartition) {
            long longest = 0;
            boolean hasMoved = false;
            for (int i = 1; i < all.size(); i++) {
                Handled before = all.get(i - 1);
                Handled next = all.get(i);
                if (next.nanos() < fromNanos || next.nanos() > toNanos) {
                    continue;
                }
                long pause = next.nanos() - before.nanos();
                if (before.member() == next.member()) {
                    longest = Math.max(longest, pause);
                } else {
                    hasMoved = true;
                    moved = Math.max(moved, pause);
                    lastMove = Math.max(lastMove, next.nanos());
                }
            }
            if (hasMoved) {
                movedCount++;
            } else {
                kept = Math.max(kept, longest);
            }
        }
        return new Pauses(kept / 1e6, moved / 1e6, movedCount, lastMove);
    }
}
