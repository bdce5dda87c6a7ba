package io.millrace.controller.placement;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses preferred leaders so that leader counts are even relative to capacity, for a fixed replica assignment.
 *
 * <p>Greedily giving each partition to the broker with the fewest leaders is not enough, because a later partition may
 * have no good choice. A broker therefore takes a leadership either directly or through a chain of brokers that each
 * pass one to the next. This is the optimal semi-matching of Harvey, Ladner, Lovász and Tamir (2006), algorithm 1. When
 * no improving chain remains, no broker has more leaders, relative to capacity, than a broker reachable by a chain
 * would have with one more.
 *
 * <p>The partitions normally belong to one topic. Its own balance then comes first, and the cluster's breaks the ties.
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

    /** Exceeds any count of leaders per capacity. */
    private static final double TOPIC_PRIORITY = 1 << 27;

    private final double[] capacity;
    private final int[] leaders;
    /** Added to {@link #leaders}, this gives each broker's surplus of the topic's leaders. Empty for several topics. */
    private final double[] surplusBase;
    /** The replicas of each partition, the leader first. */
    private final List<int[]> partitions = new ArrayList<>();
    /** For a pair of brokers, the partitions that the first leads and the second could lead. Some may be stale. */
    private final Map<Integer, Deque<Integer>> movable = new HashMap<>();

    /**
     * @param leaders the current leader count of each broker, including partitions still to be {@link #add}ed
     * @param surplus the {@link #surplus} of the topic's leaders, or an empty array to balance only the cluster
     */
    PreferredLeaders(double[] capacity, int[] leaders, double[] surplus) {
        this.capacity = capacity.clone();
        this.leaders = leaders.clone();
        this.surplusBase = IntStream.range(0, surplus.length)
                .mapToDouble(at -> surplus[at] - leaders[at])
                .toArray();
    }

    /**
     * Returns how many items each broker has beyond its share of all of them.
     *
     * @param holders the broker of each existing item, or null if it is none of these brokers
     * @param added the number of items to come
     */
    static double[] surplus(double[] capacity, Stream<@Nullable Integer> holders, int added) {
        double[] surplus = new double[capacity.length];
        holders.filter(Objects::nonNull).forEach(at -> surplus[at]++);
        double perCapacity =
                (Arrays.stream(surplus).sum() + added) / Arrays.stream(capacity).sum();
        Arrays.setAll(surplus, at -> surplus[at] - perCapacity * capacity[at]);
        return surplus;
    }

    /** Rounds a surplus down, so that the cluster's balance decides about fractions of a share. */
    static double whole(double surplus) {
        return Math.floor(surplus + 1e-9);
    }

    /** Returns the replicas of each partition, in order, the leader first. */
    List<int[]> partitions() {
        return partitions;
    }

    /** Returns the cost of one more leader on a broker: its surplus in the topic, and then its count per capacity. */
    double withOneMore(int broker) {
        return surplusOf(broker) * TOPIC_PRIORITY + (leaders[broker] + 1) / capacity[broker];
    }

    private double surplusOf(int broker) {
        return surplusBase.length == 0 ? 0 : whole(surplusBase[broker] + leaders[broker]);
    }

    /** Adds a partition that its first replica already leads. Its leader may be changed later. */
    void add(int[] replicas) {
        partitions.add(replicas.clone());
        setLeader(partitions.size() - 1, replicas[0]);
    }

    /** Adds a partition and chooses its leader, possibly changing the leaders of other partitions. */
    void place(int[] replicas) {
        partitions.add(replicas.clone());
        Chain chain = chainFrom(this::withOneMore, Integer.MAX_VALUE, replicas);
        List<LeaderChange> changes = shift(chain);
        int leader =
                changes.isEmpty() ? chain.end : changes.get(changes.size() - 1).from();
        setLeader(partitions.size() - 1, leader);
    }

    /**
     * Returns changes that take one leadership from the most loaded broker for which that is possible, or an empty list
     * if the balance is optimal. Applied in order, the changes never raise the maximum that they balance.
     */
    List<LeaderChange> next() {
        if (surplusBase.length == 0) {
            return next(this::withOneMore, Integer.MAX_VALUE);
        }
        // Only a part of a chain may be carried out, and a chain that serves the cluster could then harm the topic.
        List<LeaderChange> forTopic = next(this::surplusOf, Integer.MAX_VALUE);
        return forTopic.isEmpty() ? next(this::withOneMore, 1) : forTopic;
    }

    private List<LeaderChange> next(IntToDoubleFunction cost, int linksMax) {
        List<Integer> mostLoadedFirst = IntStream.range(0, leaders.length)
                .boxed()
                .sorted(Comparator.<Integer>comparingDouble(broker -> -leaders[broker] / capacity[broker])
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
        for (int broker : mostLoadedFirst) {
            leaders[broker]--; // as if one of its partitions were being placed again
            List<LeaderChange> changes = shift(chainFrom(cost, linksMax, broker));
            if (!changes.isEmpty()) {
                return changes;
            }
        }
        return List.of();
    }

    /** Returns a shortest chain to the reachable broker that would be least loaded with one more leadership. */
    private Chain chainFrom(IntToDoubleFunction cost, int linksMax, int... starts) {
        int[] predecessor = new int[leaders.length];
        Arrays.fill(predecessor, -1);
        boolean[] reached = new boolean[leaders.length];
        int[] links = new int[leaders.length];
        Deque<Integer> frontier = new ArrayDeque<>();
        for (int at : starts) {
            reached[at] = true;
            frontier.add(at);
        }
        double fewest =
                IntStream.range(0, leaders.length).mapToDouble(cost).min().orElseThrow();
        int best = frontier.element();
        // Breadth-first search, which stops early at the global minimum.
        for (Integer at = frontier.poll(); at != null; at = frontier.poll()) {
            if (cost.applyAsDouble(at) < cost.applyAsDouble(best)) {
                best = at;
            }
            if (cost.applyAsDouble(best) <= fewest) {
                break;
            }
            for (int to = 0; to < leaders.length && links[at] < linksMax; to++) {
                if (!reached[to] && isMovable(at, to)) {
                    reached[to] = true;
                    predecessor[to] = at;
                    links[to] = links[at] + 1;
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
            int partition = movable(source, target).remove();
            setLeader(partition, target);
            changes.add(new LeaderChange(partition, source, target));
            target = source;
        }
        return changes;
    }

    private boolean isMovable(int leader, int to) {
        Deque<Integer> candidates = movable.get(leader * leaders.length + to);
        while (candidates != null && !candidates.isEmpty() && partitions.get(candidates.element())[0] != leader) {
            candidates.remove();
        }
        return candidates != null && !candidates.isEmpty();
    }

    private Deque<Integer> movable(int leader, int to) {
        return movable.computeIfAbsent(leader * leaders.length + to, pair -> new ArrayDeque<>());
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
            movable(leader, replicas[i]).add(partition);
        }
    }
}
