package io.millrace.controller.placement;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Plans the reassignments away from draining and lost brokers. Each replica goes to a live broker that is not draining.
 * In order of priority, it prefers free disk space, a rack without another replica of the partition, the fewest
 * replicas relative to capacity, and the lowest id. The new broker takes the old one's position in the preferred leader
 * order. The result is deterministic.
 *
 * <p>A reassignment whose target must also be vacated is redirected. One whose cause has gone away, because the broker
 * is back or no longer draining, is reverted. Internal topics grow to three replicas once there are three brokers.
 */
public final class ReplicaMoves {
    /**
     * The result of planning.
     *
     * @param moves the reassignments, ordered by topic and partition
     * @param blocked the partitions that need a reassignment but cannot get one
     */
    public record Plan(List<ReplicaMove> moves, List<Stuck> stuck) {
        public Plan {
            moves = List.copyOf(moves);
            stuck = List.copyOf(stuck);
        }
    }

    /** @param reason identical text for all partitions with the same cause, so that they can be grouped */
    public record Stuck(String partition, String why) {}

    private static final int INTERNAL_REPLICAS = 3;
    private static final String REPLACES = ", which overrides a requested reassignment";

    private final ClusterMetadata metadata;
    private final Set<Integer> alive;
    private final Set<Integer> full;
    private final Set<Integer> lost;
    private final NavigableSet<Integer> active;
    private final NavigableSet<Integer> candidates;
    /** Each broker's replica count once all reassignments have completed. */
    private final Map<Integer, Integer> replicas;

    private final List<ReplicaMove> moves = new ArrayList<>();
    private final List<Stuck> stuck = new ArrayList<>();

    private ReplicaMoves(ClusterMetadata metadata, Set<Integer> alive, Set<Integer> full, Set<Integer> lost) {
        this.metadata = metadata;
        this.alive = alive;
        this.full = full;
        this.lost = lost;
        this.active = metadata.activeBrokers();
        this.candidates = candidates(metadata, alive);
        candidates.removeAll(lost);
        this.replicas = replicasWanted(metadata);
    }

    /**
     * Plans all needed reassignments, ignoring concurrency limits.
     *
     * @param alive the reachable brokers
     * @param full the brokers whose disks are full
     * @param lost the brokers that have been down for longer than the replacement delay
     */
    public static Plan plan(ClusterMetadata metadata, Set<Integer> alive, Set<Integer> full, Set<Integer> lost) {
        ReplicaMoves planning = new ReplicaMoves(metadata, alive, full, lost);
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                planning.look(topic, partition);
            }
        }
        return new Plan(planning.moves, planning.stuck);
    }

    /** Returns the brokers that may receive replicas. */
    public static NavigableSet<Integer> candidates(ClusterMetadata metadata, Set<Integer> alive) {
        NavigableSet<Integer> candidates = metadata.activeBrokers();
        candidates.retainAll(alive);
        return candidates;
    }

    /**
     * Returns each partition's replicas for a new replication factor. Added replicas are placed like replacements.
     * Replicas are removed first from unavailable or draining brokers, then from full disks, then from shared racks,
     * then from the most loaded brokers. The preferred leader is kept if it is available.
     *
     * @param replicationFactor at least 1 and at most the number of {@link #candidates}
     */
    public static List<List<Integer>> resized(
            ClusterMetadata metadata,
            Set<Integer> alive,
            Set<Integer> full,
            TopicMetadata topic,
            int replicationFactor) {
        ReplicaMoves planning = new ReplicaMoves(metadata, alive, full, Set.of());
        List<List<Integer>> resized = new ArrayList<>();
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            resized.add(planning.resized(topic.wanted(partition), replicationFactor));
        }
        return resized;
    }

    private List<Integer> resized(List<Integer> wanted, int size) {
        List<Integer> to = new ArrayList<>(wanted);
        while (to.size() < size) {
            Integer more = best(to).orElseThrow();
            to.add(more);
            replicas.merge(more, 1, Integer::sum);
        }
        while (to.size() > size) {
            Integer less = worst(to);
            to.remove(less);
            replicas.merge(less, -1, Integer::sum);
        }
        return to;
    }

    private Integer worst(List<Integer> all) {
        boolean leaderStays = candidates.contains(all.get(0));
        return all.subList(leaderStays ? 1 : 0, all.size()).stream()
                .min(Comparator.<Integer, Boolean>comparing(candidates::contains)
                        .thenComparing(broker -> !full.contains(broker))
                        .thenComparing(Comparator.comparingLong((Integer broker) -> inSameRack(broker, all))
                                .reversed())
                        .thenComparing(Comparator.comparingDouble(
                                        (Integer broker) -> replicas.getOrDefault(broker, 0) / capacityOf(broker))
                                .reversed())
                        .thenComparing(Comparator.reverseOrder()))
                .orElseThrow();
    }

    /** Returns each registered broker's replica count once all reassignments in progress have completed. */
    static Map<Integer, Integer> replicasWanted(ClusterMetadata metadata) {
        Map<Integer, Integer> count = new TreeMap<>();
        metadata.brokers().keySet().forEach(broker -> count.put(broker, 0));
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                topic.wanted(partition).forEach(broker -> count.merge(broker, 1, Integer::sum));
            }
        }
        return count;
    }

    /**
     * Returns the reassignments that may start now.
     *
     * @param alive the reachable brokers. A reassignment without a live majority of its replicas is stalled and does
     *     not count against the limit.
     * @param perBroker the limit on concurrent reassignments to or from one broker
     */
    public static List<ReplicaMove> dueNow(
            List<ReplicaMove> moves, ClusterMetadata metadata, Set<Integer> alive, int perBroker) {
        Map<Integer, Integer> busy = new HashMap<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            topic.reassignments().forEach((partition, reassignment) -> reassignment
                    .target()
                    .filter(target -> hasMajority(topic.replicas(partition), alive))
                    .ifPresent(target -> affected(topic.replicas(partition), target)
                            .forEach(broker -> busy.merge(broker, 1, Integer::sum))));
        }
        List<ReplicaMove> due = new ArrayList<>();
        for (ReplicaMove move : moves) {
            Set<Integer> affected = affected(move.from(), move.to());
            boolean goesOnAnyway = metadata.topic(move.topic())
                    .flatMap(topic -> topic.target(move.partition()))
                    .isPresent();
            if (goesOnAnyway || affected.stream().allMatch(broker -> busy.getOrDefault(broker, 0) < perBroker)) {
                affected.forEach(broker -> busy.merge(broker, 1, Integer::sum));
                due.add(move);
            }
        }
        return due;
    }

    private static boolean hasMajority(List<Integer> replicas, Set<Integer> alive) {
        return replicas.stream().filter(alive::contains).count() > replicas.size() / 2;
    }

    private static Set<Integer> affected(List<Integer> from, List<Integer> to) {
        Set<Integer> all = new HashSet<>(from);
        all.addAll(to);
        all.removeIf(broker -> from.contains(broker) && to.contains(broker));
        return all;
    }

    private void look(TopicMetadata topic, int partition) {
        if (topic.wanted(partition).stream().anyMatch(this::mustBeLeft)) {
            leave(topic, partition);
        } else if (isBackAgain(topic, partition)) {
            Set<Integer> returned = new LinkedHashSet<>(topic.replicas(partition));
            topic.wanted(partition).forEach(returned::remove);
            ReassignmentCause cause =
                    topic.reassignment(partition).orElseThrow().cause();
            String what = cause == ReassignmentCause.BROKER_LOST ? " back" : " no longer draining";
            add(topic, partition, topic.replicas(partition), cause, brokers(returned) + what);
        } else if (shouldGrow(topic, partition)) {
            add(
                    topic,
                    partition,
                    resized(topic.wanted(partition), INTERNAL_REPLICAS),
                    ReassignmentCause.CLUSTER_GROWTH,
                    "an internal topic needs " + INTERNAL_REPLICAS + " replicas");
        }
    }

    /** An internal topic goes from one replica directly to three, because two replicas tolerate no failure. */
    private boolean shouldGrow(TopicMetadata topic, int partition) {
        List<Integer> current = topic.replicas(partition);
        return topic.hasInternalName()
                && topic.target(partition).isEmpty()
                && current.size() < INTERNAL_REPLICAS
                && candidates.size() >= INTERNAL_REPLICAS
                && hasMajority(current, alive);
    }

    private boolean mustBeLeft(int broker) {
        return lost.contains(broker) || !active.contains(broker);
    }

    private boolean isBackAgain(TopicMetadata topic, int partition) {
        return topic.reassignment(partition)
                        .filter(known ->
                                known.cause() == ReassignmentCause.BROKER_LOST || known.cause() == ReassignmentCause.DRAIN)
                        .flatMap(Reassignment::target)
                        .filter(target -> !Set.copyOf(target).equals(Set.copyOf(topic.replicas(partition))))
                        .isPresent()
                && topic.replicas(partition).stream().allMatch(candidates::contains);
    }

    private void leave(TopicMetadata topic, int partition) {
        List<Integer> wanted = topic.wanted(partition);
        String name = topic.name() + "-" + partition;
        if (!hasMajority(topic.replicas(partition), alive)) {
            stuck.add(new Stuck(name, "a majority of its replicas is down"));
            return;
        }
        List<Integer> to = new ArrayList<>(wanted);
        Set<Integer> left = new TreeSet<>();
        for (int place = 0; place < to.size(); place++) {
            int broker = to.get(place);
            if (mustBeLeft(broker)) {
                Optional<Integer> instead = best(to);
                if (instead.isEmpty()) {
                    stuck.add(new Stuck(
                            name, wanted.size() + " replicas are needed, but no broker can replace broker " + broker));
                } else {
                    to.set(place, instead.get());
                    left.add(broker);
                    replicas.merge(broker, -1, Integer::sum);
                    replicas.merge(instead.get(), 1, Integer::sum);
                }
            }
        }
        if (!left.isEmpty()) {
            boolean isLoss = left.stream().anyMatch(lost::contains);
            boolean isAskedFor = isAskedFor(topic, partition);
            ReassignmentCause cause = isLoss ? ReassignmentCause.BROKER_LOST : ReassignmentCause.DRAIN;
            add(
                    topic,
                    partition,
                    to,
                    isAskedFor ? ReassignmentCause.REQUESTED : cause, // keeps it from being reverted later
                    brokers(left) + (isLoss ? " lost" : " drained") + (isAskedFor ? REPLACES : ""));
        }
    }

    private static boolean isAskedFor(TopicMetadata topic, int partition) {
        return topic.reassignment(partition)
                .filter(known -> known.target().isPresent() && known.cause() == ReassignmentCause.REQUESTED)
                .isPresent();
    }

    private Optional<Integer> best(List<Integer> others) {
        return candidates.stream()
                .filter(broker -> !others.contains(broker))
                .min(Comparator.<Integer, Boolean>comparing(full::contains)
                        .thenComparingLong(broker -> inSameRack(broker, others))
                        .thenComparing(broker -> (replicas.getOrDefault(broker, 0) + 1) / capacityOf(broker))
                        .thenComparing(Comparator.naturalOrder()));
    }

    private long inSameRack(int broker, List<Integer> others) {
        Optional<String> rack = rackOf(broker);
        return rack.isEmpty()
                ? 0
                : others.stream()
                        .filter(other -> other != broker
                                && !mustBeLeft(other)
                                && rackOf(other).equals(rack))
                        .count();
    }

    private double capacityOf(int broker) {
        return metadata.broker(broker).map(BrokerRegistration::capacity).orElse(BrokerRegistration.CAPACITY_USUAL);
    }

    private Optional<String> rackOf(int broker) {
        return metadata.broker(broker).flatMap(BrokerRegistration::rack);
    }

    private void add(TopicMetadata topic, int partition, List<Integer> to, ReassignmentCause cause, String reason) {
        moves.add(new ReplicaMove(topic.name(), topic.id(), partition, topic.wanted(partition), to, cause, reason));
    }

    /** Formats {@code broker 3 is} or {@code brokers 3, 4 are}. */
    private static String brokers(Set<Integer> ids) {
        String all = ids.toString().replaceAll("[\\[\\]]", "");
        return ids.size() == 1 ? "broker " + all + " is" : "brokers " + all + " are";
    }
}
