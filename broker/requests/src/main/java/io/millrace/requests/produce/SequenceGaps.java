package io.millrace.requests.produce;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.errors.TransactionError;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.replica.produce.ProducerBatches;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.request.NamedPartition;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The idempotent batches of one connection that failed, and that their producer may send again.
 *
 * <p>The batches that are pipelined behind such a batch are out of sequence. A Kafka client takes a sequence error as a
 * sign of lost state: it starts a new epoch and renumbers its batches, and may then write one of them
 * twice. These batches therefore get the error of their predecessor instead, and the client just sends them again.
 *
 * <p>A failure covers a limited number of later batches. If the producer has given up on the failed batch, it needs the
 * sequence error to continue.
 *
 * <p>A partition cannot detect a gap in the sequence of a producer that it does not know. It may therefore accept that
 * producer only with a batch that follows neither a failed batch nor one in flight. Thread-safe.
 */
final class SequenceGaps {
    /** A Kafka producer has at most five batches of a partition in flight, including the one that failed. */
    static final int SUCCESSORS_MAX = 4;

    private static final int PARTITIONS_MAX = 1_000;

    /** The approximate heap size of a gap with a long topic name. */
    static final int GAP_BYTES = 512;

    private record Gap(ProducerBatch failed, ApiError error, int successors) {
        boolean precedes(ProducerBatch batch) {
            int distance = (batch.baseSequence() - failed.baseSequence()) & Integer.MAX_VALUE;
            return batch.producerId() == failed.producerId()
                    && batch.epoch() == failed.epoch()
                    && distance > 0
                    && distance <= Integer.MAX_VALUE / 2;
        }
    }

    /** The first failed batch of each partition, oldest first. */
    private final Map<NamedPartition, Gap> gaps = new LinkedHashMap<>();

    /** The number of batches without an outcome. The limits on requests bound its size. */
    private final Map<NamedPartition, Integer> inFlight = new HashMap<>();

    /** Whether a failure is missing from the gaps. Only a retry is then known to be its producer's oldest batch. */
    private boolean isIncomplete;

    private final StateAllowance allowance;

    SequenceGaps(StateAllowance allowance) {
        this.allowance = allowance;
    }

    synchronized void onUntrackedFailure() {
        isIncomplete = true;
    }

    /** Runs a write. Returns its outcome, which is a failed stage if the write throws. */
    <T> CompletionStage<T> track(
            NamedPartition key, Bytes batches, Function<SequencePolicy, CompletionStage<T>> write) {
        ProducerBatch batch = producerBatch(batches);
        CompletionStage<T> outcome;
        try {
            outcome = write.apply(batch == null ? SequencePolicy.KAFKA : onStarted(key, batch));
        } catch (RuntimeException e) {
            outcome = CompletableFuture.failedFuture(e);
        }
        if (batch == null) {
            return outcome;
        }
        return outcome.whenComplete((result, thrown) -> {
                    if (thrown == null) {
                        onWritten(key, batch);
                    }
                })
                .exceptionallyCompose(thrown -> {
                    if (ApiException.unwrap(thrown) instanceof ApiException failure) {
                        return CompletableFuture.failedFuture(
                                onFailed(key, batch, failure.error()).asException());
                    }
                    onFailed(
                            key,
                            batch,
                            new RequestError.OutcomeUnknown(
                                    key.topic(), OptionalInt.of(key.partition()), "an earlier batch was interrupted"));
                    return CompletableFuture.failedFuture(thrown);
                })
                .whenComplete((result, thrown) -> onFinished(key));
    }

    private synchronized SequencePolicy onStarted(NamedPartition key, ProducerBatch batch) {
        Gap gap = gaps.get(key);
        boolean alone = inFlight.merge(key, 1, Integer::sum) == 1;
        boolean overtakes =
                isIncomplete ? gap == null || !gap.failed().equals(batch) : gap != null && gap.precedes(batch);
        return alone && !overtakes ? SequencePolicy.KAFKA_RESUME : SequencePolicy.KAFKA;
    }

    private synchronized void onFinished(NamedPartition key) {
        inFlight.computeIfPresent(key, (same, count) -> count == 1 ? null : count - 1);
    }

    private synchronized void onWritten(NamedPartition key, ProducerBatch batch) {
        Gap gap = gaps.get(key);
        if (gap != null && (gap.precedes(batch) || gap.failed().equals(batch))) {
            forget(key);
        }
    }

    private void forget(NamedPartition key) {
        if (gaps.remove(key) != null) {
            allowance.release(GAP_BYTES);
        }
    }

    /** Returns the error to report. */
    private synchronized ApiError onFailed(NamedPartition key, ProducerBatch batch, ApiError error) {
        Gap gap = gaps.get(key);
        if (gap != null && gap.precedes(batch)) {
            boolean outOfSequence =
                    error instanceof RecordError.OutOfOrderSequence || error instanceof RecordError.UnknownProducer;
            if (outOfSequence && gap.successors() < SUCCESSORS_MAX) {
                gaps.put(key, new Gap(gap.failed(), gap.error(), gap.successors() + 1));
                return isTemporary(gap.error()) ? gap.error() : error;
            } else if (!outOfSequence) {
                return error;
            }
        }
        forget(key);
        if (key.topic().length() <= TopicName.LENGTH_MAX) {
            if (gaps.size() == PARTITIONS_MAX) {
                forget(gaps.keySet().iterator().next());
                isIncomplete = true;
            }
            if (allowance.tryAdd(GAP_BYTES)) {
                gaps.put(key, new Gap(batch, error, 0));
            } else {
                isIncomplete = true;
            }
        }
        return error;
    }

    private static boolean isTemporary(ApiError error) {
        return error instanceof PartitionError.NoLeader
                || error instanceof RequestError.OutcomeUnknown
                || error instanceof RequestError.Overloaded
                || error instanceof RequestError.CoordinatorUnavailable
                || error instanceof TransactionError.ConcurrentTransactions
                || error instanceof RequestError.QuotaExceeded
                || error instanceof RequestError.RequestTimedOut
                || error instanceof PartitionError.NotEnoughReplicas
                || error instanceof PartitionError.DiskFull
                || error instanceof PartitionError.ReplicaFailed
                || error instanceof TopicError.UnknownTopic
                || error instanceof TopicError.UnknownPartition;
    }

    /** Returns null unless the bytes start with a plausible idempotent batch. The validator reports any corruption. */
    private static @Nullable ProducerBatch producerBatch(Bytes batches) {
        try {
            RecordBatch first = RecordBatch.at(batches, 0);
            return first.hasProducer() ? ProducerBatches.describe(first) : null;
        } catch (CorruptRecordBatchException | IllegalArgumentException e) {
            return null;
        }
    }
}
