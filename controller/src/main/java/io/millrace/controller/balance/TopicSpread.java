package io.millrace.controller.balance;

import java.util.HashMap;
import java.util.Map;
import java.util.function.IntToDoubleFunction;

/**
 * The load that each topic puts on each broker. Balancing must not even out the brokers' totals by concentrating a
 * topic, because the load of one topic can change at any time. Not thread-safe.
 */
public final class TopicSpread {
    /** The result of moving one partition, for its topic. */
    public enum Effect {
        CONCENTRATES,
        NEUTRAL,
        SPREADS
    }

    /** The least gain, as a fraction of the moved weight, that justifies a move for the sake of its topic alone. */
    private static final double SPREADS_MIN = 0.75;

    private record Share(int partitions, double weight) {
        static final Share NONE = new Share(0, 0);
    }

    private final IntToDoubleFunction capacity;
    private final Map<Long, Map<Integer, Share>> shares = new HashMap<>();
    /** By topic, the number of brokers that have several of its partitions. */
    private final Map<Long, Integer> crowded = new HashMap<>();

    /** @param capacity the capacity of a broker, by its id */
    public TopicSpread(IntToDoubleFunction capacity) {
        this.capacity = capacity;
    }

    /** Adds a partition if the sign is 1, and removes it if the sign is -1. */
    public void add(long topicId, int broker, double weight, int sign) {
        Share before = share(topicId, broker);
        shares.computeIfAbsent(topicId, _ -> new HashMap<>())
                .put(broker, new Share(before.partitions + sign, before.weight + sign * weight));
        if (Math.min(before.partitions, before.partitions + sign) == 1) {
            crowded.merge(topicId, sign, Integer::sum);
        }
    }

    public Effect effectOf(long topicId, int from, int to, double weight) {
        Share source = share(topicId, from);
        Share target = share(topicId, to);
        double sourceCapacity = capacity.applyAsDouble(from);
        double targetCapacity = capacity.applyAsDouble(to);
        double step = (1 / sourceCapacity + 1 / targetCapacity) / 2;
        double byWeight = (source.weight / sourceCapacity - target.weight / targetCapacity) / (weight * step) - 1;
        if (byWeight >= SPREADS_MIN && spreadsByCount(topicId, from, to)) {
            return Effect.SPREADS;
        }
        // A topic with at most one partition on each broker is spread well, whatever their capacities are.
        return byWeight >= -1e-9 || (target.partitions == 0 && crowded.getOrDefault(topicId, 0) == 0)
                ? Effect.NEUTRAL
                : Effect.CONCENTRATES;
    }

    /** Returns whether one of two brokers has more of a topic's load than their mean, by more than a fraction of it. */
    boolean isUneven(long topicId, int from, int to, double fraction) {
        double onSource = share(topicId, from).weight / capacity.applyAsDouble(from);
        double onTarget = share(topicId, to).weight / capacity.applyAsDouble(to);
        return onSource - onTarget > fraction * (onSource + onTarget);
    }

    /** Returns false if no move between these brokers spreads the topic, whatever the partition weighs. */
    public boolean spreadsByCount(long topicId, int from, int to) {
        int onSource = share(topicId, from).partitions;
        double sourceStep = 1 / capacity.applyAsDouble(from);
        double targetStep = 1 / capacity.applyAsDouble(to);
        double gap = onSource * sourceStep - share(topicId, to).partitions * targetStep;
        return onSource > 1 && gap / ((sourceStep + targetStep) / 2) - 1 >= SPREADS_MIN;
    }

    private Share share(long topicId, int broker) {
        return shares.getOrDefault(topicId, Map.of()).getOrDefault(broker, Share.NONE);
    }
}
