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
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The choice of the brokers that may stop at the same time (docs/dev/membership.md#akka-membership). Pure. */
public final class RestartPlanner {
    /**
     * A Raft group. During a reassignment, the metadata does not show which of the old and new members are voters at
     * the moment. All of them therefore count as members, and the smaller of the two sets counts as the group's size.
     *
     * @param topic null for the metadata group
     * @param targetSize the size after the current reassignment, or the present size if there is none
     */
    record Group(
            @Nullable TopicMetadata topic,
            int partition,
            Collection<Integer> members,
            int size,
            int targetSize,
            int inSyncMin) {
        /** Returns how many members may be absent while it keeps a majority and its {@code min.insync.replicas}. */
        int spare() {
            return size - Math.max(size / 2 + 1, inSyncMin);
        }
    }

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
        forEachGroup(metadata, group -> {
            if (count(group.members(), absent) >= group.spare()) {
                group.members().forEach(chosen::remove);
            }
        });
        // If a group has more candidates than it can spare, keep the first ones by rack. Replicas are spread over
        // racks, so the brokers of one rack rarely share a group, and can usually all restart together.
        Comparator<Integer> order = Comparator.comparing((Integer id) ->
                        metadata.broker(id).flatMap(BrokerRegistration::rack).orElse(""))
                .thenComparing(Comparator.naturalOrder());
        forEachGroup(metadata, group -> {
            if (count(group.members(), chosen) > 1) {
                group.members().stream()
                        .filter(chosen::contains)
                        .sorted(order)
                        .skip((long) group.spare() - count(group.members(), absent))
                        .toList()
                        .forEach(chosen::remove);
            }
        });
        return chosen;
    }

    /** Passes the metadata group and then each partition to the action. */
    static void forEachGroup(ClusterMetadata metadata, Consumer<Group> action) {
        action.accept(
                groupOf(null, 0, metadata.quorum().voters(), metadata.quorum().target(), List.of(), 1));
        for (TopicMetadata topic : metadata.topics().values()) {
            int inSyncMin = TopicSettings.of(topic.effectiveSettings()).minInSyncReplicas();
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                List<Integer> superseded = topic.reassignment(partition)
                        .map(Reassignment::supersededTargets)
                        .orElse(List.of());
                action.accept(groupOf(
                        topic,
                        partition,
                        topic.replicas(partition),
                        topic.targetReplicas(partition),
                        superseded,
                        inSyncMin));
            }
        }
    }

    private static Group groupOf(
            @Nullable TopicMetadata topic,
            int partition,
            Collection<Integer> current,
            Collection<Integer> target,
            List<Integer> superseded,
            int inSyncMin) {
        Collection<Integer> members =
                current.size() == target.size() && current.containsAll(target) && superseded.isEmpty()
                        ? current
                        : Stream.of(current, target, superseded)
                                .flatMap(Collection::stream)
                                .distinct()
                                .toList();
        return new Group(topic, partition, members, Math.min(current.size(), target.size()), target.size(), inSyncMin);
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
