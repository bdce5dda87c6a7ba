package io.millrace.controller.placement;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Chooses preferred leaders so that leader counts are even relative to capacity, for a fixed replica assignment.
 *
 * <p>Greedily giving each partition to the broker with the fewest leaders is not enough, because a later partition may
 * have no good choice. A broker therefore takes a leadership either directly or through a chain of brokers that each
 * pass one to the next. This is the optimal semi-matching of Harvey, Ladner, Lovász and Tamir (2006), algorithm 1. When
 * no improving chain remains, no broker has more leaders, relative to capacity, than a broker reachable by a chain
 * would have with one more.
 *
 * <p>Brokers are identified by position, and partitions by the order in which they were added.
 */
final class PreferredLeaders {
    /** A change of a partition's preferred leader. */
    record LeaderChange(int partition, int from, int to) {}

    private static final class Chain {
        final int end;
        /** Each broker's predecessor in the chain, or -1 at the start. */
        final int[] predecessor;

        Chain(int end, int[] predecessor) {
            this.end = end;
            this.predecessor = predecessor;
        }
    }

    private final double[] capacity;
    private final int[] leaders;
    /** The replicas of each partition, the leader first. */
    private final List<int[]> partitions = new ArrayList<>();
    /** {@code movable[a][b]} lists the partitions that a leads and b could lead. It may contain stale entries. */
    private final List<List<Deque<Integer>>> movable;

    /** @param leaders the current leader count of each broker, including partitions still to be {@link #add}ed */
    PreferredLeaders(double[] capacity, int[] leaders) {
        this.capacity = capacity.clone();
        this.leaders = leaders.clone();
        int brokers = capacity.length;
        this.movable = IntStream.range(0, brokers)
                .mapToObj(from -> IntStream.range(0, brokers)
                        .<Deque<Integer>>mapToObj(to -> new ArrayDeque<>())
                        .toList())
                .toList();
    }

    /** Returns the replicas of each partition, in order, the leader first. */
    List<int[]> partitions() {
        return partitions;
    }

    /** Returns a broker's leader count relative to its capacity if it led one more partition. */
    double withOneMore(int broker) {
        return (leaders[broker] + 1) / capacity[broker];
    }

    /** Adds a partition that its first replica already leads. Its leader may be changed later. */
    void add(int[] replicas) {
        partitions.add(replicas.clone());
        setLeader(partitions.size() - 1, replicas[0]);
    }

    /** Adds a partition and chooses its leader, possibly changing the leaders of other partitions. */
    void place(int[] replicas) {
        partitions.add(replicas.clone());
        Chain chain = chainFrom(replicas);
        List<LeaderChange> changes = shift(chain);
        int leader =
                changes.isEmpty() ? chain.end : changes.get(changes.size() - 1).from();
        setLeader(partitions.size() - 1, leader);
    }

    /**
     * Returns changes that take one leadership from the most loaded broker for which that is possible, or an empty list
     * if the balance is optimal. Applied in order, the changes never raise the maximum leader count.
     */
    List<LeaderChange> next() {
        List<Integer> mostLoadedFirst = IntStream.range(0, leaders.length)
                .boxed()
                .sorted(Comparator.<Integer>comparingDouble(broker -> -leaders[broker] / capacity[broker])
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
        for (int broker : mostLoadedFirst) {
            leaders[broker]--; // as if one of its partitions were being placed again
            List<LeaderChange> changes = shift(chainFrom(broker));
            if (!changes.isEmpty()) {
                return changes;
            }
        }
        return List.of();
    }

    /** Returns a shortest chain to the reachable broker that would be least loaded with one more leadership. */
    private Chain chainFrom(int... starts) {
        int[] predecessor = new int[leaders.length];
        Arrays.fill(predecessor, -1);
        boolean[] reached = new boolean[leaders.length];
        Deque<Integer> frontier = new ArrayDeque<>();
        for (int at : starts) {
            reached[at] = true;
            frontier.add(at);
        }
        double fewest = IntStream.range(0, leaders.length)
                .mapToDouble(this::withOneMore)
                .min()
                .orElseThrow();
        int best = frontier.element();
        // Breadth-first search, which stops early at the global minimum.
        for (Integer at = frontier.poll(); at != null; at = frontier.poll()) {
            if (withOneMore(at) < withOneMore(best)) {
                best = at;
            }
            if (withOneMore(best) <= fewest) {
                break;
            }
            for (int to = 0; to < leaders.length; to++) {
                if (!reached[to] && isMovable(at, to)) {
                    reached[to] = true;
                    predecessor[to] = at;
                    frontier.add(to);
                }
            }
        }
        return new Chain(best, predecessor);
    }

    /** Shifts leaderships along the chain, so that its end gains one. Returns the changes, last link first. */
    private List<LeaderChange> shift(Chain chain) {
        List<LeaderChange> changes = new ArrayList<>();
        leaders[chain.end]++;
        int target = chain.end;
        while (chain.predecessor[target] >= 0) {
            int source = chain.predecessor[target];
            int partition = movable.get(source).get(target).remove();
            setLeader(partition, target);
            changes.add(new LeaderChange(partition, source, target));
            target = source;
        }
        return changes;
    }

    private boolean isMovable(int leader, int to) {
        Deque<Integer> candidates = movable.get(leader).get(to);
        while (!candidates.isEmpty() && partitions.get(candidates.element())[0] != leader) {
            candidates.remove();
        }
        return !candidates.isEmpty();
    }

    private void setLeader(int partition, int leader) {
        int[] replicas = partitions.get(partition);
        for (int i = 0; i < replicas.length; i++) {
            if (replicas[i] == leader) {
                replicas[i] = replicas[0];
                replicas[0] = leader;
            }
        }
        for (int i = 1; i < replicas.length; i++) {
            movable.get(leader).get(replicas[i]).add(partition);
        }
    }
}
