package io.millrace.requests.backlog;

import static io.millrace.coordinator.share.protocol.ShareMessages.command;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.protocol.PartitionKey;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/**
 * The lookup of the expired messages of an SQS queue that its group has not scanned, or keeps in lanes. The coordinator
 * does not know their timestamps, and would wake the partitions of idle queues if it looked them up periodically.
 */
final class ExpiredOffsets {
    private ExpiredOffsets() {}

    /**
     * Lets a described group skip its expired messages, and returns its description after that. Fails if a
     * partition is unavailable.
     */
    static CompletionStage<ShareReply.Described> skip(
            TopicMetadata queue,
            ShareReply.Described group,
            PartitionReader reader,
            TimestampCache timestamps,
            ShareCoordinatorClient coordinators,
            long deadlineMillis) {
        long cutoffMillis = group.getExpiredBeforeMillis();
        Map<Integer, Long> firstUnexpired = new ConcurrentHashMap<>();
        CompletableFuture<?>[] lookups = IntStream.range(0, queue.partitionCount())
                .mapToObj(partition -> new PartitionKey(queue.id(), partition))
                .map(key -> reader.offsets(key)
                        .thenCompose(log -> timestamps
                                .firstSince(key, TimestampCache.Purpose.EXPIRY, cutoffMillis, log, reader)
                                .thenAccept(found -> {
                                    long first = Math.min(found, log.lastStableOffset());
                                    if (first > log.logStartOffset()) {
                                        firstUnexpired.put(key.partition(), first);
                                    }
                                }))
                        .toCompletableFuture())
                .toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(lookups).thenCompose(done -> {
            group.getPartitionsList().stream()
                    .filter(progress -> progress.getPartition().getTopicId() == queue.id())
                    .map(ShareReply.PartitionProgress::getSummary)
                    .forEach(it -> firstUnexpired.computeIfPresent(
                            it.getPartition(), (partition, first) -> first > it.getStartOffset() ? first : null));
            if (firstUnexpired.isEmpty()) {
                return CompletableFuture.completedFuture(group);
            }
            ShareCommand.Builder describe = command(queue.name());
            describe.getDescribeBuilder()
                    .getFirstUnexpiredBuilder()
                    .putAllOffsets(firstUnexpired)
                    .getTopicBuilder()
                    .setName(queue.name())
                    .setId(queue.id())
                    .setPartitions(queue.partitionCount());
            return coordinators.send(describe, deadlineMillis).thenApply(ShareReply::getDescribed);
        });
    }
}
