package io.millrace.copy.standby;

import static io.millrace.copy.CopyException.refuseIf;
import static io.millrace.copy.standby.StandbyMessages.roleOf;

import com.google.common.collect.Maps;
import io.millrace.copy.CopyException;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogBounds;
import io.millrace.copy.log.Origin;
import io.millrace.copy.replay.FailbackExport;
import io.millrace.copy.standby.Lineage.Divergence;
import io.millrace.copy.standby.Lineage.PartitionEnd;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.standby.ClusterRole.Peer;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.DescribeStandbyResponse.TopicIdentity;
import io.millrace.protocol.v1.SealPartitionsRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The steps that change the roles of two clusters (docs/dev/recovery.md#standby-clusters). It has no state, clock or
 * I/O of its own, so a simulation can run it. A method may be killed or paused at any call, repeated, and run beside
 * any other. The methods named {@code check} change nothing, and throw a {@link CopyException} if the switch is not
 * possible.
 *
 * @param here the cluster on which the command runs
 * @param process an id that is unique to this run of the command. It is stored in each role that the run sets.
 */
record Switchover(SwitchedCluster here, String process) {
    /** The value for {@code checkpoint_offset} that leaves the partition's checkpoint offset unchanged. */
    private static final long SAME_CHECKPOINT = -1;

    /**
     * Decides what the new primary keeps of its sealed copies, given their ends. It can be called again after a crash.
     */
    interface Cut {
        Cut KEEP_ALL = (role, ends) -> Maps.transformValues(ends, PartitionEnd::at);

        Map<TopicPartition, PartitionEnd> apply(ClusterRole role, Map<TopicPartition, Long> ends);
    }

    /**
     * What a failback does with the old primary's topics.
     *
     * @param tails the offset ranges with the records that only the old primary has
     * @param seals the seals that discard these records, in the topics that continue as copies
     * @param gaps the gaps with which these partitions end
     * @param origins the copier store entries that make these topics copies
     * @param deleted the topics that cannot continue as copies. They are deleted, and copied again from the start.
     */
    record FailbackPlan(
            List<FailbackExport.Range> tails,
            List<SealPartitionsRequest.Target> seals,
            Map<TopicPartition, OffsetGaps.Gap> gaps,
            Map<String, String> origins,
            List<String> deleted) {}

    /**
     * Checks that this cluster can copy from the source, and returns the role that this process must set to become the
     * copier.
     *
     * @param sourceRole {@code ClusterRole.INITIAL} if the source is a Kafka
     */
    ClusterRole checkStart(DescribeStandbyResponse own, Peer source, ClusterRole sourceRole) {
        ClusterRole role = roleOf(own);
        refuseIf(
                own.getClusterId().equals(source.clusterId()),
                "--from names this cluster; name the standby with --bootstrap-server");
        if (role.version() == 0) {
            refuseIf(!sourceRole.acceptsWrites(), source + " is not a primary; check the direction");
            refuseIf(
                    !topicsOf(own).isEmpty(),
                    "this cluster has topics, and only an empty one can become a standby; check the direction."
                            + " For an old primary, use 'millrace standby failback'");
        } else {
            requireKind(role, Kind.STANDBY);
            checkSource(role, source, sourceRole);
        }
        return role.next(Kind.STANDBY, process).withPeer(source).withEpoch(sourceRole.epoch());
    }

    /** Checks that a standby may copy from a cluster. */
    static void checkSource(ClusterRole standby, Peer source, ClusterRole sourceRole) {
        refuseIf(
                !standby.peer().clusterId().equals(source.clusterId()),
                "this cluster is a standby of " + standby.peer() + ", not of " + source);
        refuseIf(
                sourceRole.epoch() != standby.epoch(),
                source + " has switched with another cluster; this standby must be rebuilt");
    }

    /**
     * Makes the primary read-only, drains it, and makes this cluster the primary.
     *
     * @param held the role that this process has set in this cluster when it became the copier
     * @param drain completes a last checkpoint of the sealed primary
     */
    void promote(ClusterRole held, SwitchedCluster primary, Runnable drain) {
        Peer self = new Peer(here.describe().getClusterId(), here.address());
        DescribeStandbyResponse old = primary.describe();
        checkSource(held, new Peer(old.getClusterId(), primary.address()), roleOf(old));
        // Change the role even if an earlier attempt has demoted the primary. The new version makes a concurrent resume
        // fail.
        ClusterRole demoted = roleOf(old).next(Kind.DEMOTED, process).withPeer(self);
        primary.changeRole(demoted);
        List<TopicIdentity> topics = topicsOf(primary.describe());
        primary.sealAndEndTransactions(demoted.version(), plainSeals(topics));
        drain.run();
        becomePrimary(held, 0, Cut.KEEP_ALL);
    }

    /**
     * Makes this demoted primary writable again. That is safe only while the other cluster still has the role STANDBY,
     * so this method fails once a promotion has changed that role.
     *
     * @param standby the other cluster, or empty to skip that check
     */
    void resume(Optional<SwitchedCluster> standby, boolean dryRun) {
        ClusterRole role = roleOf(here.describe());
        if (role.acceptsWrites()) {
            return;
        }
        requireKind(role, Kind.DEMOTED);
        if (standby.isPresent()) {
            DescribeStandbyResponse other = standby.get().describe();
            refuseIf(
                    !other.getClusterId().equals(role.peer().clusterId()),
                    "this cluster was demoted by " + role.peer() + ", not by " + other.getClusterId());
            refuseIf(
                    roleOf(other).kind() != Kind.STANDBY,
                    role.peer() + " is no longer a standby; use 'millrace standby failback'");
            if (!dryRun) {
                standby.get().changeRole(roleOf(other).next(Kind.STANDBY, process)); // A running promotion now fails.
            }
        }
        if (!dryRun) {
            here.changeRole(role.next(Kind.PRIMARY, process));
        }
    }

    /**
     * Makes this cluster the primary. If an earlier attempt was interrupted, this call finishes it, and uses the offset
     * gap of that attempt instead of {@code offsetGap}.
     *
     * @return the offset at which each copy has ended
     */
    Map<TopicPartition, PartitionEnd> becomePrimary(ClusterRole current, long offsetGap, Cut cut) {
        ClusterRole role = stopCopying(current, offsetGap, List.of());
        DescribeStandbyResponse own = here.describe();
        List<TopicIdentity> topics = topicsOf(own);
        // The copier store is sealed too, so that a paused copier cannot store a further checkpoint.
        Map<TopicPartition, Long> sealed = endsOf(here.seal(role.version(), plainSeals(own.getTopicsList())));
        sealed.keySet().removeIf(partition -> partition.topic().equals(CopierStore.TOPIC));
        Map<TopicPartition, PartitionEnd> ends =
                recordedEnds(topics, Lineage.divergences(role.epoch(), here.readCopierStore()));
        if (ends.size() < sealed.size()) {
            ends = recordEnds(role, topics, cut.apply(role, sealed));
        }
        // These seals discard what the cut has selected, and skip the offset gap. They have no checkpoint offset, so
        // compaction and retention work again as in any primary.
        List<SealPartitionsRequest.Target> seals = new ArrayList<>();
        Map<TopicPartition, OffsetGaps.Gap> gaps = new LinkedHashMap<>();
        ends.forEach((partition, copy) -> {
            long next = copy.end() + role.offsetGap();
            seals.add(StandbyMessages.gapSeal(partition, next, next, copy.discarded()));
            gaps.put(partition, new OffsetGaps.Gap(copy.readableEnd(), next));
        });
        here.seal(role.version(), seals);
        here.addGaps(role.version(), role.offsetGap() > 0 ? gaps : Map.of());
        here.changeRole(role.next(Kind.PRIMARY, process).withEpoch(role.epoch() + 1));
        return ends;
    }

    /**
     * Stores the ends of the copies that are not stored yet, and returns the stored ends of all copies.
     *
     * <p>This process may have been paused, while a second attempt has extended the logs by the offset gap. The given
     * ends then include that gap, and are too high. The second attempt has stored the true ends before it extended the
     * logs. This method therefore reads the copier store after the caller has read the ends, and prefers its entries.
     */
    private Map<TopicPartition, PartitionEnd> recordEnds(
            ClusterRole role, List<TopicIdentity> topics, Map<TopicPartition, PartitionEnd> ends) {
        Map<String, String> store = here.readCopierStore();
        Map<UUID, Divergence> recorded = Lineage.divergences(role.epoch(), store);
        Map<String, String> changes = new TreeMap<>();
        for (TopicIdentity topic : topics) {
            UUID uuid = UUID.fromString(topic.getUuid());
            if (!recorded.containsKey(uuid)) {
                var added = new Divergence(
                        role.epoch(),
                        Lineage.topicId(topic),
                        Lineage.sourceOf(uuid, role, store),
                        partitionsOf(topic)
                                .map(it -> Objects.requireNonNull(ends.get(it)))
                                .toList());
                recorded.put(uuid, added);
                changes.put(Lineage.END + topic.getUuid(), CopierStore.encode(added));
            }
        }
        here.writeCopierStore(role.version(), changes);
        return recordedEnds(topics, recorded);
    }

    /**
     * The first step of {@link #becomePrimary}. It changes the role to PROMOTING, which fences the copier, and returns
     * that role.
     *
     * @param dropped the topics to delete, because a partition without a leader cannot be sealed. No end is stored for
     *     them, so a failback exports all their records.
     */
    ClusterRole stopCopying(ClusterRole current, long offsetGap, List<TopicIdentity> dropped) {
        ClusterRole role = current;
        if (role.kind() != Kind.PROMOTING) {
            role = current.next(Kind.PROMOTING, process).withOffsetGap(offsetGap);
            here.changeRole(role);
        }
        for (TopicIdentity topic : dropped) {
            here.writeCopierStore(role.version(), Map.of(Lineage.END + topic.getUuid(), ""));
            here.deleteTopic(role.version(), topic.getName());
        }
        return role;
    }

    /** Returns the recorded ends of these topics. */
    static Map<TopicPartition, PartitionEnd> recordedEnds(List<TopicIdentity> topics, Map<UUID, Divergence> recorded) {
        Map<TopicPartition, PartitionEnd> ends = new LinkedHashMap<>();
        for (TopicIdentity topic : topics) {
            Divergence found = recorded.get(UUID.fromString(topic.getUuid()));
            for (int i = 0; found != null && i < found.partitions().size(); i++) {
                ends.put(
                        new TopicPartition(topic.getName(), i),
                        found.partitions().get(i));
            }
        }
        return ends;
    }

    /** Makes the cluster that this one has replaced read-only, unless it already is. */
    void demote(SwitchedCluster replaced) {
        DescribeStandbyResponse own = here.describe();
        DescribeStandbyResponse old = replaced.describe();
        refuseIf(
                !old.getClusterId().equals(roleOf(own).peer().clusterId()),
                "this cluster has replaced " + roleOf(own).peer() + ", not cluster " + old.getClusterId());
        if (roleOf(old).acceptsWrites() && roleOf(old).epoch() < roleOf(own).epoch()) {
            ClusterRole demoted =
                    roleOf(old).next(Kind.DEMOTED, process).withPeer(new Peer(own.getClusterId(), here.address()));
            replaced.changeRole(demoted);
            replaced.seal(demoted.version(), plainSeals(topicsOf(old)));
        }
    }

    /**
     * Makes this cluster a standby of the one that has replaced it.
     *
     * @param export saves the tails durably, or throws. It is not called if an earlier attempt has done that.
     */
    void failBack(SwitchedCluster primary, Consumer<FailbackPlan> export, boolean dryRun) {
        DescribeStandbyResponse own = here.describe();
        DescribeStandbyResponse other = primary.describe();
        checkFailback(own, other);
        ClusterRole role = roleOf(own);
        Peer peer = new Peer(other.getClusterId(), primary.address());
        if (role.kind() == Kind.STANDBY) {
            return;
        } else if (dryRun) {
            export.accept(planFailback(topicsOf(own), currentEnds(own), other, primary));
            return;
        } else if (role.acceptsWrites()) {
            role = role.next(Kind.DEMOTED, process).withPeer(peer);
            here.changeRole(role);
        }
        List<TopicIdentity> topics = topicsOf(here.describe());
        Map<TopicPartition, Long> ends = endsOf(here.sealAndEndTransactions(role.version(), plainSeals(topics)));
        FailbackPlan plan = planFailback(topics, ends, other, primary);
        if (role.kind() == Kind.DEMOTED) {
            // If this process was paused, the clusters may have switched again, which makes the plan wrong.
            refuseIf(
                    roleOf(here.describe()).version() != role.version(),
                    "another command has changed the role of this cluster; check it with 'millrace standby status'");
            export.accept(plan);
            role = role.next(Kind.FAILING_BACK, process)
                    .withPeer(peer)
                    .withEpoch(roleOf(other).epoch())
                    .withOffsetGap(roleOf(other).offsetGap());
            here.changeRole(role);
        }
        here.seal(role.version(), plan.seals());
        here.addGaps(role.version(), plan.gaps());
        here.writeCopierStore(role.version(), plan.origins());
        for (String topic : plan.deleted()) {
            here.deleteTopic(role.version(), topic);
        }
        here.changeRole(role.next(Kind.STANDBY, process));
    }

    private static void checkFailback(DescribeStandbyResponse own, DescribeStandbyResponse other) {
        ClusterRole role = roleOf(own);
        boolean hasJoined = role.kind() == Kind.FAILING_BACK || role.kind() == Kind.STANDBY;
        refuseIf(
                role.kind() == Kind.PROMOTING
                        || !roleOf(other).acceptsWrites()
                        || !roleOf(other).peer().clusterId().equals(own.getClusterId())
                        || roleOf(other).epoch() != role.epoch() + (hasJoined ? 0 : 1),
                "cluster " + other.getClusterId() + " (" + describe(roleOf(other)) + ") has not replaced this one ("
                        + describe(role) + "). Run the failback on the old primary, and name the new one with --from");
    }

    /**
     * Decides for each topic of the old primary which records to export, and whether the topic can continue as a copy.
     *
     * @param ends the ends of this cluster's logs
     * @param primary the status of {@code other}, which is the new primary
     */
    private FailbackPlan planFailback(
            List<TopicIdentity> topics,
            Map<TopicPartition, Long> ends,
            DescribeStandbyResponse primary,
            SwitchedCluster other) {
        Map<String, String> store = other.readCopierStore();
        Set<String> remaining =
                primary.getTopicsList().stream().map(Lineage::topicId).collect(Collectors.toSet());
        Set<String> unflushed = here.unflushedTopics();
        Map<String, Divergence> bySource = new HashMap<>();
        Lineage.divergences(roleOf(primary).epoch() - 1, store).values().forEach(it -> bySource.put(it.sourceId(), it));
        Set<String> compacted = here.compactedTopics();
        long gap = roleOf(primary).offsetGap();
        String origin = Lineage.originOf(roleOf(primary).withPeer(new Peer(primary.getClusterId(), "")));
        var plan = new FailbackPlan(
                new ArrayList<>(), new ArrayList<>(), new TreeMap<>(), new TreeMap<>(), new ArrayList<>());
        plan.origins().putAll(CheckpointStore.none(roleOf(primary).epoch()));
        plan.origins().putAll(Lineage.inherited(store));
        for (TopicIdentity topic : topics) {
            Divergence divergence = bySource.get(Lineage.topicId(topic));
            List<PartitionEnd> common = divergence == null ? List.of() : divergence.partitions();
            boolean isCompacted = compacted.contains(topic.getName());
            List<SealPartitionsRequest.Target> seals = new ArrayList<>();
            for (TopicPartition partition : partitionsOf(topic).toList()) {
                PartitionEnd copy =
                        partition.partition() < common.size() ? common.get(partition.partition()) : PartitionEnd.at(0);
                // The new primary's copy ended at "from", and this cluster's log ends at "end". From "unique" on, only
                // this cluster has the records. That is below "from" if this cluster has lost copied records, and may
                // have reused their offsets.
                long from = copy.end();
                long end = ends.getOrDefault(partition, 0L);
                long unique = Math.min(from, end);
                boolean mayHaveLost = end < from || (gap > 0 && unflushed.contains(topic.getName()));
                if (divergence == null || !remaining.contains(divergence.copyId())) {
                    unique = mayHaveLost ? 0 : unique;
                } else if (unique > 0 && (mayHaveLost || end > from)) {
                    // The clusters are known to differ in the discarded transactions, so the comparison ends before
                    // them.
                    long compared = copy.discarded().stream()
                            .mapToLong(DiscardedRange::from)
                            .reduce(unique, Math::min);
                    long equalEnd = commonEnd(partition, compared, other, isCompacted);
                    unique = equalEnd < compared || mayHaveLost ? equalEnd : unique;
                }
                boolean hasTail = end > unique || !copy.discarded().isEmpty();
                if (hasTail) {
                    plan.tails().add(new FailbackExport.Range(partition, unique, end, copy.discarded()));
                }
                // The partition can continue if it has lost no copied record, and its own records fit into the gap. A
                // compacted partition must have no such records, because they may have replaced values that the new
                // primary still has.
                if (unique == from && end - from <= gap && !(isCompacted && hasTail)) {
                    seals.add(StandbyMessages.gapSeal(
                            partition, end > from ? from : from + gap, from + gap, copy.discarded()));
                }
            }
            if (divergence != null && seals.size() == topic.getPartitions() && common.size() == topic.getPartitions()) {
                plan.seals().addAll(seals);
                for (int i = 0; gap > 0 && i < seals.size(); i++) {
                    plan.gaps()
                            .put(
                                    StandbyMessages.partitionOf(seals.get(i)),
                                    new OffsetGaps.Gap(
                                            common.get(i).readableEnd(),
                                            seals.get(i).getSkipTo()));
                }
                plan.origins().put(topic.getUuid(), CopierStore.encode(new Origin(origin, divergence.copyId())));
                plan.origins().put(Lineage.DOUBT + topic.getUuid(), "");
            } else {
                plan.deleted().add(topic.getName());
            }
        }
        return plan;
    }

    /**
     * Returns an offset below which both clusters have the same records. Under a relaxed flush policy, or after a
     * restore of its disks, this cluster may have lost records that were already copied, and have written different
     * records at their offsets. The search steps back until it finds a record that both clusters have. If the other
     * cluster has trimmed or compacted a record, its absence does not count as a difference.
     */
    private long commonEnd(TopicPartition partition, long end, SwitchedCluster other, boolean compacted) {
        long start = other.bounds(partition).start();
        boolean differs = false;
        for (long until = end, step = 1; until > start; until -= step, step *= 2) {
            StoredRecord own = here.firstRecord(partition, Math.max(start, until - step), until)
                    .orElse(null);
            if (own != null) {
                Optional<StoredRecord> copy = other.firstRecord(partition, own.offset(), own.offset() + 1);
                if (copy.equals(Optional.of(own))) {
                    return differs ? own.offset() + 1 : end;
                }
                differs |= copy.isPresent() || !compacted;
            }
        }
        return differs ? 0 : end;
    }

    /** Returns where the logs end now, for a dry run. */
    Map<TopicPartition, Long> currentEnds(DescribeStandbyResponse own) {
        return topicsOf(own).stream()
                .flatMap(Switchover::partitionsOf)
                .collect(Collectors.toMap(it -> it, it -> here.bounds(it).highWatermark()));
    }

    static List<TopicIdentity> topicsOf(DescribeStandbyResponse cluster) {
        return cluster.getTopicsList().stream()
                .filter(topic -> !topic.getName().equals(CopierStore.TOPIC))
                .toList();
    }

    private static Stream<TopicPartition> partitionsOf(TopicIdentity topic) {
        return IntStream.range(0, topic.getPartitions())
                .mapToObj(number -> new TopicPartition(topic.getName(), number));
    }

    private static List<SealPartitionsRequest.Target> plainSeals(List<TopicIdentity> topics) {
        return topics.stream()
                .flatMap(Switchover::partitionsOf)
                .map(partition -> StandbyMessages.checkpointSeal(partition, SAME_CHECKPOINT))
                .toList();
    }

    private static Map<TopicPartition, Long> endsOf(Map<TopicPartition, LogBounds> bounds) {
        Map<TopicPartition, Long> ends = new LinkedHashMap<>();
        bounds.forEach((partition, found) -> ends.put(partition, found.highWatermark()));
        return ends;
    }

    static void requireKind(ClusterRole role, Kind... allowed) {
        String advice = switch (role.kind()) {
            case PRIMARY, STANDBY -> "check the direction";
            case PROMOTING -> "finish the switch with 'millrace standby failover'";
            case DEMOTED -> "use 'millrace standby failback', or 'millrace standby resume' if it was not replaced";
            case FAILING_BACK -> "repeat 'millrace standby failback'";
        };
        refuseIf(
                !List.of(allowed).contains(role.kind()),
                "this cluster has the role " + describe(role) + ", not " + allowed[0] + "; " + advice);
    }

    private static String describe(ClusterRole role) {
        return role.kind() + " in epoch " + role.epoch();
    }
}
