package io.millrace.broker.recovery;

import io.millrace.broker.recovery.RecoveryPlan.Action;
import io.millrace.broker.recovery.RecoveryPlan.PartitionPlan;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataStateMachine;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicName;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The rules that derive a {@link RecoveryPlan} from the survivors' reports (docs/design/recovery.md#disaster-recovery).
 * Pure.
 */
final class RecoveryPlanner {
    /** Exceeds the distance between a log's last term and its journal's term, which only failed elections create. */
    private static final long TERM_GAP = 1_000_000;

    /** Producer ids derive from the metadata index, and reach the range of internal ids at about 4.4 billion. */
    private static final long METADATA_INDEX_MAX = 4_000_000_000L;

    private static final OfflineLog.Summary NO_LOG =
            new OfflineLog.Summary(LogPosition.ZERO, 0, 0, 0, -1, List.of(), List.of());

    private final RecoveryRequest request;
    private final List<SurvivorReport> survivors;
    private final SurvivorReport metadataSource;
    private final ClusterMetadata metadata;
    private final List<PartitionPlan> partitions = new ArrayList<>();
    private final Map<Integer, Set<String>> setAside = new TreeMap<>();
    private final Set<String> unmatched;

    private RecoveryPlanner(RecoveryRequest request) {
        this.request = request;
        this.survivors = request.survivors();
        this.unmatched = new TreeSet<>(request.partitions());
        this.metadataSource = mostRecent(SurvivorReport.METADATA)
                .orElseThrow(() -> new ToolException("no survivor has an intact metadata log, so the cluster cannot be"
                        + " recovered. Copy the records to a new cluster with 'millrace log dump'"));
        MetadataStateMachine machine = new MetadataStateMachine(Set.of());
        machine.restore(Payload.wrap(metadataSource.metadata().getBytes(StandardCharsets.UTF_8)));
        this.metadata = machine.metadata();
    }

    /** Returns the plan, or throws a {@link ToolException} if the request cannot be carried out safely. */
    static RecoveryPlan plan(RecoveryRequest request) {
        return new RecoveryPlanner(request).build();
    }

    private RecoveryPlan build() {
        for (SurvivorReport survivor : survivors) {
            check(survivor);
            // A directory stays only if a partition needs it. The broker would delete most of the others.
            Set<String> groups = new TreeSet<>(survivor.logs().keySet());
            groups.addAll(survivor.damaged());
            if (setAside.put(survivor.brokerId(), groups) != null) {
                throw new ToolException("there are two different reports of broker " + survivor.brokerId()
                        + ". If it has run since its report was written, write and distribute the report again");
            }
        }
        Optional<String> conflict = FeatureRange.SUPPORTED.conflictWith(metadata.featureLevel());
        if (conflict.isPresent()) {
            throw new ToolException("cannot use the surviving metadata: " + conflict.get());
        }
        long index = firstMetadataIndex();
        NavigableMap<String, TopicMetadata> topics = new TreeMap<>();
        metadata.topics().forEach((name, topic) -> topics.put(name, planTopic(topic, index)));
        if (!unmatched.isEmpty()) {
            throw new ToolException(
                    "the surviving metadata has no topic or partition " + unmatched + "; correct --partition");
        }
        TransactionOutcomes outcomes = new TransactionOutcomes(survivors, partitions);
        topics.replaceAll((name, topic) -> topic.hasInternalName() ? topic : withGaps(topic, outcomes));
        long lastTerm = survivors.stream()
                .flatMap(survivor -> survivor.logs().values().stream())
                .mapToLong(log -> log.last().term())
                .max()
                .orElseThrow();
        ClusterIdentity cluster = metadataSource.cluster().successor(request.clusterId(), metadataSource.brokerId());
        return new RecoveryPlan(
                cluster,
                metadataSource,
                metadata.recovered(cluster.clusterId(), metadataSource.brokerId(), topics, index),
                lastTerm + TERM_GAP,
                partitions,
                outcomes,
                setAside);
    }

    /** Skips at least half a step, which is far more than the lost brokers can have appended. */
    private long firstMetadataIndex() {
        long step = ClusterMetadata.INDEXES_PER_RECOVERY;
        long index = ((metadata.appliedIndex() + step / 2) / step + 1) * step;
        if (index > METADATA_INDEX_MAX) {
            throw new ToolException("this cluster has reached the limit of " + METADATA_INDEX_MAX / step
                    + " recoveries. Copy the records to a new cluster with 'millrace log dump'");
        }
        return index;
    }

    private void check(SurvivorReport survivor) {
        if (!survivor.cluster().equals(metadataSource.cluster())) {
            throw new ToolException("broker " + survivor.brokerId() + " belongs to cluster "
                    + survivor.cluster().clusterId()
                    + ", but broker " + metadataSource.brokerId() + " belongs to "
                    + metadataSource.cluster().clusterId()
                    + ". Use the reports of one cluster, written before any survivor was recovered");
        }
        if (metadata.broker(survivor.brokerId())
                .filter(broker -> broker.directoryId().equals(survivor.directoryId()))
                .isEmpty()) {
            throw new ToolException("the data directory of broker " + survivor.brokerId()
                    + " is not the registered one, so it may have been replaced. Treat that broker as lost");
        }
    }

    private TopicMetadata planTopic(TopicMetadata topic, long index) {
        List<List<Integer>> replicas = new ArrayList<>(topic.partitions());
        NavigableMap<Integer, Reassignment> reassignments = new TreeMap<>(topic.reassignments());

        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            PartitionPlan plan = planPartition(topic, partition);
            partitions.add(plan);
            int source = plan.source().brokerId();
            for (Map.Entry<Integer, Set<String>> broker : setAside.entrySet()) {
                boolean stays = plan.isForced()
                        ? plan.action() == Action.RECOVER && broker.getKey() == source
                        : topic.hasReplicaOn(broker.getKey(), partition);
                if (stays) {
                    broker.getValue().remove(plan.source().group());
                }
            }
            if (plan.isForced()) {
                // An ordinary reassignment restores the replication factor as the other brokers return.
                List<Integer> target = new ArrayList<>(topic.targetReplicas(partition));
                if (!target.contains(source)) {
                    target.set(0, source);
                }
                replicas.set(partition, List.of(source));

                reassignments.put(
                        partition,
                        new Reassignment(
                                topic.bootstrapReplicas(partition),
                                Optional.of(target),
                                ReassignmentCause.REQUESTED,
                                index));
            }
        }
        return new TopicMetadata(
                topic.name(),
                topic.id(),
                topic.uuid(),
                topic.replicationFactor(),
                replicas,
                topic.settings(),
                topic.expansions(),
                reassignments,
                topic.owner(),
                topic.gaps());
    }

    /** A gap starts after the last record that stays readable, and includes the markers that the recovery appends. */
    private TopicMetadata withGaps(TopicMetadata topic, TransactionOutcomes outcomes) {
        NavigableMap<Integer, OffsetGaps> gaps = new TreeMap<>(topic.gaps());
        for (PartitionPlan plan : partitions) {
            if (plan.isForced() && plan.source().topicId() == topic.id()) {
                long from = plan.log().open().stream()
                        .filter(open -> outcomes.of(plan, open) != TransactionOutcomes.Outcome.ABORT)
                        .mapToLong(open -> open.lastOffset() + 1)
                        .reduce(plan.log().readableEnd(), Math::max);
                long until = plan.log().endOffset()
                        + plan.offsetGap()
                        + outcomes.markers(plan).size();
                gaps.put(
                        plan.source().partition(),
                        topic.gapsOf(plan.source().partition()).endingWith(from, until));
            }
        }
        return topic.withGaps(gaps);
    }

    private PartitionPlan planPartition(TopicMetadata topic, int partition) {
        ReplicaId id = new ReplicaId(
                topic.name(),
                topic.id(),
                partition,
                survivors.get(partition % survivors.size()).brokerId());
        Optional<SurvivorReport> source = mostRecent(id.group());
        OfflineLog.Summary log =
                source.map(survivor -> survivor.log(id.group())).orElse(NO_LOG);
        List<Integer> voters = log.voters().isEmpty() ? topic.bootstrapReplicas(partition) : log.voters();
        long surviving = survivors.stream()
                .filter(survivor -> survivor.logs().containsKey(id.group())
                        && !survivor.shortened().contains(id.group()))
                .map(SurvivorReport::brokerId)
                .filter(broker -> voters.contains(broker) && topic.hasReplicaOn(broker, partition))
                .count();
        Set<String> names = Set.of(topic.name(), topic.name() + ":" + partition);
        unmatched.removeAll(names);
        boolean named = names.stream().anyMatch(request.partitions()::contains);
        Action action;
        if (!named && surviving > voters.size() / 2) {
            action = Action.KEEP;
        } else if (!named && !request.all()) {
            action = Action.OFFLINE;
        } else if (topic.name().equals(TopicName.TRANSACTIONS)) {
            action = Action.RESET;
            log = NO_LOG;
        } else {
            action = source.isPresent() ? Action.RECOVER : Action.EMPTY;
        }
        // Only its own coordinator reads a coordinator's log, so no other log refers to its offsets.
        boolean coordinatorLog = topic.hasInternalName() && !topic.name().equals(TopicName.SCHEDULER_PAYLOADS);
        return new PartitionPlan(
                action,
                source.map(survivor -> id.on(survivor.brokerId())).orElse(id),
                log,
                coordinatorLog ? 0 : request.offsetGap());
    }

    /** Compares logs as an election does (Raft §5.4.1): by the last term, and then by length. */
    private Optional<SurvivorReport> mostRecent(String group) {
        return survivors.stream()
                .filter(survivor -> survivor.logs().containsKey(group))
                .max(Comparator.<SurvivorReport>comparingLong(
                                survivor -> survivor.log(group).last().term())
                        .thenComparingLong(
                                survivor -> survivor.log(group).last().index())
                        .thenComparingInt(survivor -> -survivor.brokerId()));
    }
}
