package io.millrace.controller.balance;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Plans leadership transfers that equalize the load across brokers.
 *
 * <p>A broker's load is the total weight of the partitions it leads, divided by its capacity. A partition's weight is
 * an equal share of the partition count plus its share of the cluster's traffic, which is the mean of its shares of
 * bytes in, bytes out and requests. An idle cluster is therefore balanced by leader count, and traffic matters more as
 * it grows. A balanced cluster is left alone. Among equally good transfers, those to the preferred leader win.
 *
 * <p>Balancing terminates for three reasons. Each transfer lowers the sum of squared loads, and must leave the target
 * below the source's previous load by a margin. Balancing starts at one threshold and stops at a lower one. A
 * transferred partition has a cooldown, regardless of its load. Nothing is transferred during a fault, when elections
 * decide leadership and the brokers are already busy.
 */
public final class LeaderBalancer {
    /**
     * Shares are computed against at least this cluster-wide total, so that negligible traffic does not affect
     * balancing.
     */
    private static final double BYTES_PER_SECOND_MIN = 1 << 20;

    private static final double REQUESTS_PER_SECOND_MIN = 100;

    /** The factor that favors transfers to the preferred leader and penalizes transfers away from it. */
    private static final double PREFERENCE = 1.25;

    /**
     * The result of one balancing cycle.
     *
     * @param blockedReason why no transfers are allowed; empty if they are
     * @param loads each broker's load, relative to a mean of 1; empty if balancing is blocked
     * @param loadsAfter each broker's load after all transfers
     */
    public record Plan(
            List<LeaderMove> moves,
            Optional<String> obstacle,
            NavigableMap<Integer, Double> carried,
            NavigableMap<Integer, Double> carriedAfter,
            BalanceHistory history) {
        public Plan {
            moves = List.copyOf(moves);
        }
    }

    /**
     * A partition whose leadership may be transferred.
     *
     * @param targets its replicas, except those being removed
     * @param preferred the preferred leader once any reassignment has completed
     */
    private record Candidate(
            String topic, PartitionId id, int leader, List<Integer> heirs, int preferred, double weight) {}

    private record Step(Candidate partition, int to, double gain) {}

    private final Situation situation;
    private final BalanceHistory history;
    private final BalancerSettings settings;
    private final long stayedSinceMillis;
    private final NavigableMap<Integer, Double> carried = new TreeMap<>();
    private final List<Candidate> movable = new ArrayList<>();

    private LeaderBalancer(Situation situation, BalanceHistory history, BalancerSettings settings) {
        this.situation = situation;
        this.history = history;
        this.settings = settings;
        this.stayedSinceMillis = situation.nowMillis() - settings.stayMillis();
    }

    /** Returns the plan for one cycle. The result is deterministic. */
    public static Plan plan(Situation situation, BalanceHistory history, BalancerSettings settings) {
        return new LeaderBalancer(situation, history, settings).plan();
    }

    private Plan plan() {
        Map<PartitionId, Situation.Led> led = situation.led();
        Optional<String> obstacle = obstacle(led);
        if (obstacle.isPresent()) {
            return new Plan(
                    List.of(),
                    obstacle,
                    new TreeMap<>(),
                    new TreeMap<>(),
                    history.after(history.balancing(), stayedSinceMillis));
        }
        weigh(led);
        NavigableMap<Integer, Double> before = relativeToMean();
        double limit = settings.threshold() * (history.balancing() ? BalancerSettings.ENOUGH : 1);
        List<LeaderMove> moves = new ArrayList<>();
        boolean uneven = imbalance() > limit;
        while (uneven && moves.size() < settings.movesMax()) {
            Optional<Step> best = best();
            if (best.isEmpty()) {
                uneven = false; // no transfer improves the balance
            } else {
                moves.add(take(best.get()));
                uneven = imbalance() > settings.threshold() * BalancerSettings.ENOUGH;
            }
        }
        return new Plan(moves, Optional.empty(), before, relativeToMean(), history.after(uneven, stayedSinceMillis));
    }

    // Blocking conditions

    private Optional<String> obstacle(Map<PartitionId, Situation.Led> led) {
        for (int broker : holders()) {
            if (!situation.alive().contains(broker)) {
                return Optional.of("broker " + broker + " cannot be reached");
            }
        }
        long settledMillis = history.brokersChangedMillis() + settings.settleMillis();
        if (situation.nowMillis() < settledMillis) {
            return Optional.of("a broker joined or left recently");
        }
        for (int broker : holders()) {
            LoadReport report = situation.reports().get(broker);
            if (report == null
                    || report.receivedMillis() <= history.lastMoveMillis()
                    || report.receivedMillis() < situation.nowMillis() - settings.reportAgeMillisMax()) {
                return Optional.of("broker " + broker + " has not reported its load recently");
            }
        }
        for (TopicMetadata topic : situation.metadata().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                Situation.Led known = led.get(new PartitionId(topic.id(), partition));
                if (known == null) {
                    return Optional.of("partition " + topic.name() + "-" + partition + " has no leader");
                } else if (known.load().behind() > 0) {
                    return Optional.of("a replica of partition " + topic.name() + "-" + partition + " is behind");
                }
            }
        }
        return Optional.empty();
    }

    /** Returns the brokers that host at least one replica. */
    private NavigableSet<Integer> holders() {
        NavigableSet<Integer> holders = new TreeSet<>();
        situation.metadata().topics().values().forEach(topic -> topic.partitions()
                .forEach(holders::addAll));
        return holders;
    }

    // Weights

    private void weigh(Map<PartitionId, Situation.Led> led) {
        Set<Integer> full = situation.withFullDisk();
        for (int broker : holders()) {
            if (!situation.draining().contains(broker) && !full.contains(broker)) {
                carried.put(broker, 0.0);
            }
        }
        double bytesIn = 0;
        double bytesOut = 0;
        double requests = 0;
        for (Situation.Led one : led.values()) {
            bytesIn += one.load().bytesInPerSecond();
            bytesOut += one.load().bytesOutPerSecond();
            requests += one.load().requestsPerSecond();
        }
        bytesIn = Math.max(bytesIn, BYTES_PER_SECOND_MIN);
        bytesOut = Math.max(bytesOut, BYTES_PER_SECOND_MIN);
        requests = Math.max(requests, REQUESTS_PER_SECOND_MIN);
        for (TopicMetadata topic : situation.metadata().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                PartitionId id = new PartitionId(topic.id(), partition);
                Situation.Led known = led.get(id);
                if (known == null || !carried.containsKey(known.broker())) {
                    continue;
                }
                double weight = 1.0 / led.size()
                        + (known.load().bytesInPerSecond() / bytesIn
                                        + known.load().bytesOutPerSecond() / bytesOut
                                        + known.load().requestsPerSecond() / requests)
                                / 3;
                carried.merge(known.broker(), weight, Double::sum);
                if (!history.stays(id, stayedSinceMillis)) {
                    List<Integer> wanted = topic.wanted(partition);
                    List<Integer> heirs = topic.replicas(partition).stream()
                            .filter(wanted::contains)
                            .toList();
                    movable.add(new Candidate(topic.name(), id, known.broker(), heirs, wanted.get(0), weight));
                }
            }
        }
    }

    private double capacityOf(int broker) {
        return situation
                .metadata()
                .broker(broker)
                .map(BrokerRegistration::capacity)
                .orElse(BrokerRegistration.CAPACITY_USUAL);
    }

    /** Returns the mean load per unit of capacity. */
    private double mean() {
        double all = carried.values().stream().mapToDouble(Double::doubleValue).sum();
        double capacity =
                carried.keySet().stream().mapToDouble(this::capacityOf).sum();
        return carried.isEmpty() ? 0 : all / capacity;
    }

    private NavigableMap<Integer, Double> relativeToMean() {
        double mean = mean();
        NavigableMap<Integer, Double> relative = new TreeMap<>();
        carried.forEach((broker, weight) -> relative.put(broker, mean == 0 ? 1 : weight / capacityOf(broker) / mean));
        return relative;
    }

    /** Returns the largest deviation of any broker from the mean, as a fraction of the mean. */
    private double imbalance() {
        return relativeToMean().values().stream()
                .mapToDouble(relative -> Math.abs(relative - 1))
                .max()
                .orElse(0);
    }

    // Transfers

    private Optional<Step> best() {
        double margin = BalancerSettings.MARGIN * mean();
        Step best = null;
        for (Candidate partition : movable) {
            Double giver = carried.get(partition.leader());
            for (int to : partition.heirs()) {
                Double taker = carried.get(to);
                if (giver == null || taker == null || to == partition.leader()) {
                    continue;
                }
                double perCapacity = (1 / capacityOf(partition.leader()) + 1 / capacityOf(to)) / 2;
                double difference = giver / capacityOf(partition.leader())
                        - taker / capacityOf(to)
                        - partition.weight() * perCapacity;
                if (difference < margin) {
                    continue;
                }
                // Before the preference factor, this is half the reduction in the sum of squares.
                double gain = partition.weight() * difference * preference(partition, to);
                if (best == null || gain > best.gain()) {
                    best = new Step(partition, to, gain);
                }
            }
        }
        return Optional.ofNullable(best);
    }

    private static double preference(Candidate partition, int to) {
        if (to == partition.preferred()) {
            return PREFERENCE;
        }
        return partition.leader() == partition.preferred() ? 1 / PREFERENCE : 1;
    }

    private LeaderMove take(Step step) {
        Candidate partition = step.partition();
        NavigableMap<Integer, Double> before = relativeToMean();
        carried.merge(partition.leader(), -partition.weight(), Double::sum);
        carried.merge(step.to(), partition.weight(), Double::sum);
        movable.remove(partition);
        return new LeaderMove(
                partition.topic(),
                partition.id().topicId(),
                partition.id().partition(),
                partition.leader(),
                step.to(),
                String.format(
                        Locale.ROOT,
                        "broker %d is at %.0f%% of the mean load, broker %d at %.0f%%%s",
                        partition.leader(),
                        100 * before.getOrDefault(partition.leader(), 0.0),
                        step.to(),
                        100 * before.getOrDefault(step.to(), 0.0),
                        step.to() == partition.preferred() ? " (preferred leader)" : ""));
    }
}
