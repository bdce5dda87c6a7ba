package io.millrace.requests.backlog;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.coordinator.share.state.FifoQueue;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.partition.replica.api.PartitionReply.Offsets;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.requests.backlog.TimestampCache.Purpose;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The counter of one group's messages in a partition. It adds the rest of the log to the messages that the coordinator
 * has scanned. Thread-safe.
 */
final class PartitionCounter {
    /** Enough to read past transaction markers. */
    private static final int OLDEST_READ_BYTES = 4096;

    /**
     * The result for one partition.
     *
     * @param endOffset empty if the partition is unavailable. Only the scanned messages are then counted.
     * @param oldest empty if the partition has no backlog
     */
    record Counted(
            ShareGroupPartition progress,
            boolean hasPosition,
            long unscanned,
            OptionalLong endOffset,
            Optional<OldestMessage.Candidate> oldest) {}

    private final String name;
    private final ShareReply.Described group;
    private final ShareSettings settings;
    private final Optional<FifoQueue> fifoQueue;
    private final PartitionReader reader;
    private final TimestampCache timestamps;
    private final long nowMillis;
    private final Map<PartitionKey, ShareReply.PartitionProgress> positions = new TreeMap<>();

    PartitionCounter(
            String name,
            ShareReply.Described group,
            ClusterMetadata metadata,
            PartitionReader reader,
            TimestampCache timestamps,
            long nowMillis) {
        this.name = name;
        this.group = group;
        this.settings = ShareSettings.of(group.getSettingsMap());
        this.fifoQueue = FifoQueue.find(name, metadata);
        this.reader = reader.withIsolation(settings.readCommitted());
        this.timestamps = timestamps;
        this.nowMillis = nowMillis;
        group.getPartitionsList().forEach(it -> positions.put(CommonMessages.decode(it.getPartition()), it));
    }

    /** The stage never fails. */
    CompletionStage<Counted> count(TopicMetadata topic, int partition) {
        PartitionKey key = new PartitionKey(topic.id(), partition);
        return reader.offsets(key)
                .thenCompose(log -> firstUnscanned(topic, key, log)
                        .thenCompose(from -> firstDelayed(key, from, log)
                                .thenApply(delayedFrom -> counted(topic, key, log, from, delayedFrom))))
                .exceptionally(unavailable -> onlyScanned(topic, key));
    }

    private long endOf(Offsets log) {
        return settings.readCommitted() ? log.lastStableOffset() : log.highWatermark();
    }

    private CompletionStage<Long> firstUnscanned(TopicMetadata topic, PartitionKey key, Offsets log) {
        ShareReply.PartitionProgress known = positions.get(key);
        long position = known == null ? futureStart(topic, key.partition()) : known.getScannedOffset();
        if (position == ShareEffect.BY_DURATION) {
            return timestamps
                    .firstSince(key, Purpose.START, Math.max(0, nowMillis - settings.startAgeMillis()), log, reader)
                    .thenApply(found -> Math.min(found, endOf(log)));
        }
        return CompletableFuture.completedFuture(
                position == ShareEffect.LATEST ? endOf(log) : Math.max(position, log.logStartOffset()));
    }

    /** Returns the kind of start that the coordinator will choose in a partition without a position. */
    private long futureStart(TopicMetadata topic, int partition) {
        boolean wasAddedLater = partition >= group.getCursorCountsOrDefault(topic.id(), Integer.MAX_VALUE);
        // Unless the group sets auto.offset.reset, it reads these topics from their start, even with Kafka's defaults.
        // Polls read the topic with the group's name.
        boolean ignoresDefault = !group.getOverriddenList().contains("auto.offset.reset")
                && (BacklogReader.deletesFinishedRecords(topic) || topic.name().equals(name));
        return wasAddedLater || ignoresDefault ? ShareEffect.EARLIEST : settings.startPosition();
    }

    /** Returns the first offset that is in the delay of a FIFO queue. The group does not scan past it. */
    private CompletionStage<Long> firstDelayed(PartitionKey key, long from, Offsets log) {
        long delayMillis = fifoQueue
                .filter(queue -> queue.topicId() == key.topicId())
                .map(FifoQueue::delayMillis)
                .orElse(0L);
        if (delayMillis == 0 || from >= endOf(log)) {
            return CompletableFuture.completedFuture(endOf(log));
        }
        return timestamps
                .firstSince(key, Purpose.DELAY, nowMillis - delayMillis + 1, log, reader)
                .thenApply(found -> Math.clamp(found, from, endOf(log)));
    }

    private Counted counted(TopicMetadata topic, PartitionKey key, Offsets log, long from, long delayedFrom) {
        OffsetGaps gaps = topic.gapsOf(key.partition());
        long unscanned = gaps.countOffsets(from, endOf(log));
        ShareGroupPartition progress =
                progress(topic, key, gaps.skip(from), unscanned, gaps.countOffsets(delayedFrom, endOf(log)));
        long start = progress.getStartOffset();
        var oldest = candidate(
                progress,
                endOf(log) - start,
                () -> timestamps.timestampAt(
                        key, start, settings.readCommitted(), log, () -> readTimestamp(key, start)));
        return new Counted(progress, positions.containsKey(key), unscanned, OptionalLong.of(endOf(log)), oldest);
    }

    private Counted onlyScanned(TopicMetadata topic, PartitionKey key) {
        ShareGroupPartition progress = progress(topic, key, 0, 0, 0);
        var oldest = candidate(progress, progress.getBacklog(), () -> readTimestamp(key, progress.getStartOffset()));
        return new Counted(progress, positions.containsKey(key), 0, OptionalLong.empty(), oldest);
    }

    /** @param futureStart the start offset if the group has no position */
    private ShareGroupPartition progress(
            TopicMetadata topic, PartitionKey key, long futureStart, long unscanned, long unscannedDelayed) {
        ShareReply.PartitionProgress known = positions.get(key);
        ShareGroupPartition.Builder progress = known == null
                ? ShareGroupPartition.newBuilder().setPartition(key.partition()).setStartOffset(futureStart)
                : known.getSummary().toBuilder();
        progress.setTopic(topic.name())
                .setBacklog(progress.getBacklog() + unscanned)
                .setDelayed(progress.getDelayed() + unscannedDelayed);
        return progress.setVisible(progress.getBacklog() - progress.getLeased() - progress.getDelayed())
                .build();
    }

    private static Optional<OldestMessage.Candidate> candidate(
            ShareGroupPartition progress, long distance, Supplier<CompletionStage<OptionalLong>> timestamp) {
        return progress.getBacklog() == 0
                ? Optional.empty()
                : Optional.of(new OldestMessage.Candidate(distance, timestamp));
    }

    private CompletionStage<OptionalLong> readTimestamp(PartitionKey key, long offset) {
        return reader.read(key, offset, 1, OLDEST_READ_BYTES, 0, OldestMessage::timestampOf);
    }
}
