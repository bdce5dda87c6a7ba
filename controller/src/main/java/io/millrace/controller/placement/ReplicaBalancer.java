package io.millrace.controller.placement;

import io.millrace.controller.balance.TopicSpread;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Plans reassignments that equalize the brokers' load relative to their capacity, using {@link ReplicaWeights}. It
 * matters most after a broker is added, which only new topics would otherwise use. The result is deterministic.
 *
 * <p>Each reassignment moves one replica. Afterwards the source must have at least the target's previous load, and the
 * target clearly less than the source's previous load. The maximum load therefore never rises, the minimum never falls,
 * and no replica moves back. The target's rack never ends up with more of the partition's replicas than the source's
 * rack had. The target takes the source's position in the preferred leader order.
 *
 * <p>Rack violations are fixed first. If a partition has two replicas in one rack and none in another, one moves to the
 * least loaded broker there, regardless of its load.
 *
 * <p>No reassignment concentrates a topic ({@link TopicSpread}). Those that spread one are preferred, and are the exception
 * to the rule above: they are made at the end even if the totals are even.
 *
 * <p>A broker with a full disk can give up replicas but receives none. A reassignment copies the whole replica, so
 * differences below half a replica are tolerated. Unreachable brokers are left out, and so is every partition with a
 * replica on one, because it has less redundancy to spare.
 *
 * <p>When no replica is left to move, preferred leaders are balanced by count and capacity, as in {@link Placement}
 * (see {@link PreferredLeaders}). That only reorders replicas and copies no data.
 */
public final class ReplicaBalancer {
    /** A rebalance is recommended if it helps and a broker's load differs from the mean by more than this share. */
    private static final double THRESHOLD = 0.25;

    /** The source's load must exceed the target's resulting load by this fraction of the mean replica weight. */
    private static final double MARGIN = 0.5;

    /**
     * A broker's share once all reassignments in progress have completed.
     *
     * @param preferred the number of partitions for which it is the preferred leader
     * @param bytesInPerSecond the write rate of its replicas, as reported by their leaders
     * @param sizeBytes the size of its replicas, as reported by their leaders
     * @param relativeLoad its weighted load per unit of capacity, relative to a mean of 1
     */
    public record Share(int replicas, int preferred, long bytesInPerSecond, long sizeBytes, double relativeLoad) {}

    /**
     * A rebalancing plan.
     *
     * @param moves the reassignments in execution order; empty if the cluster is balanced or rebalancing is blocked
     * @param blockedReason why no reassignments are allowed; empty if they are
     * @param before the share of each broker that may host replicas
     * @param recommended whether the imbalance or a rack violation justifies an automatic rebalance
     */
    public record Plan(
            List<PlannedReassignment> moves,
            Optional<String> blockedReason,
            NavigableMap<Integer, Share> before,
            NavigableMap<Integer, Share> after,
            boolean recommended) {
        public Plan {
            moves = List.copyOf(moves);
        }

        public Plan blockedBy(String reason) {
            return new Plan(List.of(), Optional.of(reason), before, before, false);
        }
    }

    /** @param replicas the replicas in preferred leader order */
    private record Partition(TopicMetadata topic, int number, List<Integer> replicas, double weight) {
        PartitionKey id() {
            return new PartitionKey(topic.id(), number);
        }
    }

    private static final class BrokerUsage {
        final int id;
        final double capacity;
        final Optional<String> rack;
        /** The broker's partitions that may be reassigned. */
        final List<Partition> movable = new ArrayList<>();
        /** Those that may move to each rack, by topic id. A rack's entry is computed on first use. */
        final Map<Optional<String>, Map<Long, List<Partition>>> movableToRack = new HashMap<>();
        /** Whether it had no step that spreads a topic. Only the next plan searches it again. */
        boolean isSpread;

        double load;
        int replicas;
        int preferred;
        long bytesInPerSecond;
        long sizeBytes;

        BrokerUsage(BrokerRegistration broker) {
            this.id = broker.brokerId();
            this.capacity = broker.capacity();
            this.rack = broker.rack();
        }

        int id() {
            return id;
        }

        /** Keeps a partition from moving twice in one plan. */
        void pin(Partition partition) {
            movable.remove(partition);
            for (Map<Long, List<Partition>> byTopic : movableToRack.values()) {
                byTopic.getOrDefault(partition.topic().id(), new ArrayList<>()).remove(partition);
            }
        }

        double relativeLoad() {
            return load / capacity;
        }

        double relativeLoadWith(double weight) {
            return (load + weight) / capacity;
        }

        double preferredWith(int more) {
            return (preferred + more) / capacity;
        }
    }

    private record Step(
            BrokerUsage from,
            BrokerUsage to,
            Partition partition,
            double gain,
            boolean evensTotals,
            boolean spreadsTopic,
            boolean balancesLeaders) {}

    private final ClusterMetadata metadata;
    private final Set<Integer> full;
    private final ReplicaWeights weights;
    /** In the order of the ids. */
    private final Map<Integer, BrokerUsage> usageByBroker = new LinkedHashMap<>();

    private final TopicSpread topics = new TopicSpread(id -> Objects.requireNonNull(usageByBroker.get(id)).capacity);
    /** Whether any replica is being reassigned to another broker. */
    private boolean anyInProgress;
    /** Whether the plan fixes a rack violation. */
    private boolean anyRackViolation;

    private ReplicaBalancer(ClusterMetadata metadata, Set<Integer> brokers, Set<Integer> full, ReplicaWeights weights) {
        this.metadata = metadata;
        this.full = full;
        this.weights = weights;
        brokers.forEach(id -> metadata.broker(id).ifPresent(broker -> usageByBroker.put(id, new BrokerUsage(broker))));
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int number = 0; number < topic.partitionCount(); number++) {
                List<Integer> replicas = topic.targetReplicas(number);
                boolean isReassigning = topic.target(number).isPresent();
                boolean isMovable = !isReassigning && usageByBroker.keySet().containsAll(replicas);
                anyInProgress |= isReassigning && !Set.copyOf(replicas).equals(Set.copyOf(topic.replicas(number)));
                Partition partition =
                        new Partition(topic, number, replicas, weights.of(new PartitionKey(topic.id(), number)));
                for (int id : replicas) {
                    BrokerUsage usage = usageByBroker.get(id);
                    if (usage != null) {
                        account(usage, partition, replicas.get(0) == id, 1);
                        if (isMovable) {
                            usage.movable.add(partition);
                        }
                    }
                }
            }
        }
    }

    /**
     * Plans a rebalance.
     *
     * @param alive the reachable brokers
     * @param full the brokers whose disks are full
     * @param movesMax the maximum number of reassignments to return
     */
    public static Plan plan(
            ClusterMetadata metadata, Set<Integer> alive, Set<Integer> full, ReplicaWeights weights, int movesMax) {
        Set<Integer> brokers = ClusterReassignmentPlanner.candidates(metadata, alive);
        return new ReplicaBalancer(metadata, brokers, full, weights).plan(movesMax, false);
    }

    private Plan plan(int movesMax, boolean onlyIfRecommended) {
        NavigableMap<Integer, Share> before = shares();
        boolean isUneven = before.values().stream().anyMatch(share -> Math.abs(share.relativeLoad() - 1) > THRESHOLD);
        Optional<String> blockedReason = metadata.draining().stream()
                .filter(broker -> metadata.replicasOn(broker) > 0)
                .findFirst()
                .map(broker -> "broker " + broker + " is still being drained");
        List<PlannedReassignment> moves = new ArrayList<>();
        if (blockedReason.isEmpty()) {
            spreadOverRacks(moves, movesMax);
            if (isUneven || !onlyIfRecommended) {
                balance(moves, movesMax);
            }
        }
        return new Plan(moves, blockedReason, before, shares(), !moves.isEmpty() && (anyRackViolation || isUneven));
    }

    /** Returns a plan with the first reassignment if a rebalance is recommended. Otherwise it searches for none. */
    public static Plan advise(ClusterMetadata metadata, Set<Integer> alive, Set<Integer> full, ReplicaWeights weights) {
        Set<Integer> brokers = ClusterReassignmentPlanner.candidates(metadata, alive);
        return new ReplicaBalancer(metadata, brokers, full, weights).plan(1, true);
    }

    /** Returns the share of every registered broker, including draining ones. */
    public static NavigableMap<Integer, Share> shares(ClusterMetadata metadata, ReplicaWeights weights) {
        return new ReplicaBalancer(metadata, metadata.brokers().keySet(), Set.of(), weights).shares();
    }

    private void balance(List<PlannedReassignment> moves, int movesMax) {
        while (moves.size() < movesMax) {
            Optional<Step> step = best(false).or(() -> best(true));
            if (step.isEmpty()) {
                break;
            }
            moves.add(applyMove(step.get()));
        }
        // A replica in transit may be moved again once it arrives, so reordering before then could be wasted.
        // It would also be wasted while the partitions of an unreachable broker are left out.
        if (moves.size() < movesMax && !anyInProgress && usageByBroker.keySet().equals(metadata.activeBrokers())) {
            balancePreferredLeaders(moves, movesMax);
        }
    }

    /** Fixes at most one rack violation per partition. Further ones are left to the next plan. */
    private void spreadOverRacks(List<PlannedReassignment> moves, int movesMax) {
        for (Partition partition : movable()) {
            if (moves.size() == movesMax) {
                return;
            }
            Optional<BrokerUsage> from = partition.replicas().stream()
                    .map(usageByBroker::get)
                    .filter(Objects::nonNull)
                    .filter(usage -> replicasInRackOf(usage, usage, partition) > 0)
                    .max(Comparator.comparingDouble(BrokerUsage::relativeLoad).thenComparingInt(BrokerUsage::id));
            Optional<BrokerUsage> to = from.flatMap(leaving -> usageByBroker.values().stream()
                    .filter(usage -> usage.rack.isPresent() // a broker without a rack could be in any rack
                            && !partition.replicas().contains(usage.id)
                            && !full.contains(usage.id)
                            && replicasInRackOf(usage, leaving, partition) == 0)
                    .min(Comparator.comparingDouble(BrokerUsage::relativeLoad).thenComparingInt(BrokerUsage::id)));
            if (to.isPresent()) {
                anyRackViolation = true;
                moves.add(applyMove(
                        partition,
                        from.get(),
                        to.get(),
                        "rack " + from.get().rack.orElse("") + " has two of its replicas and rack "
                                + to.get().rack.orElse("") + " has none"));
            }
        }
    }

    /** Returns each partition that is not being reassigned, once. */
    private List<Partition> movable() {
        return usageByBroker.values().stream()
                .flatMap(usage -> usage.movable.stream()
                        .filter(partition -> partition.replicas().get(0) == usage.id))
                .toList();
    }

    /** Balances each topic, and then the partitions that are the only ones of their topics. */
    private void balancePreferredLeaders(List<PlannedReassignment> moves, int movesMax) {
        Map<Long, List<Partition>> byTopic = movable().stream()
                .collect(Collectors.groupingBy(
                        it -> it.topic().partitionCount() == 1
                                ? Long.MAX_VALUE
                                : it.topic().id(),
                        TreeMap::new,
                        Collectors.toList()));
        byTopic.values().forEach(partitions -> balancePreferredLeaders(partitions, moves, movesMax));
    }

    private void balancePreferredLeaders(List<Partition> partitions, List<PlannedReassignment> moves, int movesMax) {
        List<BrokerUsage> brokers = List.copyOf(usageByBroker.values());
        List<Integer> ids = List.copyOf(usageByBroker.keySet());
        double[] capacity =
                brokers.stream().mapToDouble(usage -> usage.capacity).toArray();
        PreferredLeaders leaders = new PreferredLeaders(
                capacity,
                brokers.stream().mapToInt(usage -> usage.preferred).toArray(),
                partitions.get(0).topic().partitionCount() == 1
                        ? new double[0]
                        : PreferredLeaders.surplus(
                                capacity,
                                partitions.stream()
                                        .map(it -> ids.indexOf(it.replicas().get(0))),
                                0));
        partitions.forEach(partition ->
                leaders.add(partition.replicas().stream().mapToInt(ids::indexOf).toArray()));
        Set<Integer> changedPartitions = new HashSet<>();
        List<PreferredLeaders.LeaderChange> chain = leaders.next();
        // A second leader change for the same partition is left to the next plan.
        while (!chain.isEmpty() && chain.stream().allMatch(change -> changedPartitions.add(change.partition()))) {
            BrokerUsage source = brokers.get(chain.get(chain.size() - 1).from());
            BrokerUsage destination = brokers.get(chain.get(0).to());
            String reason = "broker " + source.id + " is the preferred leader of "
                    + (source.preferredWith(0) > destination.preferredWith(1)
                            ? source.preferred + " partitions, broker " + destination.id + " of "
                                    + destination.preferred
                            : "more of the topic than broker " + destination.id)
                    + "; no data is copied";
            for (PreferredLeaders.LeaderChange change : chain) {
                if (moves.size() == movesMax) {
                    return;
                }
                moves.add(reorder(
                        partitions.get(change.partition()),
                        brokers.get(change.from()),
                        brokers.get(change.to()),
                        reason));
            }
            chain = leaders.next();
        }
    }

    private static PlannedReassignment reorder(Partition partition, BrokerUsage from, BrokerUsage to, String reason) {
        List<Integer> target = new ArrayList<>(partition.replicas());
        Collections.swap(target, 0, target.indexOf(to.id));
        from.preferred--;
        to.preferred++;
        return move(partition, target, reason);
    }

    private static PlannedReassignment move(Partition partition, List<Integer> target, String reason) {
        return new PlannedReassignment(
                partition.topic().name(),
                partition.topic().id(),
                partition.number(),
                partition.replicas(),
                target,
                ReassignmentCause.BALANCE,
                reason);
    }

    /**
     * Returns a step from the most loaded broker that can shed a replica to the least loaded one that can take it.
     *
     * @param forTopic whether to look for a step that spreads a topic, whatever it does to the totals
     */
    private Optional<Step> best(boolean forTopic) {
        List<BrokerUsage> byLoad = new ArrayList<>(usageByBroker.values());
        byLoad.sort(Comparator.comparingDouble(BrokerUsage::relativeLoad).thenComparingInt(BrokerUsage::id));
        for (int from = byLoad.size() - 1; from >= 0; from--) {
            if (forTopic && byLoad.get(from).isSpread) {
                continue;
            }
            for (int to = 0; to < (forTopic ? byLoad.size() : from); to++) {
                Optional<Step> step = full.contains(byLoad.get(to).id)
                        ? Optional.empty()
                        : best(byLoad.get(from), byLoad.get(to), forTopic);
                if (step.isPresent()) {
                    return step;
                }
            }
            byLoad.get(from).isSpread |= forTopic;
        }
        return Optional.empty();
    }

    private Optional<Step> best(BrokerUsage from, BrokerUsage to, boolean forTopic) {
        double margin = MARGIN * weights.mean() / Math.max(from.capacity, to.capacity);
        if (!forTopic && to.relativeLoadWith(1) > from.relativeLoad() - margin) {
            return Optional.empty(); // No replica weighs less than 1.
        }
        Step best = null;
        for (Partition partition : candidates(from, to, forTopic)) {
            double weight = partition.weight();
            boolean evensTotals = to.relativeLoadWith(weight) <= from.relativeLoad() - margin
                    && from.relativeLoadWith(-weight) >= to.relativeLoad();
            if (partition.replicas().contains(to.id) || !(forTopic || evensTotals)) {
                continue;
            }
            TopicSpread.Effect effect = topics.effectOf(partition.topic().id(), from.id, to.id, weight);
            boolean spreads = effect == TopicSpread.Effect.SPREADS;
            if (forTopic ? !spreads : effect == TopicSpread.Effect.CONCENTRATES) {
                continue;
            }
            // This is half the reduction in the sum of squares.
            double gain = weight
                    * (from.relativeLoad() - to.relativeLoad() - weight * (1 / from.capacity + 1 / to.capacity) / 2);
            boolean isPreferredLeader = partition.replicas().get(0) == from.id;
            boolean balancesLeaders = isPreferredLeader == (from.preferredWith(0) > to.preferredWith(1));
            if (best == null
                    || (spreads != best.spreadsTopic()
                            ? spreads
                            : gain > best.gain()
                                    || (gain == best.gain() && balancesLeaders && !best.balancesLeaders()))) {
                best = new Step(from, to, partition, gain, evensTotals, spreads, balancesLeaders);
            }
        }
        return Optional.ofNullable(best);
    }

    /** Returns the partitions whose rack spread allows a move between these brokers. */
    private List<Partition> candidates(BrokerUsage from, BrokerUsage to, boolean forTopic) {
        Map<Long, List<Partition>> byTopic = from.movableToRack.computeIfAbsent(
                to.rack,
                rack -> from.movable.stream()
                        .filter(it -> replicasInRackOf(to, from, it) <= replicasInRackOf(from, from, it))
                        .collect(
                                Collectors.groupingBy(it -> it.topic().id(), LinkedHashMap::new, Collectors.toList())));
        List<Partition> candidates = new ArrayList<>();
        byTopic.forEach((topic, partitions) -> {
            if (!forTopic || topics.spreadsByCount(topic, from.id, to.id)) {
                candidates.addAll(partitions);
            }
        });
        return candidates;
    }

    /** Counts the partition's replicas in a broker's rack, excluding the one that is leaving. */
    private int replicasInRackOf(BrokerUsage broker, BrokerUsage leaving, Partition partition) {
        int count = 0;
        for (int id : partition.replicas()) {
            Optional<String> rack = Objects.requireNonNull(usageByBroker.get(id)).rack;
            count += id != leaving.id && rack.isPresent() && rack.equals(broker.rack) ? 1 : 0;
        }
        return count;
    }

    private PlannedReassignment applyMove(Step step) {
        BrokerUsage from = step.from();
        BrokerUsage to = step.to();
        Partition partition = step.partition();
        String reason = String.format(
                Locale.ROOT,
                "broker %d is at %.0f%% of the mean load, broker %d at %.0f%%",
                from.id,
                100 * relative(from),
                to.id,
                100 * relative(to));
        return applyMove(
                partition,
                from,
                to,
                step.evensTotals() ? reason : "broker " + from.id + " has more of the topic than broker " + to.id);
    }

    private PlannedReassignment applyMove(Partition partition, BrokerUsage from, BrokerUsage to, String reason) {
        List<Integer> target = new ArrayList<>(partition.replicas());
        target.replaceAll(id -> id == from.id ? to.id : id);
        boolean isPreferredLeader = partition.replicas().get(0) == from.id;
        account(from, partition, isPreferredLeader, -1);
        account(to, partition, isPreferredLeader, 1);
        partition.replicas().stream()
                .map(usageByBroker::get)
                .filter(Objects::nonNull)
                .forEach(usage -> usage.pin(partition));
        return move(partition, target, reason);
    }

    private void account(BrokerUsage usage, Partition partition, boolean isPreferredLeader, int sign) {
        usage.load += sign * partition.weight();
        topics.add(partition.topic().id(), usage.id, partition.weight(), sign);
        usage.replicas += sign;
        usage.preferred += isPreferredLeader ? sign : 0;
        usage.bytesInPerSecond += sign * weights.bytesInPerSecond(partition.id());
        usage.sizeBytes += sign * weights.sizeBytes(partition.id());
    }

    private double relative(BrokerUsage usage) {
        double totalLoad = 0;
        double capacity = 0;
        for (BrokerUsage each : usageByBroker.values()) {
            totalLoad += each.load;
            capacity += each.capacity;
        }
        return totalLoad == 0 ? 1 : usage.relativeLoad() / (totalLoad / capacity);
    }

    private NavigableMap<Integer, Share> shares() {
        NavigableMap<Integer, Share> shares = new TreeMap<>();
        usageByBroker.forEach((id, usage) -> shares.put(
                id,
                new Share(usage.replicas, usage.preferred, usage.bytesInPerSecond, usage.sizeBytes, relative(usage))));
        return shares;
    }
}
