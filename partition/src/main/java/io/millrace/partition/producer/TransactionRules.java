package io.millrace.partition.producer;

import static io.millrace.partition.producer.SequenceVerdict.Accepted.ACCEPTED;
import static io.millrace.partition.producer.SequenceVerdict.TransactionEnded.TRANSACTION_ENDED;

import io.millrace.protocol.record.TransactionMarker;
import java.util.List;
import java.util.Optional;

/**
 * A leader's rules for transactional writes and markers.
 *
 * <p>The coordinator numbers the transactions of a producer, and starts the next one only after all markers of the
 * previous one are committed. A partition accepts a write or a marker only if its number is higher than that of the
 * producer's last marker. A write therefore lands before its marker or is rejected, and a late marker ends nothing.
 */
final class TransactionRules {
    private final TransactionIndex transactions;
    private final ProducerTable producers;

    TransactionRules(TransactionIndex transactions, ProducerTable producers) {
        this.transactions = transactions;
        this.producers = producers;
    }

    /**
     * Checks a batch of an idempotent producer that is not part of a transaction. No coordinator has verified its
     * producer id, so it must not change the epoch or the sequence of a transactional producer.
     */
    SequenceVerdict checkNonTransactional(ProducerBatch batch, SequencePolicy policy) {
        TransactionalProducer state = transactions.latestOf(batch.producerId());
        if (batch.epoch() < state.epoch()) {
            return new SequenceVerdict.Fenced(state.epoch());
        }
        return state.isKnown()
                ? TRANSACTION_ENDED
                : policy.apply(producers.checkSequence(batch), producers, batch.producerId());
    }

    WriteVerdict proposeWrite(
            TransactionUpdate.Write write, long number, Optional<ProducerBatch> batch, SequencePolicy policy) {
        SequenceVerdict verdict = checkWrite(write, number, batch, policy);
        if (verdict instanceof SequenceVerdict.Duplicate original) {
            return WriteVerdict.AlreadyWritten.retryOf(original.baseOffset());
        } else if (verdict != ACCEPTED) {
            return new WriteVerdict.Rejected(verdict);
        }
        batch.ifPresent(sequenced -> producers.propose(sequenced, write.firstOffset(), 0));
        transactions.propose(write);
        return new WriteVerdict.Append(write.firstOffset(), List.of());
    }

    private SequenceVerdict checkWrite(
            TransactionUpdate.Write write, long number, Optional<ProducerBatch> batch, SequencePolicy policy) {
        TransactionalProducer state = transactions.latestOf(write.producerId());
        if (write.epoch() < state.epoch()) {
            return new SequenceVerdict.Fenced(state.epoch());
        } else if (number <= state.endedNumber() || (state.isOpen() && write.epoch() > state.epoch())) {
            return TRANSACTION_ENDED;
        }
        SequenceVerdict verdict =
                policy.apply(batch.map(this::checkSequence).orElse(ACCEPTED), producers, write.producerId());
        // Kafka's client may reuse a sequence number after an abort. Acknowledging that batch as a duplicate would lose
        // it, so only a batch that is known to be in the open transaction counts as one.
        if (verdict instanceof SequenceVerdict.DuplicateTooOld
                || (verdict instanceof SequenceVerdict.Duplicate original
                        && !(state.isOpen() && original.baseOffset() >= state.firstOffset()))) {
            return new SequenceVerdict.OutOfOrder(producers.expectedSequence(write.producerId()));
        }
        return verdict == ACCEPTED && !state.isOpen()
                ? transactions.checkCapacity().orElse(ACCEPTED)
                : verdict;
    }

    /** Ignores a higher epoch in the producer table, which only a batch outside a transaction can have left there. */
    private SequenceVerdict checkSequence(ProducerBatch batch) {
        SequenceVerdict verdict = producers.checkSequence(batch);
        return verdict instanceof SequenceVerdict.Fenced ? ProducerStateEntry.checkUnknownProducer(batch) : verdict;
    }

    /** A marker is appended even if the producer has no records here, because one may still be in flight. */
    WriteVerdict proposeMarker(TransactionMarker marker, long offset) {
        TransactionalProducer state = transactions.latestOf(marker.producerId());
        if (marker.isResolution()) {
            if (!state.isOpen() || !marker.resolves(state.lastOffset())) {
                return new WriteVerdict.Rejected(TRANSACTION_ENDED);
            }
        } else if (marker.transactionNumber() <= state.endedNumber()) {
            return WriteVerdict.AlreadyWritten.retryOf(state.markerOffset());
        }
        transactions.propose(new TransactionUpdate.End(marker, offset));
        return new WriteVerdict.Append(offset, List.of());
    }
}
