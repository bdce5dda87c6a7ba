package io.millrace.requests.backlog;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.scheduler.SchedulerClient;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.PerOwner;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.backlog.DeadLetterCounter.Letters;
import io.millrace.requests.backlog.PartitionCounter.Counted;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The reader of the backlogs of share groups. An unavailable partition or scheduler does not make {@link #read} fail,
 * but sets {@code counts_are_lower_bounds}. A caller that cannot pass this flag on must not report the counts.
 * Thread-safe.
 */
public final class BacklogReader {
    private static final long SCHEDULER_TIMEOUT_MILLIS = 5_000;
    private static final int LETTERS_PER_READ = 2_000;
    private static final int LETTER_BYTES_PER_READ = 512 << 10;

    /** A part of the backlog that needs further requests. */
    public enum Detail {
        SCHEDULED,
        OLDEST_AGE
    }

    /** The lookups for one topic. The stages never fail. {@code scheduled} is empty if the scheduler is unavailable. */
    private record Lookups(
            TopicMetadata topic,
            List<CompletableFuture<Counted>> partitions,
            CompletableFuture<Optional<Long>> scheduled,
            long unscannedRedrives) {}

    private final Supplier<ClusterMetadata> metadata;
    private final PerOwner<PartitionReader> readers;
    private final SchedulerClient schedulers;
    private final Executor executor;
    private final TimestampCache timestamps = new TimestampCache();
    private final DeadLetterCounter deadLetters = new DeadLetterCounter();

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

    /**
     * Makes a group finish its expired messages, if it has any, and returns its description after that. Fails if a
     * partition is unavailable.
     */
    public CompletionStage<ShareReply.Described> finishExpired(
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
                                : CompletableFuture.completedFuture(Optional.of(0L)),
                        unscannedRedrives(topic, group)))
                .toList();
        return CompletableFuture.allOf(lookups.stream()
                        .flatMap(topic -> Stream.concat(topic.partitions().stream(), Stream.of(topic.scheduled())))
                        .toArray(CompletableFuture<?>[]::new))
                .thenComposeAsync(
                        done -> combine(lookups, details.contains(Detail.OLDEST_AGE), nowMillis),
                        Tenant.current().on(executor));
    }

    /**
     * Returns the number of a group's dead letters in {@code TOPIC.dlq} that were neither redriven nor purged, summed
     * over these topics. It is empty if a dead-letter topic is unavailable, or needs further calls to be read.
     */
    public CompletionStage<OptionalLong> countOpenDeadLetters(
            String name, ShareReply.Described group, List<TopicMetadata> topics, Owner caller) {
        PartitionReader reader = readers.as(caller);
        CompletionStage<OptionalLong> sum = CompletableFuture.completedFuture(OptionalLong.of(0));
        for (TopicMetadata topic : topics) {
            Optional<TopicMetadata> target = deadLetterTopicOf(topic);
            if (target.isPresent()) {
                var letters =
                        new Letters(name, topic.name(), target.orElseThrow().id());
                sum = sum.thenCombine(
                        countOpen(letters, redrivesOf(group, target.orElseThrow()), reader),
                        (a, b) -> a.isPresent() && b.isPresent()
                                ? OptionalLong.of(a.getAsLong() + b.getAsLong())
                                : OptionalLong.empty());
            }
        }
        return sum.exceptionally(unavailable -> OptionalLong.empty());
    }

    private CompletionStage<OptionalLong> countOpen(Letters letters, StoredCursor redrives, PartitionReader reader) {
        PartitionKey key = new PartitionKey(letters.deadLetterTopicId(), 0);
        DeadLetterCounter.Log log =
                (offset, then) -> reader.read(key, offset, LETTERS_PER_READ, LETTER_BYTES_PER_READ, 0, then);
        return reader.offsets(key).thenCompose(offsets -> deadLetters.count(letters, redrives, offsets, log));
    }

    /** A group scans a large redrive only as fast as its workers take it. Until then, each offset counts. */
    private long unscannedRedrives(TopicMetadata topic, ShareReply.Described group) {
        return deadLetterTopicOf(topic)
                .map(target -> {
                    StoredCursor cursor = redrivesOf(group, target);
                    long from = cursor.getPosition();
                    long until = Math.max(from, cursor.getEndOffset());
                    return target.gapsOf(0).countOffsets(from, until)
                            - cursor.getRedrivenOffsetsList().stream()
                                    .filter(offset -> offset >= from && offset < until)
                                    .count();
                })
                .orElse(0L);
    }

    private Optional<TopicMetadata> deadLetterTopicOf(TopicMetadata topic) {
        return metadata.get().topic(DeadLetterHeaders.topicOf(topic.name()));
    }

    private static StoredCursor redrivesOf(ShareReply.Described group, TopicMetadata deadLetterTopic) {
        return group.getRedrivesOrDefault(deadLetterTopic.id(), StoredCursor.getDefaultInstance());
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
                sum.setVisible(sum.getVisible() + topic.unscannedRedrives());
            }
            group.addTopicsBuilder()
                    .setTopic(topic.topic().name())
                    .setCounts(counts)
                    .setDeletesFinishedRecords(deletesFinishedRecords(topic.topic()));
            all.addAll(partitions);
        }
        boolean lacksPartition = all.stream().anyMatch(it -> it.endOffset().isEmpty());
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
                .setCountsAreLowerBounds(lacksPartition
                        || lookups.stream()
                                .anyMatch(topic -> topic.scheduled().join().isEmpty()));
        long endOffsets =
                all.stream().flatMapToLong(it -> it.endOffset().stream()).sum();
        List<OldestMessage.Candidate> candidates =
                withAge ? all.stream().flatMap(it -> it.oldest().stream()).toList() : List.of();
        boolean lacksAge = withAge && lacksPartition;
        return OldestMessage.find(candidates, nowMillis).thenApply(age -> {
            age.millis().ifPresent(group::setOldestAgeMillis);
            group.setOldestAgeIsLowerBound(lacksAge || age.isLowerBound());
            return new Backlog(group.build(), endOffsets, lacksAge || age.hasFailedRead());
        });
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
