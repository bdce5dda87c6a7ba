package io.millrace.controller.metadata;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A topic and the placement of its partitions.
 *
 * @param id the index of the log entry that created it: a compact key that is unique within this cluster
 * @param uuid the topic's identity, which is random and therefore unique across clusters (KIP-516)
 * @param replicationFactor the replica count that all partitions last had in common; see
 *     {@link #effectiveReplicationFactor}
 * @param partitions the replicas of each partition, in order, the preferred leader first
 * @param settings the overrides in canonical form; {@link TopicSettings} parses them
 * @param expansions for each expansion, the first added partition and the index of the log entry that added it
 * @param reassignments the latest reassignment of each partition that has ever had one, by partition number
 * @param owner the principal whose storage quota and fair shares the topic counts towards, or empty
 * @param gaps the offset gaps of the partitions that have any, by partition number
 * @param recoveries the state of the partitions that have ever been stopped for a recovery, by partition number
 * @param effectiveSettings the overrides with the {@link InheritedSettings}. It is not stored, and is complete only in
 *     a topic that {@link ClusterMetadata} has returned.
 */
public record TopicMetadata(
        String name,
        long id,
        UUID uuid,
        int replicationFactor,
        List<List<Integer>> partitions,
        NavigableMap<String, String> settings,
        NavigableMap<Integer, Long> expansions,
        NavigableMap<Integer, Reassignment> reassignments,
        String owner,
        @JsonInclude(JsonInclude.Include.NON_EMPTY) NavigableMap<Integer, OffsetGaps> gaps,
        @JsonInclude(JsonInclude.Include.NON_EMPTY) NavigableMap<Integer, PartitionRecovery> recoveries,
        @JsonIgnore NavigableMap<String, String> effectiveSettings) {

    public TopicMetadata {
        partitions = partitions.stream().map(List::copyOf).toList();
        settings = Collections.unmodifiableNavigableMap(new TreeMap<>(settings));
        effectiveSettings = settings.equals(effectiveSettings)
                ? settings
                : Collections.unmodifiableNavigableMap(new TreeMap<>(effectiveSettings));
        expansions = Collections.unmodifiableNavigableMap(new TreeMap<>(expansions));
        reassignments = Collections.unmodifiableNavigableMap(new TreeMap<>(reassignments));
        gaps = sparseCopyOf(gaps);
        recoveries = sparseCopyOf(recoveries);
    }

    /** Most of these maps are empty, and share one instance. A message omits an empty one. */
    private static <V> NavigableMap<Integer, V> sparseCopyOf(@Nullable NavigableMap<Integer, V> byPartition) {
        return byPartition == null || byPartition.isEmpty()
                ? Collections.emptyNavigableMap()
                : Collections.unmodifiableNavigableMap(new TreeMap<>(byPartition));
    }

    /** Creates a topic that inherits no settings. */
    @JsonCreator
    public TopicMetadata(
            @JsonProperty("name") String name,
            @JsonProperty("id") long id,
            @JsonProperty("uuid") UUID uuid,
            @JsonProperty("replicationFactor") int replicationFactor,
            @JsonProperty("partitions") List<List<Integer>> partitions,
            @JsonProperty("settings") NavigableMap<String, String> settings,
            @JsonProperty("expansions") NavigableMap<Integer, Long> expansions,
            @JsonProperty("reassignments") NavigableMap<Integer, Reassignment> reassignments,
            @JsonProperty("owner") String owner,
            @JsonProperty("gaps") NavigableMap<Integer, OffsetGaps> gaps,
            @JsonProperty("recoveries") NavigableMap<Integer, PartitionRecovery> recoveries) {
        this(
                name,
                id,
                uuid,
                replicationFactor,
                partitions,
                settings,
                expansions,
                reassignments,
                owner,
                gaps,
                recoveries,
                settings);
    }

    /** Creates a topic without offset gaps or recoveries. */
    public TopicMetadata(
            String name,
            long id,
            UUID uuid,
            int replicationFactor,
            List<List<Integer>> partitions,
            NavigableMap<String, String> settings,
            NavigableMap<Integer, Long> expansions,
            NavigableMap<Integer, Reassignment> reassignments,
            String owner) {
        this(
                name,
                id,
                uuid,
                replicationFactor,
                partitions,
                settings,
                expansions,
                reassignments,
                owner,
                Collections.emptyNavigableMap(),
                Collections.emptyNavigableMap());
    }

    /** Returns this instance if the defaults change nothing. */
    TopicMetadata inheriting(InheritedSettings defaults) {
        NavigableMap<String, String> all = defaults.mayApplyTo(name) ? defaults.applyTo(name, settings) : settings;
        return all.equals(effectiveSettings)
                ? this
                : new TopicMetadata(
                        name,
                        id,
                        uuid,
                        replicationFactor,
                        partitions,
                        settings,
                        expansions,
                        reassignments,
                        owner,
                        gaps,
                        recoveries,
                        all);
    }

    /** Creates the metadata of a new topic. */
    public TopicMetadata(
            String name,
            long id,
            UUID uuid,
            int replicationFactor,
            List<List<Integer>> partitions,
            NavigableMap<String, String> settings) {
        this(name, id, uuid, replicationFactor, partitions, settings, new TreeMap<>(), new TreeMap<>(), "");
    }

    /** Creates the metadata of a new topic without overrides. */
    public TopicMetadata(String name, long id, UUID uuid, int replicationFactor, List<List<Integer>> partitions) {
        this(name, id, uuid, replicationFactor, partitions, new TreeMap<>());
    }

    /**
     * Returns a copy with new settings and with partitions appended.
     *
     * @param index the index of the log entry with the change
     */
    TopicMetadata altered(
            NavigableMap<String, String> newSettings, List<List<Integer>> added, String newOwner, long index) {
        List<List<Integer>> all = new ArrayList<>(partitions);
        all.addAll(added);
        NavigableMap<Integer, Long> newExpansions = new TreeMap<>(expansions);
        if (!added.isEmpty()) {
            newExpansions.put(partitions.size(), index);
        }
        return new TopicMetadata(
                name,
                id,
                uuid,
                replicationFactor,
                all,
                newSettings,
                newExpansions,
                reassignments,
                newOwner.isEmpty() ? owner : newOwner,
                gaps,
                recoveries);
    }

    public TopicMetadata withGaps(NavigableMap<Integer, OffsetGaps> newGaps) {
        return new TopicMetadata(
                name,
                id,
                uuid,
                replicationFactor,
                partitions,
                settings,
                expansions,
                reassignments,
                owner,
                newGaps,
                recoveries);
    }

    public OffsetGaps gapsOf(int partition) {
        return gaps.getOrDefault(partition, OffsetGaps.NONE);
    }

    public PartitionRecovery recoveryOf(int partition) {
        return recoveries.getOrDefault(partition, PartitionRecovery.NONE);
    }

    /** Returns the index of the log entry that created this partition. */
    public long createdAt(int partition) {
        Map.Entry<Integer, Long> expansion = expansions.floorEntry(partition);
        return expansion == null ? id : expansion.getValue();
    }

    /** Returns whether this is an internal topic, such as {@code __groups}. */
    public boolean hasInternalName() {
        return TopicName.isInternal(name);
    }

    public int partitionCount() {
        return partitions.size();
    }

    public boolean hasPartition(int partition) {
        return partition >= 0 && partition < partitions.size();
    }

    /**
     * Returns a partition's replicas, the preferred leader first.
     *
     * @throws IndexOutOfBoundsException if there is no such partition
     */
    public List<Integer> replicas(int partition) {
        return partitions.get(partition);
    }

    /**
     * Returns a partition's preferred leader.
     *
     * @throws IndexOutOfBoundsException if there is no such partition
     */
    public int preferredLeader(int partition) {
        return partitions.get(partition).get(0);
    }

    /** Returns a partition's latest reassignment, complete or not, or empty if it never had one. */
    public Optional<Reassignment> reassignment(int partition) {
        return Optional.ofNullable(reassignments.get(partition));
    }

    /** Returns the target of a reassignment in progress, the preferred leader first, or empty if there is none. */
    public Optional<List<Integer>> target(int partition) {
        return reassignment(partition).flatMap(Reassignment::target);
    }

    /** Returns a partition's replicas once any reassignment has completed, the preferred leader first. */
    public List<Integer> targetReplicas(int partition) {
        return target(partition).orElseGet(() -> replicas(partition));
    }

    /**
     * Returns the number of in-sync replicas that a write needs. As in Kafka, it is at most the number of replicas. Those
     * that a reassignment adds or removes do not count, so that it never blocks writes. Those that are rebuilt after a
     * recovery do count, because they were lost.
     */
    public int minInSyncReplicas(int partition, int configured) {
        int needed = Math.min(configured, targetReplicas(partition).size());
        return isRebuilding(partition)
                ? needed
                : Math.min(needed, replicas(partition).size());
    }

    /** Returns whether a recovered partition is still restoring the replicas that it has lost. */
    public boolean isRebuilding(int partition) {
        return recoveryOf(partition).source().isPresent()
                && targetReplicas(partition).size() > 1;
    }

    /** Returns the replication factor that APIs report: the smallest number of replicas that any partition has now. */
    public int effectiveReplicationFactor() {
        return partitions.stream().mapToInt(List::size).min().orElse(replicationFactor);
    }

    /**
     * Returns the replica count for a partition added now: the common count of the others once all reassignments have
     * completed.
     */
    public int targetReplicationFactor() {
        int first = targetReplicas(0).size();
        return IntStream.range(0, partitionCount())
                        .allMatch(partition -> targetReplicas(partition).size() == first)
                ? first
                : replicationFactor;
    }

    /**
     * Returns the smallest replica count of any partition, before or after its reassignment, which may still be
     * cancelled.
     */
    public int replicasMin() {
        return IntStream.range(0, partitionCount())
                .map(partition -> Math.min(
                        replicas(partition).size(), targetReplicas(partition).size()))
                .min()
                .orElse(replicationFactor);
    }

    /**
     * Returns whether a broker runs a replica of the partition. This includes current replicas, target replicas, and
     * the targets of superseded reassignments. Without the last group, cancelling a nearly finished reassignment could
     * delete the only complete replicas.
     */
    public boolean hasReplicaOn(int brokerId, int partition) {
        return replicas(partition).contains(brokerId)
                || reassignment(partition)
                        .filter(known -> known.supersededTargets().contains(brokerId)
                                || known.target()
                                        .filter(target -> target.contains(brokerId))
                                        .isPresent())
                        .isPresent();
    }

    /** Returns the brokers for which {@link #hasReplicaOn} is true. */
    public NavigableSet<Integer> brokersWithReplica(int partition) {
        NavigableSet<Integer> brokers = new TreeSet<>(replicas(partition));
        brokers.addAll(targetReplicas(partition));
        reassignment(partition).ifPresent(known -> brokers.addAll(known.supersededTargets()));
        return brokers;
    }

    /**
     * Returns the brokers that the partition's group was bootstrapped on, the original preferred leader first. They
     * never change.
     */
    public List<Integer> bootstrapReplicas(int partition) {
        return reassignment(partition).map(Reassignment::bootstrapReplicas).orElseGet(() -> replicas(partition));
    }

    /** @param index the index of the log entry that sets the targets */
    TopicMetadata withTargets(List<MetadataCommand.PartitionTarget> targets, long index) {
        NavigableMap<Integer, Reassignment> after = new TreeMap<>(reassignments);
        for (MetadataCommand.PartitionTarget requested : targets) {
            List<Integer> current = replicas(requested.partition());
            Optional<Reassignment> known = Optional.ofNullable(after.get(requested.partition()));
            after.put(
                    requested.partition(),
                    new Reassignment(
                            known.map(Reassignment::bootstrapReplicas).orElse(current),
                            Optional.of(requested.target()),
                            requested.cause(),
                            index,
                            former(current, known, requested.target())));
        }
        return new TopicMetadata(
                name, id, uuid, replicationFactor, partitions, settings, expansions, after, owner, gaps, recoveries);
    }

    /**
     * Returns the earlier targets that are neither current replicas nor in {@code target}. They may already hold the
     * partition.
     */
    private static List<Integer> former(List<Integer> current, Optional<Reassignment> before, List<Integer> target) {
        NavigableSet<Integer> former = new TreeSet<>();
        before.ifPresent(known -> {
            former.addAll(known.supersededTargets());
            known.target().ifPresent(former::addAll);
        });
        former.removeAll(target);
        current.forEach(former::remove);
        return List.copyOf(former);
    }

    /** Returns a copy in which the reassignments of these partitions have completed, in this order. */
    TopicMetadata withReassignmentsCompleted(Set<Integer> completed) {
        List<List<Integer>> moved = new ArrayList<>(partitions);
        NavigableMap<Integer, Reassignment> after = new TreeMap<>(reassignments);
        NavigableMap<Integer, PartitionRecovery> recovered = new TreeMap<>(recoveries);
        int factor = replicationFactor;
        for (int partition : completed) {
            recovered.computeIfPresent(partition, (number, recovery) -> recovery.withoutSource());
            Reassignment done = reassignment(partition).orElseThrow();
            List<Integer> target = done.target().orElseThrow();
            moved.set(partition, target);
            after.put(
                    partition,
                    new Reassignment(done.bootstrapReplicas(), Optional.empty(), done.cause(), done.index()));
            if (target.size() != factor && moved.stream().allMatch(replicas -> replicas.size() == target.size())) {
                factor = target.size();
            }
        }
        return new TopicMetadata(name, id, uuid, factor, moved, settings, expansions, after, owner, gaps, recovered);
    }

    /** Returns a copy in which these partitions are stopped for a recovery. */
    TopicMetadata withStopped(List<MetadataCommand.PartitionGeneration> stopped) {
        NavigableMap<Integer, PartitionRecovery> after = new TreeMap<>(recoveries);
        stopped.forEach(
                it -> after.put(it.partition(), recoveryOf(it.partition()).asStopped()));
        return new TopicMetadata(
                name, id, uuid, replicationFactor, partitions, settings, expansions, reassignments, owner, gaps, after);
    }

    /**
     * Returns a copy in which each of these partitions has its source as its only replica. An ordinary reassignment then
     * restores the others.
     *
     * @param index the index of the log entry with the change
     */
    TopicMetadata withRecovered(List<MetadataCommand.RecoveredPartition> recovered, long index) {
        List<List<Integer>> replicas = new ArrayList<>(partitions);
        NavigableMap<Integer, Reassignment> rebuilds = new TreeMap<>(reassignments);
        NavigableMap<Integer, OffsetGaps> newGaps = new TreeMap<>(gaps);
        NavigableMap<Integer, PartitionRecovery> after = new TreeMap<>(recoveries);
        for (MetadataCommand.RecoveredPartition it : recovered) {
            int partition = it.stopped().partition();
            replicas.set(partition, List.of(it.recovery().source().orElseThrow().brokerId()));
            rebuilds.put(
                    partition,
                    new Reassignment(
                            bootstrapReplicas(partition),
                            Optional.of(it.target()),
                            ReassignmentCause.REQUESTED,
                            index));
            it.gap().ifPresent(gap -> newGaps.put(partition, gapsOf(partition).endingWith(gap.from(), gap.until())));
            after.put(partition, it.recovery().withIndex(index));
        }
        return new TopicMetadata(
                name, id, uuid, replicationFactor, replicas, settings, expansions, rebuilds, owner, newGaps, after);
    }
}
