package io.millrace.coordinator.share;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.format.ShareCommand.GroupPartition;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.ShareRetentionPlanner.Candidate;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.protocol.PartitionKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The periodic check that applies {@code retention.share.groups} to the partitions that this broker leads
 * (docs/dev/queues.md#deleting-finished-messages). {@link ShareRetentionPlanner} decides. Thread-safe.
 *
 * <p>It reads the offsets that the leaders have published, so it wakes a passive partition only to delete records. An
 * empty partition causes no request. A failed request deletes nothing, and the next check repeats it.
 */
public final class ShareRetention {
    private static final Logger LOG = LoggerFactory.getLogger(ShareRetention.class);

    /** Two checks take less than the default idle time of a partition, so the deletion need not wake it. */
    private static final Duration INTERVAL_MAX = Duration.ofMinutes(1);

    private static final long TIMEOUT_MILLIS = 10_000;

    /** A batch ends at this many pairs of a group and a partition. One batch is in flight at a time. */
    private static final int BATCH_QUERIES = 500;

    private final LedPartitions partitions;
    private final Supplier<ClusterMetadata> metadata;
    private final LongFunction<CompletionStage<ClusterMetadata>> latestMetadata;
    private final ShareCoordinatorClient coordinators;
    private final ReaderLookup readers;
    private final PartitionGateway gateway;
    private final PinnedPartitions pinned = new PinnedPartitions();
    private final ShareRetentionPlanner planner = new ShareRetentionPlanner();

    /** Prevents overlapping checks, and publishes the planner from one check to the next. */
    private final AtomicBoolean isChecking = new AtomicBoolean();

    private volatile int blockedPartitions;
    private volatile List<PinnedPartitions.Pin> pins = List.of();

    /** @param latestMetadata a linearizable read of the metadata, given its timeout in milliseconds */
    public ShareRetention(
            LedPartitions partitions,
            Supplier<ClusterMetadata> metadata,
            LongFunction<CompletionStage<ClusterMetadata>> latestMetadata,
            ShareCoordinatorClient coordinators,
            ReaderLookup readers,
            PartitionGateway gateway) {
        this.partitions = partitions;
        this.metadata = metadata;
        this.latestMetadata = latestMetadata;
        this.coordinators = coordinators;
        this.readers = readers;
        this.gateway = gateway;
    }

    /** Returns the time between two checks, given the broker's {@code cleanup-interval}. */
    public static Duration interval(Duration cleanupInterval) {
        return cleanupInterval.compareTo(INTERVAL_MAX) < 0 ? cleanupInterval : INTERVAL_MAX;
    }

    /** Returns how many partitions kept records because the offset of a reader was unknown, at the latest check. */
    public int blockedPartitions() {
        return blockedPartitions;
    }

    /** Returns the partitions in which a reader has kept finished records for a long time, at the latest check. */
    public List<PinnedPartitions.Pin> pins() {
        return pins;
    }

    /** Starts a check, unless the previous one is still in progress. It does not block. */
    public void check() {
        if (isChecking.compareAndSet(false, true)) {
            var _ = CompletableFuture.completedFuture(metadata)
                    .thenCompose(current -> checkAll(candidates(current.get())))
                    .whenComplete((done, failure) -> {
                        if (failure != null) {
                            LOG.warn("The check of retention.share.groups has failed, and will be repeated", failure);
                        }
                        blockedPartitions = planner.blockedPartitions();
                        pins = pinned.pins();
                        isChecking.set(false);
                    });
        }
    }

    private List<Candidate> candidates(ClusterMetadata current) {
        List<Candidate> candidates = new ArrayList<>();
        Map<Long, Set<String>> groupsByTopic = new HashMap<>();
        partitions.forEach((replica, meter) -> {
            PublishedOffsets.Offsets log = meter.offsets().current();
            if (log != null && log.logStartOffset() < log.lastStableOffset()) {
                var partition = new PartitionTarget(replica.topic(), replica.topicId(), replica.partition());
                Set<String> groups =
                        groupsByTopic.computeIfAbsent(replica.topicId(), id -> groupsOf(partition, current));
                if (!groups.isEmpty()) {
                    candidates.add(new Candidate(partition, groups, log.logStartOffset(), log.lastStableOffset()));
                }
            }
        });
        return candidates;
    }

    /** Returns no groups in a standby, which follows the deletions of its primary, and for a deleted topic. */
    private static Set<String> groupsOf(PartitionTarget partition, ClusterMetadata metadata) {
        return metadata.topic(partition.topic())
                .filter(topic ->
                        topic.id() == partition.topicId() && metadata.role().acceptsWrites())
                .map(topic -> TopicSettings.retentionGroups(topic.settings()))
                .orElse(Set.of());
    }

    private CompletionStage<?> checkAll(List<Candidate> candidates) {
        planner.startCheck(candidates);
        Map<Candidate, Long> finished = new HashMap<>();
        CompletionStage<Void> all = CompletableFuture.completedFuture(null);
        int from = 0;
        int queries = 0;
        for (int i = 0; i < candidates.size(); i++) {
            queries += candidates.get(i).groups().size();
            if (queries >= BATCH_QUERIES || i == candidates.size() - 1) {
                List<Candidate> batch = candidates.subList(from, i + 1);
                all = all.thenCompose(done -> checkBatch(batch, finished));
                from = i + 1;
                queries = 0;
            }
        }
        return all.thenCompose(done -> {
            pinned.retain(finished.keySet().stream().map(Candidate::partition).collect(Collectors.toSet()));
            return finished.isEmpty() ? CompletableFuture.completedFuture(null) : deleteUnread(finished);
        });
    }

    /** Adds the offsets up to which the named groups allow a deletion. */
    private CompletionStage<Void> checkBatch(List<Candidate> batch, Map<Candidate, Long> finished) {
        List<GroupPartition> queries = batch.stream()
                .flatMap(candidate -> candidate.groups().stream().map(group -> query(group, candidate)))
                .toList();
        return coordinators
                .findFinished(queries, metadata.get().appliedIndex(), gateway.nowMillis() + TIMEOUT_MILLIS)
                .thenAccept(found -> {
                    for (Candidate candidate : batch) {
                        planner.decide(candidate, group -> {
                                    Long offset = found.get(query(group, candidate));
                                    return offset == null ? OptionalLong.empty() : OptionalLong.of(offset);
                                })
                                .ifPresent(offset -> finished.put(candidate, offset));
                    }
                });
    }

    private static GroupPartition query(String group, Candidate candidate) {
        return GroupPartition.newBuilder()
                .setGroup(group)
                .setPartition(CommonMessages.encode(candidate.partition().key()))
                .build();
    }

    /** Reads the metadata first, because this broker may not know yet that a kind of coordinator exists. */
    private CompletionStage<Void> deleteUnread(Map<Candidate, Long> finished) {
        Map<PartitionKey, Long> logStarts = finished.keySet().stream()
                .collect(Collectors.toMap(it -> it.partition().key(), Candidate::logStartOffset));
        return latestMetadata
                .apply(TIMEOUT_MILLIS)
                .thenCompose(latest -> readers.findSlowest(logStarts, latest, TIMEOUT_MILLIS))
                .whenComplete((slowest, failure) -> planner.countBlocked(failure == null ? 0 : finished.size()))
                .thenCompose(slowest -> delete(limitToReaders(finished, slowest)))
                .exceptionally(failure -> {
                    LOG.info("Cannot delete finished records until the next check: {}", failure.toString());
                    return null;
                });
    }

    private Map<Candidate, Long> limitToReaders(
            Map<Candidate, Long> finished, Map<PartitionKey, ReaderPosition> slowest) {
        Map<Candidate, Long> starts = new HashMap<>();
        finished.forEach((candidate, offset) -> {
            // The named groups are readers too. If there is none, they have been deleted during this check.
            ReaderPosition reader = slowest.get(candidate.partition().key());
            if (reader != null) {
                pinned.observe(candidate.partition(), offset, reader);
                if (reader.getOffset() > candidate.logStartOffset()) {
                    starts.put(candidate, Math.min(offset, reader.getOffset()));
                }
            }
        });
        return starts;
    }

    /** Reads the metadata again, because this broker may not know yet that a group was added to the setting. */
    private CompletionStage<Void> delete(Map<Candidate, Long> starts) {
        long deadline = gateway.nowMillis() + TIMEOUT_MILLIS;
        return latestMetadata
                .apply(TIMEOUT_MILLIS)
                .thenCompose(latest -> CompletableFuture.allOf(starts.entrySet().stream()
                        .filter(start -> start.getKey()
                                .groups()
                                .equals(groupsOf(start.getKey().partition(), latest)))
                        .map(start -> gateway.send(
                                        start.getKey().partition(),
                                        new PartitionRequest.DeleteRecords(start.getValue()),
                                        deadline)
                                .response()
                                .toCompletableFuture())
                        .toArray(CompletableFuture<?>[]::new)));
    }
}
