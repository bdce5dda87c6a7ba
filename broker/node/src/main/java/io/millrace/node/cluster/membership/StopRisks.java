package io.millrace.node.cluster.membership;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntPredicate;

/**
 * The effects that stopping a broker would have on its Raft groups (docs/design/membership.md#stopping-a-broker). Pure.
 *
 * <p>A group <em>blocks</em> the stop if it would lose its majority or its {@code min.insync.replicas} only because other
 * members are down or behind, or because a reassignment is in progress. Waiting can end that. A group that cannot
 * tolerate any stop, or that is already offline, only causes a warning.
 *
 * @param isUp tests whether a broker is reachable, and has not announced that it stops
 * @param isCatchingUp tests whether some replicas of a broker have not caught up since its start
 * @param inSync returns the brokers of a partition's in-sync replicas; empty if it has no leader
 */
public record StopRisks(
        ClusterMetadata metadata,
        IntPredicate isUp,
        IntPredicate isCatchingUp,
        Function<PartitionKey, List<Integer>> inSync) {

    /** The effect on one partition, or on the metadata group. */
    public record Risk(String topic, int partition, boolean blocks, String reason) {}

    /** Returns the affected groups, the metadata group first. This scans all partitions. */
    public List<Risk> of(int broker) {
        List<Risk> risks = new ArrayList<>();
        RestartPlanner.forEachGroup(metadata, group -> {
            if (group.members().contains(broker)) {
                riskOf(group, broker).ifPresent(risks::add);
            }
        });
        return risks;
    }

    private Optional<Risk> riskOf(RestartPlanner.Group group, int broker) {
        if (spareForMajority(group.targetSize()) == 0) {
            return risk(
                    group,
                    false,
                    "it has " + (group.targetSize() == 1 ? "one replica" : "two replicas")
                            + ", so it is unavailable while this broker is stopped");
        }
        TopicMetadata topic = group.topic();
        List<Integer> reported =
                topic == null ? List.of() : inSync.apply(new PartitionKey(topic.id(), group.partition()));
        List<Integer> absent = group.members().stream()
                .filter(member ->
                        !isUp.test(member) || !(isInSync(group, member, reported) || hasNotMovedYet(group, reported)))
                .toList();
        if (topic != null && reported.isEmpty() && absent.size() > spareForMajority(group.size())) {
            return risk(group, false, "it is already offline");
        }

        List<Integer> others =
                absent.stream().filter(member -> member != broker).toList();
        boolean needsAllReplicas = group.inSyncMin() >= group.targetSize();
        if (others.size() + 1 > (needsAllReplicas ? spareForMajority(group.size()) : group.spare())) {
            return risk(
                    group,
                    true,
                    others.isEmpty()
                            ? "its reassignment has not finished"
                            : "its replicas on the brokers " + others + " are down or not in sync"
                                    + (group.members().size() > group.size() ? ", and it is being reassigned" : ""));
        } else if (needsAllReplicas) {
            return risk(
                    group,
                    false,
                    "its min.insync.replicas is " + group.inSyncMin()
                            + ", so it rejects writes while this broker is stopped");
        }
        return Optional.empty();
    }

    /** No leader reports the in-sync replicas of the metadata group, or of a partition that is holding an election. */
    private boolean isInSync(RestartPlanner.Group group, int member, List<Integer> reported) {
        if (!reported.isEmpty()) {
            return reported.contains(member);
        }
        return !isCatchingUp.test(member)
                && (group.topic() != null || !metadata.quorum().recovering().contains(member));
    }

    /**
     * Returns whether the replicas from before a reassignment are still the voters, and all in sync. Its new members are
     * then learners, because the leader removes an old voter as soon as it has promoted a new one. That does not hold
     * if the reassignment, or one that it has superseded, can enlarge the group.
     */
    private static boolean hasNotMovedYet(RestartPlanner.Group group, List<Integer> reported) {
        TopicMetadata topic = group.topic();
        if (topic == null) {
            return false;
        }
        List<Integer> current = topic.replicas(group.partition());
        return reported.containsAll(current)
                && group.targetSize() <= current.size()
                && topic.reassignment(group.partition()).stream()
                        .allMatch(
                                reassignment -> reassignment.supersededTargets().isEmpty());
    }

    private static int spareForMajority(int size) {
        return (size - 1) / 2;
    }

    private static Optional<Risk> risk(RestartPlanner.Group group, boolean blocks, String reason) {
        TopicMetadata topic = group.topic();
        String name = topic == null ? MetadataReplica.TOPIC : topic.name();
        return Optional.of(new Risk(name, group.partition(), blocks, reason));
    }
}
