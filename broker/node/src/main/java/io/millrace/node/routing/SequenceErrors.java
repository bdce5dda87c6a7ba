package io.millrace.node.routing;

import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.errors.TransactionError;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.SequenceVerdict;
import io.millrace.partition.replica.api.PartitionReply;

/** The API errors for the batches that a leader has rejected because of their sequence. */
final class SequenceErrors {
    private SequenceErrors() {}

    static ApiError of(PartitionReply.SequenceRejected refused, PartitionTarget target) {
        ProducerBatch batch = refused.batch();
        long producerId = batch.producerId();
        return switch (refused.verdict()) {
            case SequenceVerdict.Fenced fenced ->
                new RecordError.ProducerFenced(
                        target.topic(), target.partition(), producerId, batch.epoch(), fenced.currentEpoch());
            case SequenceVerdict.OutOfOrder outOfOrder ->
                new RecordError.OutOfOrderSequence(
                        target.topic(),
                        target.partition(),
                        producerId,
                        batch.baseSequence(),
                        outOfOrder.expectedSequence());
            case SequenceVerdict.DuplicateTooOld _ ->
                new RecordError.DuplicateTooOld(target.topic(), target.partition(), producerId, batch.baseSequence());
            case SequenceVerdict.TransactionEnded _ ->
                new TransactionError.InvalidTransactionState(
                        "",
                        "the write of producer " + producerId + " with epoch " + batch.epoch() + " to partition "
                                + target.partition() + " of topic " + target.topic()
                                + " is not part of the producer's open transaction");
            case SequenceVerdict.TooManyTransactions full ->
                new TransactionError.TransactionLimitReached(
                        (full.aborted() ? "retained aborted" : "open") + " transactions in a partition", full.limit());
            case SequenceVerdict.UnknownProducer _ ->
                new RecordError.UnknownProducer(target.topic(), target.partition(), producerId);
            default -> throw new IllegalStateException("Unhandled verdict: " + refused.verdict());
        };
    }
}
