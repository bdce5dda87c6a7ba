package io.millrace.controller.placement;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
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
 * replicas of the topic and then of all topics relative to capacity, and the lowest id. The new broker takes the old one's position in the preferred leader
 * order. The result is deterministic.
 *
 * <p>A reassignment whose target must also be vacated is redirected. One whose cause has gone away, because the broker
 * is back or no longer draining, is reverted.
 *
 * <p>Internal topics follow the size of the cluster. They grow to three replicas once there are three brokers, shrink
 * when drains leave fewer, and are spread over racks once there are three racks.
 */
public final class ClusterReassignmentPlanner {
    /**
     * The result of planning.
     *
     * @param moves the reassignments, ordered by topic and partition
     * @param blocked the partitions that need a reassignment but cannot get one
     */
    public record Plan(List<PlannedReassignment> moves, List<BlockedPartition> blocked) {
        public Plan {
            moves = List.copyOf(moves);
            blocked = List.copyOf(blocked);
        }
    }

    /** @param reason identical text for all partitions with the same cause, so that they can be grouped */
    public record BlockedPartition(String partition, String reason) {}

    /** The replication factor of internal topics in a cluster that has enough brokers. */
    public static final int INTERNAL_REPLICAS = 3;

    private static final String OVERRIDE_SUFFIX = ", which overrides a requested reassignment";

    private final ClusterMetadata metadata;
    private final Set<Integer> alive;
    private final Set<Integer> full;
    private final Set<Integer> lost;
    private final NavigableSet<Integer> active;
    private final NavigableSet<Integer> candidates;
    /** Each broker's replica count once all reassignments have completed. */
    private final Map<Integer, Integer> replicas;

    /** The same for the topic that is being planned. */
    private final Map<Integer, Integer> topicReplicas = new HashMap<>();

    private final List<PlannedReassignment> moves = new ArrayList<>();
    private final List<BlockedPartition> blocked = new ArrayList<>();

    private ClusterReassignmentPlanner(
            ClusterMetadata metadata, Set<Integer> alive, Set<Integer> full, Set<Integer> lost) {
        this.metadata = metadata;
        this.alive = alive;
        this.full = full;
        this.lost = lost;
        this.active = metadata.activeBrokers();
        this.candidates = candidates(metadata, alive);
        candidates.removeAll(lost);
        this.replicas = targetReplicaCounts(metadata);
    }

    /**
     * Plans all needed reassignments, ignoring concurrency limits.
     *
     * @param alive the reachable brokers
     * @param full the brokers whose disks are full
     * @param lost the brokers that have been down for longer than the replacement delay
     */
    public static Plan plan(ClusterMetadata metadata, Set<Integer> alive, Set<Integer> full, Set<Integer> lost) {
        ClusterReassignmentPlanner planner = new ClusterReassignmentPlanner(metadata, alive, full, lost);
        for (TopicMetadata topic : metadata.topics().values()) {
            planner.startTopic(topic);
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                planner.planPartition(topic, partition);
            }
        }
        return new Plan(planner.moves, planner.blocked);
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
        ClusterReassignmentPlanner planner = new ClusterReassignmentPlanner(metadata, alive, full, Set.of());
        planner.startTopic(topic);
        List<List<Integer>> resized = new ArrayList<>();
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            resized.add(planner.resized(topic.targetReplicas(partition), replicationFactor));
        }
        return resized;
    }

    private void startTopic(TopicMetadata topic) {
        topicReplicas.clear();
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            topic.targetReplicas(partition).forEach(broker -> topicReplicas.merge(broker, 1, Integer::sum));
        }
    }

    private void count(int broker, int change) {
        replicas.merge(broker, change, Integer::sum);
        topicReplicas.merge(broker, change, Integer::sum);
    }

    private List<Integer> resized(List<Integer> targetReplicas, int size) {
        List<Integer> to = new ArrayList<>(targetReplicas);
        while (to.size() < size) {
            Integer added = bestCandidate(to).orElseThrow();
            to.add(added);
            count(added, 1);
        }
        while (to.size() > size) {
            Integer removed = replicaToRemove(to);
            to.remove(/* element */ removed);
            count(removed, -1);
        }
        return to;
    }

    private Integer replicaToRemove(List<Integer> all) {
        boolean leaderStays = candidates.contains(all.get(0));
        return all.subList(leaderStays ? 1 : 0, all.size()).stream()
                .min(Comparator.<Integer, Boolean>comparing(candidates::contains)
                        .thenComparing(broker -> !full.contains(broker))
                        .thenComparing(Comparator.comparingLong((Integer broker) -> inSameRack(broker, all))
                                .reversed())
                        .thenComparingDouble(broker -> -topicReplicas.getOrDefault(broker, 0) / capacityOf(broker))
                        .thenComparing(Comparator.comparingDouble(
                                        (Integer broker) -> replicas.getOrDefault(broker, 0) / capacityOf(broker))
                                .reversed())
                        .thenComparing(Comparator.reverseOrder()))
                .orElseThrow();
    }

    /** Returns each registered broker's replica count once all reassignments in progress have completed. */
    static Map<Integer, Integer> targetReplicaCounts(ClusterMetadata metadata) {
        Map<Integer, Integer> count = new TreeMap<>();
        metadata.brokers().keySet().forEach(broker -> count.put(broker, 0));
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                topic.targetReplicas(partition).forEach(broker -> count.merge(broker, 1, Integer::sum));
            }
        }
        return count;
    }

    static boolean hasMajority(List<Integer> replicas, Set<Integer> alive) {
        return replicas.stream().filter(alive::contains).count() > replicas.size() / 2;
    }

    private void planPartition(TopicMetadata topic, int partition) {
        if (topic.targetReplicas(partition).stream().anyMatch(this::mustVacate)) {
            replaceVacatedReplicas(topic, partition);
        } else if (shouldRevert(topic, partition)) {
            Set<Integer> returned = new LinkedHashSet<>(topic.replicas(partition));
            topic.targetReplicas(partition).forEach(returned::remove);
            ReassignmentCause cause =
                    topic.reassignment(partition).orElseThrow().cause();
            String state = cause == ReassignmentCause.BROKER_LOST ? " back" : " no longer draining";
            add(topic, partition, topic.replicas(partition), cause, brokers(returned) + state);
        } else if (shouldGrow(topic, partition)) {
            add(
                    topic,
                    partition,
                    resized(topic.targetReplicas(partition), INTERNAL_REPLICAS),
                    ReassignmentCause.CLUSTER_GROWTH,
                    "an internal topic needs " + INTERNAL_REPLICAS + " replicas");
        } else if (topic.hasInternalName()
                && topic.target(partition).isEmpty()
                && alive.containsAll(topic.replicas(partition))) {
            spreadOverRacks(topic, partition);
        }
    }

    /** An internal topic is created on first use, possibly before the brokers of the other racks have started. */
    private void spreadOverRacks(TopicMetadata topic, int partition) {
        List<Integer> from = topic.replicas(partition);
        List<Integer> emptiestFirst = candidates.stream()
                .filter(broker -> !full.contains(broker))
                .sorted(Comparator.comparingDouble(this::loadWithOneMore))
                .toList();
        List<Integer> to = RackSpread.spread(metadata, from, emptiestFirst);
        if (!to.equals(from)) {
            from.forEach(broker -> count(broker, -1));
            to.forEach(broker -> count(broker, 1));
            add(topic, partition, to, ReassignmentCause.CLUSTER_GROWTH, "one rack has a majority of its replicas");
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

    private boolean mustVacate(int broker) {
        return lost.contains(broker) || !active.contains(broker);
    }

    private boolean shouldRevert(TopicMetadata topic, int partition) {
        return topic.reassignment(partition)
                        .filter(reassignment -> reassignment.cause() == ReassignmentCause.BROKER_LOST
                                || reassignment.cause() == ReassignmentCause.DRAIN)
                        .flatMap(Reassignment::target)
                        .filter(target -> !Set.copyOf(target).equals(Set.copyOf(topic.replicas(partition))))
                        .isPresent()
                && topic.replicas(partition).stream().allMatch(candidates::contains);
    }

    private void replaceVacatedReplicas(TopicMetadata topic, int partition) {
        List<Integer> targetReplicas = topic.targetReplicas(partition);
        String name = topic.name() + "-" + partition;
        if (!hasMajority(topic.replicas(partition), alive)) {
            blocked.add(new BlockedPartition(name, "a majority of its replicas is down"));
            return;
        }
        List<Integer> to = new ArrayList<>(targetReplicas);
        Set<Integer> vacated = new TreeSet<>();
        for (Integer broker : targetReplicas) {
            if (!mustVacate(broker)) {
                continue;
            }
            Optional<Integer> replacement = bestCandidate(to);
            if (replacement.isPresent()) {
                to.set(to.indexOf(broker), replacement.get());
                count(replacement.get(), 1);
            } else if (mayShrink(topic, to, broker)) {
                to.remove(/* element */ broker);
            } else {
                blocked.add(new BlockedPartition(name, whyIrreplaceable(topic, targetReplicas.size(), broker)));
                continue;
            }
            vacated.add(broker);
            count(broker, -1);
        }
        if (!vacated.isEmpty()) {
            boolean isLoss = vacated.stream().anyMatch(lost::contains);
            boolean isRequested = isRequested(topic, partition);
            ReassignmentCause cause = isLoss ? ReassignmentCause.BROKER_LOST : ReassignmentCause.DRAIN;
            add(
                    topic,
                    partition,
                    to,
                    isRequested ? ReassignmentCause.REQUESTED : cause, // keeps it from being reverted later
                    brokers(vacated) + (isLoss ? " lost" : " draining") + (isRequested ? OVERRIDE_SUFFIX : ""));
        }
    }

    /** Only a drain shrinks an internal partition, because a lost broker may return or be replaced. */
    private boolean mayShrink(TopicMetadata topic, List<Integer> replicas, int broker) {
        List<Integer> remaining =
                replicas.stream().filter(other -> other != broker).toList();
        return topic.hasInternalName()
                && !active.contains(broker)
                && active.size() < replicas.size()
                && hasMajority(remaining, alive);
    }

    private String whyIrreplaceable(TopicMetadata topic, int replicaCount, int broker) {
        boolean needsLowerFactor = !topic.hasInternalName() && !active.isEmpty() && active.size() < replicaCount;
        return replicaCount + " replicas are needed, but no broker can replace broker " + broker
                + (needsLowerFactor
                        ? "; add a broker, or run 'millrace topic reassign TOPIC --replication-factor " + active.size()
                                + "'"
                        : "");
    }

    private static boolean isRequested(TopicMetadata topic, int partition) {
        return topic.reassignment(partition)
                .filter(reassignment ->
                        reassignment.target().isPresent() && reassignment.cause() == ReassignmentCause.REQUESTED)
                .isPresent();
    }

    private Optional<Integer> bestCandidate(List<Integer> others) {
        return candidates.stream()
                .filter(broker -> !others.contains(broker))
                .min(Comparator.<Integer, Boolean>comparing(full::contains)
                        .thenComparingLong(broker -> inSameRack(broker, others))
                        .thenComparingDouble(broker -> topicReplicas.getOrDefault(broker, 0) / capacityOf(broker))
                        .thenComparingDouble(this::loadWithOneMore)
                        .thenComparing(Comparator.naturalOrder()));
    }

    private long inSameRack(int broker, List<Integer> others) {
        Optional<String> rack = rackOf(broker);
        return rack.isEmpty()
                ? 0
                : others.stream()
                        .filter(other -> other != broker
                                && !mustVacate(other)
                                && rackOf(other).equals(rack))
                        .count();
    }

    private double loadWithOneMore(int broker) {
        return (replicas.getOrDefault(broker, 0) + 1) / capacityOf(broker);
    }

    private double capacityOf(int broker) {
        return metadata.broker(broker).map(BrokerRegistration::capacity).orElse(BrokerRegistration.DEFAULT_CAPACITY);
    }

    private Optional<String> rackOf(int broker) {
        return metadata.broker(broker).flatMap(BrokerRegistration::rack);
    }

    private void add(TopicMetadata topic, int partition, List<Integer> to, ReassignmentCause cause, String reason) {
        moves.add(new PlannedReassignment(
                topic.name(), topic.id(), partition, topic.targetReplicas(partition), to, cause, reason));
    }

    /** Formats {@code broker 3 is} or {@code brokers 3, 4 are}. */
    private static String brokers(Set<Integer> ids) {
        String all = ids.toString().replaceAll("[\\[\\]]", "");
        return ids.size() == 1 ? "broker " + all + " is" : "brokers " + all + " are";
    }
}
