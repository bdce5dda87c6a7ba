package io.millrace.node.cluster.membership;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.partition.routing.ReplicaId;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntPredicate;
import java.util.function.ObjIntConsumer;
import java.util.stream.Stream;

/** The choice of the brokers that may stop at the same time (docs/design/membership.md#akka-membership). Pure. */
public final class RestartPlanner {
    private RestartPlanner() {}

    /**
     * Returns candidates without which each of their Raft groups keeps a majority and its {@code min.insync.replicas}.
     * The result is empty only if no candidate could stop alone. This scans all partitions.
     *
     * @param absent the other brokers that no group can count on
     */
    static Set<Integer> restartable(ClusterMetadata metadata, Set<Integer> candidates, Set<Integer> absent) {
        MetadataQuorum quorum = metadata.quorum();
        if (!quorum.recovering().isEmpty() || !metadata.brokers().keySet().containsAll(quorum.voters())) {
            return Set.of();
        }
        Set<Integer> chosen = new HashSet<>(candidates);
        // First remove the members of groups that can spare no broker. Otherwise the next pass could keep such a broker
        // in place of one that is able to restart.
        forEachGroup(metadata, (members, spare) -> {
            if (count(members, absent) >= spare) {
                members.forEach(chosen::remove);
            }
        });
        // If a group has more candidates than it can spare, keep the first ones by rack. Replicas are spread over
        // racks, so the brokers of one rack rarely share a group, and can usually all restart together.
        Comparator<Integer> order = Comparator.comparing((Integer id) ->
                        metadata.broker(id).flatMap(BrokerRegistration::rack).orElse(""))
                .thenComparing(Comparator.naturalOrder());
        forEachGroup(metadata, (members, spare) -> {
            if (count(members, chosen) > 1) {
                members.stream()
                        .filter(chosen::contains)
                        .sorted(order)
                        .skip((long) spare - count(members, absent))
                        .toList()
                        .forEach(chosen::remove);
            }
        });
        return chosen;
    }

    /** Passes the members of each group to the action, with the number of them that it can do without. */
    private static void forEachGroup(ClusterMetadata metadata, ObjIntConsumer<Collection<Integer>> action) {
        visit(metadata.quorum().voters(), metadata.quorum().target(), List.of(), 1, action);
        for (TopicMetadata topic : metadata.topics().values()) {
            int inSyncMin = TopicSettings.of(topic.effectiveSettings()).minInSyncReplicas();
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                List<Integer> superseded = topic.reassignment(partition)
                        .map(Reassignment::supersededTargets)
                        .orElse(List.of());
                visit(topic.replicas(partition), topic.targetReplicas(partition), superseded, inSyncMin, action);
            }
        }
    }

    /**
     * Passes one group to the action. During a reassignment, the metadata does not show which of the old and new
     * members are voters at the moment. All of them therefore count as members, and the smaller of the two sets
     * determines how many the group can spare.
     */
    private static void visit(
            Collection<Integer> current,
            Collection<Integer> target,
            List<Integer> superseded,
            int inSyncMin,
            ObjIntConsumer<Collection<Integer>> action) {
        int size = Math.min(current.size(), target.size());
        action.accept(
                current.size() == target.size() && current.containsAll(target) && superseded.isEmpty()
                        ? current
                        : Stream.of(current, target, superseded)
                                .flatMap(Collection::stream)
                                .distinct()
                                .toList(),
                size - Math.max(size / 2 + 1, inSyncMin));
    }

    private static int count(Collection<Integer> members, Set<Integer> among) {
        int count = 0;
        for (Integer member : members) {
            count += among.contains(member) ? 1 : 0;
        }
        return count;
    }

    /**
     * Returns how many replicas of a partition are on brokers that are down. Their lag need not prevent a restart,
     * because {@link #restartable} already counts these brokers as absent.
     */
    public static long membersDown(ClusterMetadata metadata, ReplicaId replica, IntPredicate isAlive) {
        int partition = replica.partition();
        return metadata.topic(replica.topic()).filter(topic -> topic.hasPartition(partition)).stream()
                .flatMap(topic -> topic.replicas(partition).stream().filter(topic.targetReplicas(partition)::contains))
                .filter(brokerId -> !isAlive.test(brokerId))
                .count();
    }
}
