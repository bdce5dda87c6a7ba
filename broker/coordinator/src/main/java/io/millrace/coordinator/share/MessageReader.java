package io.millrace.coordinator.share;

import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.transfer.InternalProducer;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjLongConsumer;
import java.util.stream.IntStream;

/** The reader of the payloads of a share group's messages. Thread-safe. */
public final class MessageReader {
    /** The result of reading one message. */
    public sealed interface Outcome {}

    /** A record with the stamp of its batch. A redriven message has its original offset and headers, and no stamp. */
    public record Found(StoredRecord record, BatchStamp stamp) implements Outcome {}

    /**
     * A message that is returned as part of its stored batch, without decoding. This happens only if all records of the
     * batch were requested. Their outcomes are the same instance.
     */
    public record InBatch(RecordBatch batch) implements Outcome {}

    /** Why a message has no record. */
    public enum Missing implements Outcome {
        /** The partition has confirmed that the record no longer exists. */
        DELETED,
        /** The record did not fit, or its partition is unavailable. */
        UNREAD
    }

    /** After a failed read of a tiered partition, the second attempt has this fraction of the timeout. */
    private static final int SECOND_ATTEMPT_DIVISOR = 4;

    private final PartitionReader reader;
    private final boolean keepsBatches;
    private final ObjLongConsumer<PartitionKey> onStoreFailure;

    /** @param readCommitted whether aborted records count as deleted, and those of open transactions as unavailable */
    public MessageReader(PartitionReader reader, boolean readCommitted) {
        this(reader, readCommitted, false, (partition, localStartOffset) -> {});
    }

    /**
     * @param keepsBatches whether outcomes may be {@link InBatch}, which saves decoding and copying
     * @param onStoreFailure receives a partition's first offset on the local disk when a read with a timeout fails
     *     because of the object store. It is called on any thread, before the read completes.
     */
    public MessageReader(
            PartitionReader reader,
            boolean readCommitted,
            boolean keepsBatches,
            ObjLongConsumer<PartitionKey> onStoreFailure) {
        this.onStoreFailure = onStoreFailure;
        this.reader = reader.withIsolation(readCommitted);
        this.keepsBatches = keepsBatches;
    }

    /**
     * Reads messages, and returns their outcomes in the same order. The result never fails: if the read of a partition
     * fails, its messages are {@link Missing#UNREAD}, and the cause is logged.
     *
     * @param bytesMax the limit for each partition; its first message may exceed it
     * @param timeoutMillis present if the messages are leased. If the read of a partition fails or takes longer than
     *     this, a second attempt reads its messages one by one, newest first and without the oldest. That attempt can
     *     take another quarter of this time.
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
        boolean returnsWholeBatches = keepsBatches && !hasRedriven;
        Outcome[] outcomes = new Outcome[messages.size()];
        Arrays.fill(outcomes, Missing.UNREAD);
        List<CompletableFuture<?>> reads = new ArrayList<>();
        indexes.forEach(
                (partition, builder) -> reads.add(new PartitionRead(partition, messages, outcomes, returnsWholeBatches)
                        .start(builder.build().toArray(), bytesMax, timeoutMillis)));
        return CompletableFuture.allOf(reads.toArray(CompletableFuture[]::new))
                .handle((done, failure) -> Arrays.asList(outcomes));
    }

    /** The read of one partition's messages. An index refers to both the messages and the outcomes. */
    private final class PartitionRead {
        private final PartitionKey partition;
        private final List<MessageLocation> messages;
        private final Outcome[] outcomes;
        private final boolean returnsWholeBatches;

        PartitionRead(
                PartitionKey partition,
                List<MessageLocation> messages,
                Outcome[] outcomes,
                boolean returnsWholeBatches) {
            this.partition = partition;
            this.messages = messages;
            this.outcomes = outcomes;
            this.returnsWholeBatches = returnsWholeBatches;
        }

        CompletableFuture<?> start(int[] wanted, int bytesMax, OptionalLong timeoutMillis) {
            CompletableFuture<ReadResult> all = read(wanted, bytesMax, returnsWholeBatches);
            if (timeoutMillis.isEmpty()) {
                return acceptOrLog(wanted, all);
            }
            return acceptOrLog(wanted, all.orTimeout(timeoutMillis.getAsLong(), TimeUnit.MILLISECONDS))
                    .exceptionallyCompose(thrown -> {
                        if (ApiException.unwrap(thrown) instanceof ApiException known
                                && known.error() instanceof PartitionError.RemoteStorageUnavailable outage) {
                            onStoreFailure.accept(partition, outage.localStartOffset());
                        }
                        int[] newestFirst = IntStream.of(wanted)
                                .boxed()
                                .sorted(Comparator.comparingLong(
                                        index -> -messages.get(index).payloadOffset()))
                                .limit(wanted.length - 1)
                                .mapToInt(Integer::intValue)
                                .toArray();
                        CompletableFuture<ReadResult> timeout = new CompletableFuture<ReadResult>()
                                .orTimeout(timeoutMillis.getAsLong() / SECOND_ATTEMPT_DIVISOR, TimeUnit.MILLISECONDS);
                        return readEach(newestFirst, bytesMax, timeout)
                                .whenComplete((done, failure) -> timeout.cancel(false));
                    });
        }

        private CompletableFuture<Void> acceptOrLog(int[] wanted, CompletableFuture<ReadResult> read) {
            return read.thenAccept(result -> accept(wanted, result)).whenComplete((done, thrown) -> {
                if (thrown != null) {
                    reader.logFailure("the messages of a share group", partition, thrown);
                }
            });
        }

        /**
         * Reads messages one by one until a read fails, or until they have used up the bytes. Only the oldest offsets of
         * a partition are in the object store, so during its outage the newest ones can still be read.
         */
        private CompletableFuture<Void> readEach(int[] indexes, int bytesMax, CompletableFuture<ReadResult> timeout) {
            CompletableFuture<Integer> bytesLeft = CompletableFuture.completedFuture(bytesMax);
            for (int index : indexes) {
                int[] one = {index};
                bytesLeft = bytesLeft.thenCompose(left -> {
                    if (left <= 0) {
                        return CompletableFuture.completedFuture(left);
                    }
                    CompletableFuture<ReadResult> read = read(one, left, /* keepsBatch= */ false);
                    var _ = timeout.whenComplete((never, thrown) -> read.completeExceptionally(thrown));
                    return read.thenApply(result -> {
                        accept(one, result);
                        return left
                                - result.records().stream()
                                        .mapToInt(InternalProducer::sizeOf)
                                        .sum();
                    });
                });
            }
            return bytesLeft.thenAccept(left -> {});
        }

        private CompletableFuture<ReadResult> read(int[] wanted, int bytesMax, boolean keepsBatch) {
            long[] offsets = new long[wanted.length];
            Arrays.setAll(offsets, i -> messages.get(wanted[i]).payloadOffset());
            return reader.readAt(partition, offsets, bytesMax, keepsBatch).toCompletableFuture();
        }

        private void accept(int[] wanted, ReadResult result) {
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
        }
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
