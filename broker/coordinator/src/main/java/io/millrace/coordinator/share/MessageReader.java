package io.millrace.coordinator.share;

import io.millrace.coordinator.share.state.MessageLocation;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** The reader of the payloads of a share group's messages. Thread-safe. */
public final class MessageReader {
    /** The result of reading one message. */
    public sealed interface Outcome {}

    /** A record with the stamp of its batch. A redriven message has its original offset and headers, and no stamp. */
    public record Found(StoredRecord record, BatchStamp stamp) implements Outcome {}

    /** The stored batch of a message. All its records were requested, and they share this instance. */
    public record InBatch(RecordBatch batch) implements Outcome {}

    /** Why a message has no record. */
    public enum Missing implements Outcome {
        /** The partition has confirmed that the record no longer exists. */
        DELETED,
        /** The record did not fit, or its partition is unavailable. */
        UNREAD
    }

    private final PartitionReader reader;
    private final boolean keepsBatches;

    /** @param readCommitted whether aborted records count as deleted, and those of open transactions as unavailable */
    public MessageReader(PartitionReader reader, boolean readCommitted) {
        this(reader, readCommitted, false);
    }

    /** @param keepsBatches whether outcomes may be {@link InBatch}, which saves decoding and copying */
    public MessageReader(PartitionReader reader, boolean readCommitted, boolean keepsBatches) {
        this.reader = reader.withIsolation(readCommitted);
        this.keepsBatches = keepsBatches;
    }

    /**
     * Reads messages, and returns their outcomes in the same order.
     *
     * @param bytesMax the limit for each partition; its first message may exceed it
     * @param timeoutMillis the time after which a partition counts as unavailable
     */
    public CompletionStage<List<Outcome>> read(
            List<MessageLocation> messages, int bytesMax, OptionalLong timeoutMillis) {
        Map<PartitionKey, IntStream.Builder> indexes = new TreeMap<>();
        IntStream.Builder current = IntStream.builder();
        boolean hasRedriven = false;
        for (int i = 0; i < messages.size(); i++) {
            PartitionKey partition = messages.get(i).payloadPartition();
            if (i == 0 || !partition.equals(messages.get(i - 1).payloadPartition())) {
                current = indexes.computeIfAbsent(partition, absent -> IntStream.builder());
            }
            current.add(i);
            hasRedriven |= messages.get(i).redriven();
        }
        boolean isAsStored = keepsBatches && !hasRedriven;
        Outcome[] outcomes = new Outcome[messages.size()];
        Arrays.fill(outcomes, Missing.UNREAD);
        List<CompletableFuture<?>> reads = new ArrayList<>();
        indexes.forEach((partition, builder) -> {
            int[] wanted = builder.build().toArray();
            long[] offsets = new long[wanted.length];
            Arrays.setAll(offsets, i -> messages.get(wanted[i]).payloadOffset());
            CompletableFuture<ReadResult> read =
                    reader.readAt(partition, offsets, bytesMax, isAsStored).toCompletableFuture();
            if (timeoutMillis.isPresent()) {
                read = read.orTimeout(timeoutMillis.getAsLong(), TimeUnit.MILLISECONDS);
            }
            reads.add(read.thenAccept(result -> {
                long[] found = new long[result.records().size()];
                Arrays.setAll(found, i -> result.records().get(i).offset());
                List<InBatch> batches =
                        result.wholeBatches().stream().map(InBatch::new).toList();
                long[] lastOffsets = result.wholeBatches().stream()
                        .mapToLong(RecordBatch::lastOffset)
                        .toArray();
                for (int index : wanted) {
                    long offset = messages.get(index).payloadOffset();
                    int at = Arrays.binarySearch(lastOffsets, offset);
                    int next = at < 0 ? -at - 1 : at;
                    boolean isInBatch =
                            next < batches.size() && batches.get(next).batch().baseOffset() <= offset;
                    outcomes[index] = isInBatch ? batches.get(next) : outcomeOf(messages.get(index), result, found);
                }
            }));
        });
        return CompletableFuture.allOf(reads.toArray(CompletableFuture[]::new))
                .handle((done, failure) -> Arrays.asList(outcomes));
    }

    private static Outcome outcomeOf(MessageLocation message, ReadResult result, long[] foundOffsets) {
        int index = Arrays.binarySearch(foundOffsets, message.payloadOffset());
        if (index < 0) {
            return result.topicDeleted() || message.payloadOffset() < result.nextOffset()
                    ? Missing.DELETED
                    : Missing.UNREAD;
        }
        StoredRecord record = result.records().get(index);
        return message.redriven()
                ? new Found(DeadLetterHeaders.restore(record, message.offset()), BatchStamp.NONE)
                : new Found(record, result.stamps().get(index));
    }
}
