package io.millrace.node.lifecycle;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TieringRules;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.Retention;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/** The translation of metadata changes into the events of this broker's replicas. Not thread-safe. */
final class AssignmentTracker {
    /**
     * The consequences of one update.
     *
     * @param deletedTopics the ids of all deleted topics, including those without a replica here
     * @param reassignments the metadata index of each new reassignment in which a local replica takes part
     */
    record Changes(
            List<ReplicaId> removed,
            List<LifecycleEvent.Assigned> assigned,
            Set<Long> deletedTopics,
            Map<ReplicaId, Long> reassignments) {}

    private final int brokerId;
    private final ReplicaRegistry.Host host;
    private final ReplicaRegistry.Services services;
    private final StoredSummaries stored;

    private ClusterMetadata metadata = ClusterMetadata.EMPTY;
    private Retention defaultRetention;

    /** The number of partitions in the cluster, and of replicas on this broker. Internal topics do not count. */
    private int partitionCount;

    private int replicaCount;

    AssignmentTracker(
            int brokerId, ReplicaRegistry.Host host, ReplicaRegistry.Services services, StoredSummaries stored) {
        this.brokerId = brokerId;
        this.host = host;
        this.services = services;
        this.stored = stored;
        this.defaultRetention = services.settings().get().retention();
    }

    /** Returns the metadata of the last update. */
    ClusterMetadata metadata() {
        return metadata;
    }

    /** Returns the replica's topic, unless that has been deleted. */
    Optional<TopicMetadata> topicOf(ReplicaId id) {
        return metadata.topic(id.topic()).filter(topic -> topic.id() == id.topicId());
    }

    boolean isAssigned(ReplicaId id) {
        return topicOf(id).filter(topic -> hosts(topic, id.partition())).isPresent();
    }

    int generationOf(ReplicaId id) {
        return metadata.generationOf(id.topic(), id.partition());
    }

    int replicaCount() {
        return replicaCount;
    }

    /** @param next must have caught up. Stale metadata may lack a topic whose records are stored here. */
    Changes update(ClusterMetadata next) {
        ClusterMetadata previous = metadata;
        Retention previousRetention = defaultRetention;
        metadata = next;
        defaultRetention = services.settings().get().retention();
        // The feature level selects the kind of a deduplication window.
        boolean isUpgraded = !previous.topics().isEmpty() && previous.featureLevel() != next.featureLevel();
        boolean hasNewDefaults = isUpgraded || !defaultRetention.equals(previousRetention);

        Changes changes = new Changes(new ArrayList<>(), new ArrayList<>(), new HashSet<>(), new HashMap<>());
        for (TopicMetadata before : previous.topics().values()) {
            Optional<TopicMetadata> now = sameTopicIn(next, before);
            if (!now.equals(Optional.of(before))) { // cheap, because an unchanged topic is the same object
                removeReplicas(before, now, changes);
            }
        }
        List<TopicMetadata> changed = next.topics().values().stream()
                .filter(topic -> hasNewDefaults || !sameTopicIn(previous, topic).equals(Optional.of(topic)))
                .toList();
        changed.forEach(topic -> {
            sameTopicIn(previous, topic).ifPresent(before -> count(before, -1));
            count(topic, 1);
        });
        changed.forEach(topic -> assignReplicas(sameTopicIn(previous, topic), topic, hasNewDefaults, changes));
        return changes;
    }

    private void removeReplicas(TopicMetadata before, Optional<TopicMetadata> now, Changes changes) {
        if (now.isEmpty()) {
            changes.deletedTopics().add(before.id());
            count(before, -1);
        }
        localReplicas(before).stream()
                .filter(id -> now.filter(topic -> hosts(topic, id.partition())).isEmpty())
                .forEach(changes.removed()::add);
    }

    private void assignReplicas(
            Optional<TopicMetadata> before, TopicMetadata topic, boolean hasNewDefaults, Changes changes) {
        List<ReplicaId> replicas = localReplicas(topic);
        boolean isTiered = TieringRules.isTiered(topic);
        long cleanupSettings = replicas.isEmpty() || isTiered
                ? 0
                : host.spec(replicas.get(0), topic).cleanupSettings();
        // The manifests of a tiered topic contain its partition count.
        boolean isAltered = hasNewDefaults
                || before.filter(known -> !known.effectiveSettings().equals(topic.effectiveSettings())
                                || !known.gaps().equals(topic.gaps())
                                || (known.partitionCount() != topic.partitionCount() && isTiered))
                        .isPresent();
        for (ReplicaId id : replicas) {
            int partition = id.partition();
            TopicMetadata known = before.filter(it -> hosts(it, partition)).orElse(null);
            // A reassignment can change the number of replicas, which caps min.insync.replicas.
            boolean isReassigned =
                    known == null || !known.reassignment(partition).equals(topic.reassignment(partition));
            if (isReassigned) {
                topic.reassignment(partition)
                        .ifPresent(latest -> changes.reassignments().put(id, latest.index()));
            }
            Assignment assignment = assignmentOf(id, topic, isTiered, cleanupSettings);
            Optional<ReplicaSummary> summary = known == null && !topic.hasInternalName()
                    ? stored.take(id, () -> summaryWithoutFiles(id, topic, assignment))
                    : Optional.empty();
            changes.assigned().add(new LifecycleEvent.Assigned(id, assignment, summary, isAltered || isReassigned));
        }
    }

    private Assignment assignmentOf(ReplicaId id, TopicMetadata topic, boolean isTiered, long cleanupSettings) {
        int partition = id.partition();
        Assignment.Kind kind = isTiered ? Assignment.Kind.TIERED : Assignment.Kind.ORDINARY;
        if (topic.hasInternalName()) {
            kind = Assignment.Kind.INTERNAL;
        } else if (topic.target(partition).isPresent()) {
            kind = Assignment.Kind.REASSIGNING;
        }
        return new Assignment(
                kind,
                topic.replicas(partition),
                host.isBootstrapMember(id, topic)
                        && topic.bootstrapReplicas(partition).get(0) == brokerId,
                cleanupSettings,
                topic.reassignment(partition)
                        .map(latest -> new PartitionControl.Reassign(
                                latest.index(), Set.copyOf(topic.targetReplicas(partition)), services.reassignments())),
                topic.recoveryOf(partition),
                topic.owner());
    }

    /** Having no files means "never written" only for a first member whose data directory is older than the partition. */
    private Optional<ReplicaSummary> summaryWithoutFiles(ReplicaId id, TopicMetadata topic, Assignment assignment) {
        boolean isNew =
                host.isBootstrapMember(id, topic) && assignment.reassignment().isEmpty();
        boolean isLazy =
                partitionCount > services.settings().get().passivation().eagerPartitions();
        return isNew && isLazy && assignment.mayPassivate()
                ? Optional.of(ReplicaSummary.ofNewGroup(assignment.brokers()))
                : Optional.empty();
    }

    private void count(TopicMetadata topic, int sign) {
        if (!topic.hasInternalName()) {
            partitionCount += sign * topic.partitionCount();
            replicaCount += sign * localReplicas(topic).size();
        }
    }

    private List<ReplicaId> localReplicas(TopicMetadata topic) {
        return IntStream.range(0, topic.partitionCount())
                .filter(partition -> hosts(topic, partition))
                .mapToObj(partition -> new ReplicaId(topic.name(), topic.id(), partition, brokerId))
                .toList();
    }

    private boolean hosts(TopicMetadata topic, int partition) {
        return topic.hasPartition(partition) && topic.hasReplicaOn(brokerId, partition);
    }

    private static Optional<TopicMetadata> sameTopicIn(ClusterMetadata metadata, TopicMetadata topic) {
        return metadata.topic(topic.name()).filter(found -> found.id() == topic.id());
    }
}
