package io.millrace.controller.placement;

import io.millrace.controller.balance.PartitionId;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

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
 * <p>A broker with a full disk can give up replicas but receives none. A reassignment copies the whole replica, so
 * differences below half a replica are tolerated. Nothing is reassigned during a fault.
 *
 * <p>When no replica is left to move, preferred leaders are balanced by count and capacity, as in {@link Placement}
 * (see {@link PreferredLeaders}). That only reorders replicas and copies no data.
 */
public final class ReplicaBalancer {
    /** A rebalance is advised if it can help and a broker's load differs from the mean by more than this fraction. */
    private static final double THRESHOLD = 0.25;

    /** The source's load must exceed the target's resulting load by this fraction of the mean replica weight. */
    private static final double MARGIN = 0.5;

    /**
     * A broker's share once all reassignments in progress have completed.
     *
     * @param preferred the number of partitions for which it is the preferred leader
     * @param bytesInPerSecond the write rate of its replicas, as reported by their leaders
     * @param sizeBytes the size of its replicas, as reported by their leaders
     * @param carried its weighted load per unit of capacity, relative to a mean of 1
     */
    public record Share(int replicas, int preferred, long bytesInPerSecond, long sizeBytes, double carried) {}

    /**
     * A rebalancing plan.
     *
     * @param moves the reassignments in execution order; empty if the cluster is balanced or rebalancing is blocked
     * @param blockedReason why no reassignments are allowed; empty if they are
     * @param before the share of each broker that may host replicas
     * @param advised whether the imbalance or a rack violation justifies an automatic rebalance
     */
    public record Plan(
            List<ReplicaMove> moves,
            Optional<String> obstacle,
            NavigableMap<Integer, Share> before,
            NavigableMap<Integer, Share> after,
            boolean advised) {
        public Plan {
            moves = List.copyOf(moves);
        }
    }

    /** @param replicas the replicas in preferred leader order */
    private record Partition(TopicMetadata topic, int number, List<Integer> replicas, double weight) {
        PartitionId id() {
            return new PartitionId(topic.id(), number);
        }
    }

    private static final class Holder {
        final int id;
        final double capacity;
        final Optional<String> rack;
        /** The broker's partitions that may be reassigned. */
        final List<Partition> movable = new ArrayList<>();

        double carried;
        int replicas;
        int preferred;
        long bytesInPerSecond;
        long sizeBytes;

        Holder(BrokerRegistration broker) {
            this.id = broker.brokerId();
            this.capacity = broker.capacity();
            this.rack = broker.rack();
        }

        int id() {
            return id;
        }

        double fullness() {
            return carried / capacity;
        }

        double fullnessWith(double weight) {
            return (carried + weight) / capacity;
        }

        double preferredWith(int more) {
            return (preferred + more) / capacity;
        }
    }

    private record Step(Holder from, Holder to, Partition partition, double gain, boolean evensLeaders) {}

    private final ClusterMetadata metadata;
    private final Set<Integer> full;
    private final ReplicaWeights weights;
    private final NavigableMap<Integer, Holder> holders = new TreeMap<>();
    /** Whether any replica is being reassigned to another broker. */
    private boolean anyUnderWay;
    /** Whether the plan fixes a rack violation. */
    private boolean anyCrowded;

    private ReplicaBalancer(ClusterMetadata metadata, Set<Integer> brokers, Set<Integer> full, ReplicaWeights weights) {
        this.metadata = metadata;
        this.full = full;
        this.weights = weights;
        brokers.forEach(id -> metadata.broker(id).ifPresent(broker -> holders.put(id, new Holder(broker))));
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int number = 0; number < topic.partitionCount(); number++) {
                List<Integer> replicas = topic.wanted(number);
                anyUnderWay |= !Set.copyOf(replicas).equals(Set.copyOf(topic.replicas(number)));
                Partition partition =
                        new Partition(topic, number, replicas, weights.of(new PartitionId(topic.id(), number)));
                for (int id : replicas) {
                    Holder holder = holders.get(id);
                    if (holder != null) {
                        count(holder, partition, replicas.get(0) == id, 1);
                        if (topic.target(number).isEmpty()) {
                            holder.movable.add(partition);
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
        ReplicaBalancer planning = new ReplicaBalancer(metadata, metadata.activeBrokers(), full, weights);
        NavigableMap<Integer, Share> before = planning.shares();
        Optional<String> obstacle = planning.obstacle(alive);
        List<ReplicaMove> moves = obstacle.isPresent() ? List.of() : planning.moves(movesMax);
        boolean advised = !moves.isEmpty()
                && (planning.anyCrowded
                        || before.values().stream().anyMatch(share -> Math.abs(share.carried() - 1) > THRESHOLD));
        return new Plan(moves, obstacle, before, planning.shares(), advised);
    }

    /** Returns the share of every registered broker, including draining ones. */
    public static NavigableMap<Integer, Share> shares(ClusterMetadata metadata, ReplicaWeights weights) {
        return new ReplicaBalancer(metadata, metadata.brokers().keySet(), Set.of(), weights).shares();
    }

    private Optional<String> obstacle(Set<Integer> alive) {
        for (int broker : metadata.brokers().keySet()) {
            boolean holds = metadata.replicasOn(broker) > 0;
            if (!alive.contains(broker) && (holds || holders.containsKey(broker))) {
                return Optional.of("broker " + broker + " cannot be reached");
            }
            if (holds && !holders.containsKey(broker)) {
                return Optional.of("broker " + broker + " is still being drained");
            }
        }
        return Optional.empty();
    }

    private List<ReplicaMove> moves(int movesMax) {
        List<ReplicaMove> moves = new ArrayList<>();
        spreadOverRacks(moves, movesMax);
        while (moves.size() < movesMax) {
            Optional<Step> step = best();
            if (step.isEmpty()) {
                break;
            }
            moves.add(take(step.get()));
        }
        // A replica in transit may be moved again once it arrives, so reordering before then could be wasted.
        if (moves.size() < movesMax && !anyUnderWay) {
            evenOutLeaders(moves, movesMax);
        }
        return moves;
    }

    /** Fixes at most one rack violation per partition. Further ones are left to the next plan. */
    private void spreadOverRacks(List<ReplicaMove> moves, int movesMax) {
        for (Partition partition : movable()) {
            if (moves.size() == movesMax) {
                return;
            }
            Optional<Holder> from = partition.replicas().stream()
                    .map(holders::get)
                    .filter(Objects::nonNull)
                    .filter(holder -> inRackOf(holder, holder, partition) > 0)
                    .max(Comparator.comparingDouble(Holder::fullness).thenComparing(Holder::id));
            Optional<Holder> to = from.flatMap(leaves -> holders.values().stream()
                    .filter(holder -> holder.rack.isPresent() // a broker without a rack could be in any rack
                            && !partition.replicas().contains(holder.id)
                            && !full.contains(holder.id)
                            && inRackOf(holder, leaves, partition) == 0)
                    .min(Comparator.comparingDouble(Holder::fullness).thenComparing(Holder::id)));
            if (to.isPresent()) {
                anyCrowded = true;
                moves.add(take(
                        partition,
                        from.get(),
                        to.get(),
                        "rack " + from.get().rack.orElse("") + " has two of its replicas and rack " + to.get().rack.orElse("") + " has none"));
            }
        }
    }

    /** Returns each partition that is not being reassigned, once. */
    private List<Partition> movable() {
        return holders.values().stream()
                .flatMap(holder -> holder.movable.stream()
                        .filter(partition -> partition.replicas().get(0) == holder.id))
                .toList();
    }

    private void evenOutLeaders(List<ReplicaMove> moves, int movesMax) {
        List<Holder> brokers = List.copyOf(holders.values());
        List<Integer> ids = List.copyOf(holders.keySet());
        PreferredLeaders leaders = new PreferredLeaders(
                brokers.stream().mapToDouble(holder -> holder.capacity).toArray(),
                brokers.stream().mapToInt(holder -> holder.preferred).toArray());
        List<Partition> partitions = movable();
        partitions.forEach(partition ->
                leaders.add(partition.replicas().stream().mapToInt(ids::indexOf).toArray()));
        Set<Integer> handedOver = new HashSet<>();
        List<PreferredLeaders.HandOver> chain = leaders.next();
        // A second leader change for the same partition is left to the next plan.
        while (!chain.isEmpty() && chain.stream().allMatch(link -> handedOver.add(link.partition()))) {
            Holder giver = brokers.get(chain.get(chain.size() - 1).from());
            Holder taker = brokers.get(chain.get(0).to());
            String reason = "broker " + giver.id + " is the preferred leader of " + giver.preferred + " partitions, broker " + taker.id + " of " + taker.preferred + "; no data is copied";
            for (PreferredLeaders.HandOver link : chain) {
                if (moves.size() == movesMax) {
                    return;
                }
                moves.add(reorder(
                        partitions.get(link.partition()), brokers.get(link.from()), brokers.get(link.to()), reason));
            }
            chain = leaders.next();
        }
    }

    private static ReplicaMove reorder(Partition partition, Holder from, Holder to, String reason) {
        List<Integer> target = new ArrayList<>(partition.replicas());
        Collections.swap(target, 0, target.indexOf(to.id));
        from.preferred--;
        to.preferred++;
        return move(partition, target, reason);
    }

    private static ReplicaMove move(Partition partition, List<Integer> target, String reason) {
        return new ReplicaMove(
                partition.topic().name(),
                partition.topic().id(),
                partition.number(),
                partition.replicas(),
                target,
                ReassignmentCause.BALANCE,
                reason);
    }

    /** Returns a step from the most loaded broker that can shed a replica to the least loaded one that can take it. */
    private Optional<Step> best() {
        List<Holder> byFullness = new ArrayList<>(holders.values());
        byFullness.sort(Comparator.comparingDouble(Holder::fullness).thenComparing(Holder::id));
        for (int from = byFullness.size() - 1; from > 0; from--) {
            for (int to = 0; to < from; to++) {
                Optional<Step> step = full.contains(byFullness.get(to).id)
                        ? Optional.empty()
                        : best(byFullness.get(from), byFullness.get(to));
                if (step.isPresent()) {
                    return step;
                }
            }
        }
        return Optional.empty();
    }

    private Optional<Step> best(Holder from, Holder to) {
        double margin = MARGIN * weights.usual() / Math.max(from.capacity, to.capacity);
        Step best = null;
        for (Partition partition : from.movable) {
            double weight = partition.weight();
            if (partition.replicas().contains(to.id)
                    || to.fullnessWith(weight) > from.fullness() - margin
                    || from.fullnessWith(-weight) < to.fullness()
                    || inRackOf(to, from, partition) > inRackOf(from, from, partition)) {
                continue;
            }
            // This is half the reduction in the sum of squares.
            double gain =
                    weight * (from.fullness() - to.fullness() - weight * (1 / from.capacity + 1 / to.capacity) / 2);
            boolean leads = partition.replicas().get(0) == from.id;
            boolean evensLeaders = leads == (from.preferredWith(0) > to.preferredWith(1));
            if (best == null || gain > best.gain() || (gain == best.gain() && evensLeaders && !best.evensLeaders())) {
                best = new Step(from, to, partition, gain, evensLeaders);
            }
        }
        return Optional.ofNullable(best);
    }

    /** Counts the partition's replicas in a broker's rack, excluding the one that is leaving. */
    private long inRackOf(Holder broker, Holder leaves, Partition partition) {
        return broker.rack.isEmpty()
                ? 0
                : partition.replicas().stream()
                        .filter(other -> other != leaves.id
                                && metadata.broker(other)
                                        .flatMap(BrokerRegistration::rack)
                                        .equals(broker.rack))
                        .count();
    }

    private ReplicaMove take(Step step) {
        Holder from = step.from();
        Holder to = step.to();
        Partition partition = step.partition();
        String reason = String.format(
                Locale.ROOT,
                "broker %d is at %.0f%% of the mean load, broker %d at %.0f%%",
                from.id,
                100 * relative(from),
                to.id,
                100 * relative(to));
        return take(partition, from, to, reason);
    }

    private ReplicaMove take(Partition partition, Holder from, Holder to, String reason) {
        List<Integer> target = new ArrayList<>(partition.replicas());
        target.replaceAll(id -> id == from.id ? to.id : id);
        boolean leads = partition.replicas().get(0) == from.id;
        count(from, partition, leads, -1);
        count(to, partition, leads, 1);
        partition.replicas().stream()
                .map(holders::get)
                .filter(Objects::nonNull)
                .forEach(holder -> holder.movable.remove(partition));
        return move(partition, target, reason);
    }

    private void count(Holder holder, Partition partition, boolean leads, int sign) {
        holder.carried += sign * partition.weight();
        holder.replicas += sign;
        holder.preferred += leads ? sign : 0;
        holder.bytesInPerSecond += sign * weights.bytesInPerSecond(partition.id());
        holder.sizeBytes += sign * weights.sizeBytes(partition.id());
    }

    private double relative(Holder holder) {
        double carried = 0;
        double capacity = 0;
        for (Holder each : holders.values()) {
            carried += each.carried;
            capacity += each.capacity;
        }
        return carried == 0 ? 1 : holder.fullness() / (carried / capacity);
    }

    private NavigableMap<Integer, Share> shares() {
        NavigableMap<Integer, Share> shares = new TreeMap<>();
        holders.forEach((id, holder) -> shares.put(
                id,
                new Share(
                        holder.replicas,
                        holder.preferred,
                        holder.bytesInPerSecond,
                        holder.sizeBytes,
                        relative(holder))));
        return shares;
    }
}
