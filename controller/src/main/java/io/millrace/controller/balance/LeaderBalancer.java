package io.millrace.controller.balance;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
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
 * <p>Each topic comes first: no transfer concentrates one, and those that spread one are made even if the totals are
 * even ({@link TopicSpread}).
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
            Optional<String> blockedReason,
            NavigableMap<Integer, Double> loads,
            NavigableMap<Integer, Double> loadsAfter,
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
            String topic, PartitionKey id, int leader, List<Integer> targets, int preferred, double weight) {}

    private record Step(Candidate partition, int to, double gain, boolean spreadsTopic) {}

    private final BalancerInput input;
    private final BalanceHistory history;
    private final BalancerSettings settings;
    private final long cooldownCutoffMillis;
    private final NavigableMap<Integer, Double> loads = new TreeMap<>();
    private final List<Candidate> movable = new ArrayList<>();
    private final TopicSpread topics = new TopicSpread(this::capacityOf);

    private LeaderBalancer(BalancerInput input, BalanceHistory history, BalancerSettings settings) {
        this.input = input;
        this.history = history;
        this.settings = settings;
        this.cooldownCutoffMillis = input.nowMillis() - settings.cooldownMillis();
    }

    /** Returns the plan for one cycle. The result is deterministic. */
    public static Plan plan(BalancerInput input, BalanceHistory history, BalancerSettings settings) {
        return new LeaderBalancer(input, history, settings).plan();
    }

    private Plan plan() {
        Map<PartitionKey, BalancerInput.LeaderReport> led = input.leaders();
        Optional<String> blockedReason = blockedReason(led);
        if (blockedReason.isPresent()) {
            return new Plan(
                    List.of(),
                    blockedReason,
                    new TreeMap<>(),
                    new TreeMap<>(),
                    history.afterCycle(history.balancing(), cooldownCutoffMillis));
        }
        computeLoads(led);
        NavigableMap<Integer, Double> before = relativeToMean();
        double limit = settings.threshold() * (history.balancing() ? BalancerSettings.STOP_FRACTION : 1);
        List<LeaderMove> moves = new ArrayList<>();
        boolean unbalanced = imbalance() > limit;
        while (moves.size() < settings.movesMax()) {
            Optional<Step> best = bestStep(unbalanced);
            if (best.isEmpty()) {
                unbalanced = false; // no transfer improves the balance
                break;
            }
            moves.add(applyStep(best.get()));
            unbalanced = imbalance() > settings.threshold() * (unbalanced ? BalancerSettings.STOP_FRACTION : 1);
        }
        return new Plan(
                moves,
                Optional.empty(),
                before,
                relativeToMean(),
                history.afterCycle(unbalanced, cooldownCutoffMillis));
    }

    // Blocking conditions

    private Optional<String> blockedReason(Map<PartitionKey, BalancerInput.LeaderReport> led) {
        for (int broker : brokersWithReplicas()) {
            if (!input.alive().contains(broker)) {
                return Optional.of("broker " + broker + " cannot be reached");
            }
        }
        long settledMillis = history.brokersChangedMillis() + settings.settleMillis();
        if (input.nowMillis() < settledMillis) {
            return Optional.of("a broker joined or left recently");
        }
        for (int broker : brokersWithReplicas()) {
            LoadReport report = input.reports().get(broker);
            if (report == null
                    || report.receivedMillis() <= history.lastMoveMillis()
                    || report.receivedMillis() < input.nowMillis() - settings.reportAgeMillisMax()) {
                return Optional.of("broker " + broker + " has not reported its load recently");
            }
        }
        for (TopicMetadata topic : input.metadata().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                BalancerInput.LeaderReport known = led.get(new PartitionKey(topic.id(), partition));
                if (known == null) {
                    return Optional.of("partition " + topic.name() + "-" + partition + " has no leader");
                } else if (known.load().laggingReplicas() > 0) {
                    return Optional.of("a replica of partition " + topic.name() + "-" + partition + " is behind");
                }
            }
        }
        return Optional.empty();
    }

    /** Returns the brokers that host at least one replica. */
    private NavigableSet<Integer> brokersWithReplicas() {
        NavigableSet<Integer> brokersWithReplicas = new TreeSet<>();
        input.metadata().topics().values().forEach(topic -> topic.partitions().forEach(brokersWithReplicas::addAll));
        return brokersWithReplicas;
    }

    // Weights

    private void computeLoads(Map<PartitionKey, BalancerInput.LeaderReport> led) {
        Set<Integer> full = input.brokersWithFullDisk();
        for (int broker : brokersWithReplicas()) {
            if (!input.draining().contains(broker) && !full.contains(broker)) {
                loads.put(broker, 0.0);
            }
        }
        double bytesIn = 0;
        double bytesOut = 0;
        double requests = 0;
        for (BalancerInput.LeaderReport one : led.values()) {
            bytesIn += one.load().bytesInPerSecond();
            bytesOut += one.load().bytesOutPerSecond();
            requests += one.load().requestsPerSecond();
        }
        bytesIn = Math.max(bytesIn, BYTES_PER_SECOND_MIN);
        bytesOut = Math.max(bytesOut, BYTES_PER_SECOND_MIN);
        requests = Math.max(requests, REQUESTS_PER_SECOND_MIN);
        for (TopicMetadata topic : input.metadata().topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                PartitionKey id = new PartitionKey(topic.id(), partition);
                BalancerInput.LeaderReport known = led.get(id);
                if (known == null || !loads.containsKey(known.broker())) {
                    continue;
                }
                double weight = 1.0 / led.size()
                        + (known.load().bytesInPerSecond() / bytesIn
                                        + known.load().bytesOutPerSecond() / bytesOut
                                        + known.load().requestsPerSecond() / requests)
                                / 3;
                loads.merge(known.broker(), weight, Double::sum);
                topics.add(topic.id(), known.broker(), weight, 1);
                if (!history.isInCooldown(id, cooldownCutoffMillis)) {
                    List<Integer> targetReplicas = topic.targetReplicas(partition);
                    List<Integer> targets = topic.replicas(partition).stream()
                            .filter(targetReplicas::contains)
                            .toList();
                    movable.add(
                            new Candidate(topic.name(), id, known.broker(), targets, targetReplicas.get(0), weight));
                }
            }
        }
    }

    private double capacityOf(int broker) {
        return input.metadata()
                .broker(broker)
                .map(BrokerRegistration::capacity)
                .orElse(BrokerRegistration.DEFAULT_CAPACITY);
    }

    /** Returns the mean load per unit of capacity. */
    private double mean() {
        double all = loads.values().stream().mapToDouble(Double::doubleValue).sum();
        double capacity = loads.keySet().stream().mapToDouble(this::capacityOf).sum();
        return loads.isEmpty() ? 0 : all / capacity;
    }

    private NavigableMap<Integer, Double> relativeToMean() {
        double mean = mean();
        NavigableMap<Integer, Double> relative = new TreeMap<>();
        loads.forEach((broker, weight) -> relative.put(broker, mean == 0 ? 1 : weight / capacityOf(broker) / mean));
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

    private Optional<Step> bestStep(boolean unbalanced) {
        double margin = BalancerSettings.MARGIN * mean();
        Step best = null;
        for (Candidate partition : movable) {
            Double sourceLoad = loads.get(partition.leader());
            for (int to : partition.targets()) {
                Double targetLoad = loads.get(to);
                if (sourceLoad == null || targetLoad == null || to == partition.leader()) {
                    continue;
                }
                double perCapacity = (1 / capacityOf(partition.leader()) + 1 / capacityOf(to)) / 2;
                double difference = sourceLoad / capacityOf(partition.leader())
                        - targetLoad / capacityOf(to)
                        - partition.weight() * perCapacity;
                TopicSpread.Effect effect =
                        topics.effectOf(partition.id().topicId(), partition.leader(), to, partition.weight());
                boolean spreads = effect == TopicSpread.Effect.SPREADS;
                if (!spreads && (!unbalanced || difference < margin || effect == TopicSpread.Effect.CONCENTRATES)) {
                    continue;
                }
                // Before the preference factor, this is half the reduction in the sum of squares.
                double gain =
                        partition.weight() * difference * Math.pow(preference(partition, to), Math.signum(difference));
                if (best == null || (spreads == best.spreadsTopic() ? gain > best.gain() : spreads)) {
                    best = new Step(partition, to, gain, spreads);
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

    private LeaderMove applyStep(Step step) {
        Candidate partition = step.partition();
        NavigableMap<Integer, Double> before = relativeToMean();
        loads.merge(partition.leader(), -partition.weight(), Double::sum);
        loads.merge(step.to(), partition.weight(), Double::sum);
        topics.add(partition.id().topicId(), partition.leader(), partition.weight(), -1);
        topics.add(partition.id().topicId(), step.to(), partition.weight(), 1);
        movable.remove(partition);
        return new LeaderMove(
                partition.topic(),
                partition.id().topicId(),
                partition.id().partition(),
                partition.leader(),
                step.to(),
                String.format(
                        Locale.ROOT,
                        "broker %d is at %.0f%% of the mean load, broker %d at %.0f%%%s%s",
                        partition.leader(),
                        100 * before.getOrDefault(partition.leader(), 0.0),
                        step.to(),
                        100 * before.getOrDefault(step.to(), 0.0),
                        step.to() == partition.preferred() ? " (preferred leader)" : "",
                        step.spreadsTopic() && step.gain() <= 0 ? "; this spreads the topic's leaders" : ""));
    }
}
