package io.millrace.controller.metadata;

import io.millrace.partition.replica.api.PartitionRecovery;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The invariants of the cluster metadata.
 *
 * <p>The controller checks them before it proposes a command. A check in the state machine would come too late: the
 * committed entry would stop every broker, also after a restart.
 */
public final class MetadataInvariants {
    private MetadataInvariants() {}

    /** Returns an invariant that a change breaks. One that was already broken does not block further changes. */
    public static Optional<String> brokenBy(ClusterMetadata before, ClusterMetadata after) {
        List<TopicMetadata> changed = changedTopics(before, after);
        boolean keepsBrokers =
                after.brokers().keySet().containsAll(before.brokers().keySet());
        Set<String> broken =
                ofState(after, keepsBrokers ? changed : after.topics().values());
        if (!broken.isEmpty()) {
            broken.removeAll(ofState(before, before.topics().values()));
        }
        check(broken, after.controllerEpoch() >= before.controllerEpoch(), "the controller epoch never falls");
        check(broken, after.featureLevel() >= before.featureLevel(), "the feature level never falls");
        check(
                broken,
                before.clusterId().isEmpty() || after.clusterId().equals(before.clusterId()),
                "the cluster id never changes");
        for (TopicMetadata topic : changed) {
            TopicMetadata old = before.topics().get(topic.name());
            if (old == null) {
                check(broken, topic.id() == after.appliedIndex(), "a topic's id is the index of its creation");
            } else {
                checkChange(broken, old, topic);
            }
        }
        return broken.stream().findFirst();
    }

    private static void checkChange(Set<String> broken, TopicMetadata before, TopicMetadata after) {
        check(broken, after.id() == before.id() && after.uuid().equals(before.uuid()), "a topic keeps its id");
        check(broken, after.partitionCount() >= before.partitionCount(), "a topic keeps its partitions");
        for (int i = 0; i < Math.min(before.partitionCount(), after.partitionCount()); i++) {
            List<Integer> replicas = after.replicas(i);
            PartitionRecovery old = before.recoveryOf(i);
            PartitionRecovery recovery = after.recoveryOf(i);
            int generations = recovery.generation() - old.generation();
            check(
                    broken,
                    replicas.equals(before.replicas(i))
                            || replicas.equals(before.targetReplicas(i))
                            || generations == 1,
                    "replicas change only to the target of a reassignment");
            check(
                    broken,
                    generations == 0 || (generations == 1 && old.stopped() && recovery.term() > old.term()),
                    "only a stopped partition starts its next generation, in a later term");
            check(
                    broken,
                    after.bootstrapReplicas(i).equals(before.bootstrapReplicas(i)),
                    "a partition keeps its first Raft configuration");
        }
    }

    /** Returns the new and the altered topics. Both maps are sorted, so one pass over them is enough. */
    private static List<TopicMetadata> changedTopics(ClusterMetadata before, ClusterMetadata after) {
        List<TopicMetadata> changed = new ArrayList<>();
        Iterator<TopicMetadata> earlier = before.topics().values().iterator();
        TopicMetadata old = null;
        for (TopicMetadata topic : after.topics().values()) {
            while (earlier.hasNext() && (old == null || old.name().compareTo(topic.name()) < 0)) {
                old = earlier.next();
            }
            if (!topic.equals(old)) {
                changed.add(topic);
            }
        }
        return changed;
    }

    private static Set<String> ofState(ClusterMetadata metadata, Collection<TopicMetadata> topics) {
        Set<String> broken = new TreeSet<>();
        Set<Integer> brokers = metadata.brokers().keySet();
        check(broken, brokers.containsAll(metadata.draining()), "only registered brokers are draining");
        metadata.brokers()
                .forEach((id, broker) -> check(
                        broken,
                        broker.featureLevels().contains(metadata.featureLevel()),
                        "broker " + id + " supports the feature level"));
        for (TopicMetadata topic : topics) {
            boolean placed = true;
            for (int i = 0; i < topic.partitionCount(); i++) {
                placed &= isPlacement(topic.replicas(i), brokers) && isPlacement(topic.targetReplicas(i), brokers);
            }
            check(broken, placed, "the replicas of " + topic.name() + " are on different registered brokers");
        }
        return broken;
    }

    private static boolean isPlacement(List<Integer> replicas, Set<Integer> brokers) {
        return !replicas.isEmpty() && Set.copyOf(replicas).size() == replicas.size() && brokers.containsAll(replicas);
    }

    private static void check(Set<String> broken, boolean holds, String invariant) {
        if (!holds) {
            broken.add(invariant);
        }
    }
}
