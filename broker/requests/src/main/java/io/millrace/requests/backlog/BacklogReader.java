package io.millrace.requests.backlog;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.scheduler.SchedulerClient;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.backlog.PartitionCounter.Counted;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The reader of the backlogs of share groups. An unavailable partition or scheduler causes no error, but makes the
 * counts lower bounds. Thread-safe.
 */
public final class BacklogReader {
    private static final long SCHEDULER_TIMEOUT_MILLIS = 5_000;

    /** A part of the backlog that needs further requests. */
    public enum Detail {
        SCHEDULED,
        OLDEST_AGE
    }

    /** The lookups for one topic. The stages never fail. {@code scheduled} is empty if the scheduler is unavailable. */
    private record Lookups(
            TopicMetadata topic,
            List<CompletableFuture<Counted>> partitions,
            CompletableFuture<Optional<Long>> scheduled) {}

    private final Supplier<ClusterMetadata> metadata;
    private final PerOwner<PartitionReader> readers;
    private final SchedulerClient schedulers;
    private final Executor executor;
    private final TimestampCache timestamps = new TimestampCache();

    private volatile TopicsOfGroups topicsOfGroups = new TopicsOfGroups(ClusterMetadata.EMPTY);

    /** @param executor runs work that must not block a router's thread */
    public BacklogReader(
            Supplier<ClusterMetadata> metadata,
            PerOwner<PartitionReader> readers,
            SchedulerClient schedulers,
            Executor executor) {
        this.metadata = metadata;
        this.readers = readers;
        this.schedulers = schedulers;
        this.executor = executor;
    }

    /** Returns the topics of a group, ordered by name. */
    @SuppressWarnings("ReferenceEquality") // The metadata is immutable, and comparing it would take too long.
    public List<TopicMetadata> topicsOf(String name, ShareReply.Described group) {
        ClusterMetadata current = metadata.get();
        TopicsOfGroups known = topicsOfGroups;
        if (known.metadata != current) {
            known = new TopicsOfGroups(current);
            topicsOfGroups = known;
        }
        return known.of(name, group);
    }

    /** Lets a group finish its expired messages, if it has any, and returns its description after that. */
    public CompletionStage<ShareReply.Described> withoutExpired(
            String name,
            ShareReply.Described group,
            Owner caller,
            ShareCoordinatorClient coordinators,
            long deadlineMillis) {
        return metadata.get()
                .topic(name)
                .filter(queue -> group.hasExpiredBeforeMillis())
                .map(queue ->
                        ExpiredOffsets.skip(queue, group, readers.as(caller), timestamps, coordinators, deadlineMillis))
                .orElseGet(() -> CompletableFuture.completedFuture(group));
    }

    /**
     * Returns the backlog of a group in these topics.
     *
     * @param group the default instance for a group that does not exist yet
     */
    public CompletionStage<Backlog> read(
            String name, ShareReply.Described group, List<TopicMetadata> topics, Set<Detail> details, Owner caller) {
        long nowMillis = System.currentTimeMillis();
        var counter = new PartitionCounter(name, group, metadata.get(), readers.as(caller), timestamps, nowMillis);
        List<Lookups> lookups = topics.stream()
                .map(topic -> new Lookups(
                        topic,
                        IntStream.range(0, topic.partitionCount())
                                .mapToObj(partition ->
                                        counter.count(topic, partition).toCompletableFuture())
                                .toList(),
                        details.contains(Detail.SCHEDULED)
                                ? countScheduled(topic, caller)
                                : CompletableFuture.completedFuture(Optional.of(0L))))
                .toList();
        return CompletableFuture.allOf(lookups.stream()
                        .flatMap(topic -> Stream.concat(topic.partitions().stream(), Stream.of(topic.scheduled())))
                        .toArray(CompletableFuture<?>[]::new))
                .thenComposeAsync(
                        done -> combine(lookups, details.contains(Detail.OLDEST_AGE), nowMillis),
                        Tenant.current().on(executor));
    }

    private CompletableFuture<Optional<Long>> countScheduled(TopicMetadata topic, Owner caller) {
        var onlyTotal =
                SchedulerCommand.newBuilder().setListMessages(SchedulerCommand.ListMessages.getDefaultInstance());
        return schedulers
                .find(topic, onlyTotal, caller, SCHEDULER_TIMEOUT_MILLIS)
                .thenApply(SchedulerReply.Found::getTotal)
                .handle((total, unavailable) -> Optional.ofNullable(total))
                .toCompletableFuture();
    }

    private static CompletionStage<Backlog> combine(List<Lookups> lookups, boolean withAge, long nowMillis) {
        ShareGroupDescription.Builder group = ShareGroupDescription.newBuilder();
        MessageCounts.Builder total = MessageCounts.newBuilder();
        List<Counted> all = new ArrayList<>();
        for (Lookups topic : lookups) {
            MessageCounts.Builder counts = MessageCounts.newBuilder();
            List<Counted> partitions =
                    topic.partitions().stream().map(CompletableFuture::join).toList();
            for (MessageCounts.Builder sum : List.of(counts, total)) {
                partitions.forEach(partition -> add(partition.progress(), sum));
                long scheduled = topic.scheduled().join().orElse(0L);
                sum.setScheduled(sum.getScheduled() + scheduled).setDelayed(sum.getDelayed() + scheduled);
            }
            group.addTopicsBuilder()
                    .setTopic(topic.topic().name())
                    .setCounts(counts)
                    .setDeletesFinishedRecords(deletesFinishedRecords(topic.topic()));
            all.addAll(partitions);
        }
        group.setCounts(total)
                .addAllPartitions(all.stream()
                        .filter(Counted::hasPosition)
                        .map(Counted::progress)
                        .toList())
                .addAllUnreadPartitions(all.stream()
                        .filter(it -> !it.hasPosition())
                        .map(Counted::progress)
                        .toList())
                .setUnscanned(all.stream().mapToLong(Counted::unscanned).sum())
                .setCountsAreLowerBounds(all.stream()
                                .anyMatch(it -> it.endOffset().isEmpty())
                        || lookups.stream()
                                .anyMatch(topic -> topic.scheduled().join().isEmpty()));
        long endOffsets =
                all.stream().flatMapToLong(it -> it.endOffset().stream()).sum();
        List<OldestMessage.Candidate> candidates =
                withAge ? all.stream().flatMap(it -> it.oldest().stream()).toList() : List.of();
        return OldestMessage.addAge(group, candidates, nowMillis)
                .thenApply(description -> new Backlog(description, endOffsets));
    }

    private static void add(ShareGroupPartition partition, MessageCounts.Builder sum) {
        sum.setBacklog(sum.getBacklog() + partition.getBacklog())
                .setVisible(sum.getVisible() + partition.getVisible())
                .setInFlight(sum.getInFlight() + partition.getLeased())
                .setDelayed(sum.getDelayed() + partition.getDelayed())
                .setBlocked(sum.getBlocked() + partition.getBlocked());
    }

    /** Returns whether a topic deletes the records that its readers have finished. */
    public static boolean deletesFinishedRecords(TopicMetadata topic) {
        return !TopicSettings.retentionGroups(topic.settings()).isEmpty();
    }
}
