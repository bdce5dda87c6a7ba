package io.millrace.node.cluster.membership;

import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.node.routing.Leader;
import io.millrace.node.routing.LeaderView;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntPredicate;

/**
 * The effects that stopping a broker would have on its Raft groups (docs/dev/membership.md#stopping-a-broker). Pure.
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

    private static final int LISTED_MAX = 3;

    /** The effect on one partition, or on the metadata group. */
    public record Risk(String topic, int partition, boolean blocks, String reason) {}

    /**
     * Returns the risks according to what this broker knows at the moment.
     *
     * @param suspected tests whether a broker has begun to be silent
     */
    public static StopRisks current(
            ClusterMetadata metadata, BrokerLiveness liveness, IntPredicate suspected, LeaderView leaders) {
        return new StopRisks(
                metadata,
                broker -> liveness.isAlive(broker) && !liveness.isStopping(broker) && !suspected.test(broker),
                liveness::isCatchingUp,
                partition ->
                        leaders.readyLeaderOf(partition).map(Leader::inSync).orElse(List.of()));
    }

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

    /**
     * Lists the groups whose other replicas could not rebuild this broker's replica, each with the reason. Returns
     * empty if there are none, or if the broker was declared lost. This scans all partitions.
     */
    public Optional<String> groupsThatNeedDataOf(int broker) {
        if (metadata.broker(broker).filter(known -> !known.declaredLost()).isEmpty()) {
            return Optional.empty();
        }
        List<String> groups = new ArrayList<>();
        RestartPlanner.forEachGroup(metadata, group -> {
            if (group.members().contains(broker)) {
                whyGroupCannotRebuild(group, broker).ifPresent(groups::add);
            }
        });
        int more = groups.size() - LISTED_MAX;
        return Optional.of(groups)
                .filter(any -> !groups.isEmpty())
                .map(all -> String.join(", ", all.subList(0, Math.min(all.size(), LISTED_MAX)))
                        + (more > 0 ? " and " + more + " more partitions" : ""));
    }

    private Optional<String> whyGroupCannotRebuild(RestartPlanner.Group group, int broker) {
        TopicMetadata topic = group.topic();
        Collection<Integer> voters = topic == null ? metadata.quorum().voters() : topic.replicas(group.partition());
        List<Integer> reported = reportedInSync(group);
        // A broker that is up has caught up with the metadata, whatever its partitions still lack.
        IntPredicate isIntact = member -> isUp.test(member)
                && (topic == null
                        ? !metadata.quorum().recovering().contains(member)
                        : isInSync(group, member, reported));
        // Without a leader, the current voters of a reassignment are unknown, so count the old and the new replicas.
        Collection<Integer> needed = topic != null && reported.isEmpty() ? group.members() : voters;
        List<Integer> absent = needed.stream()
                .filter(member -> member != broker && !isIntact.test(member))
                .toList();
        if (absent.size() + (needed.contains(broker) ? 1 : 0) <= spareForMajority(voters.size())) {
            return Optional.empty();
        }
        return Optional.of((topic == null ? "the metadata" : topic.name() + "-" + group.partition()) + " ("
                + (absent.isEmpty()
                        ? "it has " + (voters.size() == 1 ? "one replica" : "two replicas")
                        : "the brokers " + absent + " are down or not in sync")
                + ")");
    }

    private List<Integer> reportedInSync(RestartPlanner.Group group) {
        TopicMetadata topic = group.topic();
        return topic == null ? List.of() : inSync.apply(new PartitionKey(topic.id(), group.partition()));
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
        List<Integer> reported = reportedInSync(group);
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
