package io.millrace.coordinator.share;

import io.millrace.coordinator.share.state.MessageLocation;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/** The reader of the payloads of a share group's messages. Thread-safe. */
public final class MessageReader {
    private final PartitionReader reader;

    /** @param readCommitted whether aborted records count as deleted, and those of open transactions as unavailable */
    public MessageReader(PartitionReader reader, boolean readCommitted) {
        this.reader = reader.withIsolation(readCommitted);
    }

    /**
     * Reads messages. A redriven message has its original offset and headers.
     *
     * @param bytesMax the limit for each partition; its first message may exceed it
     * @return the record of each message, or empty if it no longer exists. A message is missing from the map if it did
     *     not fit, or if its partition is unavailable.
     */
    public CompletionStage<Map<MessageLocation, Optional<StoredRecord>>> read(
            List<MessageLocation> messages, int bytesMax) {
        return read(messages, bytesMax, (message, stamp) -> {});
    }

    /** @param onStamp receives the stamp of each record with the location where it is stored, on any thread */
    public CompletionStage<Map<MessageLocation, Optional<StoredRecord>>> read(
            List<MessageLocation> messages, int bytesMax, BiConsumer<MessageLocation, BatchStamp> onStamp) {
        Map<MessageLocation, Optional<StoredRecord>> found = new ConcurrentHashMap<>();
        List<CompletableFuture<?>> reads = new ArrayList<>();
        messages.stream()
                .collect(Collectors.groupingBy(MessageLocation::payloadPartition))
                .forEach((partition, wanted) -> reads.add(reader.readAt(
                                partition,
                                wanted.stream()
                                        .map(MessageLocation::payloadOffset)
                                        .toList(),
                                bytesMax)
                        .thenAccept(result -> {
                            collect(wanted, result, found);
                            for (int i = 0; i < result.records().size(); i++) {
                                long offset = result.records().get(i).offset();
                                onStamp.accept(
                                        new MessageLocation(partition, offset),
                                        result.stamps().get(i));
                            }
                        })
                        .toCompletableFuture()));
        return CompletableFuture.allOf(reads.toArray(CompletableFuture[]::new)).handle((done, failure) -> found);
    }

    private static void collect(
            List<MessageLocation> wanted, ReadResult result, Map<MessageLocation, Optional<StoredRecord>> found) {
        Map<Long, StoredRecord> byOffset = new HashMap<>();
        result.records().forEach(record -> byOffset.put(record.offset(), record));
        for (MessageLocation message : wanted) {
            if (result.topicDeleted() || message.payloadOffset() < result.nextOffset()) {
                found.put(
                        message,
                        Optional.ofNullable(byOffset.get(message.payloadOffset()))
                                .map(record -> message.redriven()
                                        ? DeadLetterHeaders.restore(record, message.offset())
                                        : record));
            }
        }
    }
}
