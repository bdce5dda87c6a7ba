package io.millrace.coordinator.transaction.state;

import java.util.Optional;

/**
 * The durable state of a transactional id.
 *
 * @param producer the identity that may open a transaction; after an abort at the last epoch it is not usable
 * @param predecessor the identity from which the same producer moved to {@code producer}; empty after a takeover
 * @param transaction the current or latest transaction that had participants
 * @param lastEnded the latest transaction that ended, which is kept to recognize repeated requests
 * @param damaged whether a record was lost, so that the other components may be out of date
 */
public record TransactionMetadata(
        ProducerIdentity producer,
        Optional<ProducerIdentity> predecessor,
        int timeoutMillis,
        Transaction transaction,
        Optional<EndedTransaction> lastEnded,
        boolean damaged) {
    /**
     * A transaction in the two-phase commit.
     *
     * @param number starts at 1 and only grows; 0 before the first transaction
     * @param producer the identity of its writes while it is open, and then that of its markers
     * @param startedAtMillis the wall-clock time at which it opened
     * @param participants empty unless it is in progress
     */
    public record Transaction(
            TransactionStatus status,
            long number,
            ProducerIdentity producer,
            long startedAtMillis,
            Participants participants) {
        Transaction withParticipants(Participants changed) {
            return new Transaction(status, number, producer, startedAtMillis, changed);
        }

        Transaction startedAt(long wallMillis) {
            return new Transaction(status, number, producer, wallMillis, participants);
        }

        Transaction prepared(boolean commit, ProducerIdentity marker) {
            TransactionStatus next = commit ? TransactionStatus.PREPARE_COMMIT : TransactionStatus.PREPARE_ABORT;
            return new Transaction(next, number, marker, startedAtMillis, participants);
        }

        Transaction finished(TransactionStatus next) {
            return new Transaction(next, number, producer, 0, Participants.NONE);
        }
    }

    /**
     * A transaction whose outcome is decided.
     *
     * @param producer the identity of its writes
     * @param bumpedEpoch whether the epoch ended with it
     */
    public record EndedTransaction(ProducerIdentity producer, TransactionOutcome outcome, boolean bumpedEpoch) {}

    static TransactionMetadata initial(ProducerIdentity producer, int timeoutMillis) {
        Transaction none = new Transaction(TransactionStatus.EMPTY, 0, producer, 0, Participants.NONE);
        return new TransactionMetadata(producer, Optional.empty(), timeoutMillis, none, Optional.empty(), false);
    }

    public TransactionStatus status() {
        return transaction.status();
    }

    /** Returns whether this is the identity that may write and end transactions. */
    boolean isCurrent(ProducerIdentity identity) {
        return producer.equals(identity) && identity.isUsable();
    }

    /** Returns whether the holder of an identity still owns the transactional id. */
    boolean isOwnedBy(ProducerIdentity identity) {
        return producer.equals(identity) || predecessor.equals(Optional.of(identity));
    }

    /** Returns the outcome of the latest transaction that ended, if it had this identity. */
    Optional<TransactionOutcome> outcomeOf(ProducerIdentity identity) {
        return lastEnded.filter(ended -> ended.producer().equals(identity)).map(EndedTransaction::outcome);
    }

    TransactionMetadata with(Transaction changed) {
        return new TransactionMetadata(producer, predecessor, timeoutMillis, changed, lastEnded, damaged);
    }

    TransactionMetadata withProducer(ProducerIdentity next, Optional<ProducerIdentity> from, int nextTimeoutMillis) {
        return new TransactionMetadata(next, from, nextTimeoutMillis, transaction, lastEnded, damaged);
    }

    TransactionMetadata asDamaged() {
        return new TransactionMetadata(producer, predecessor, timeoutMillis, transaction, lastEnded, true);
    }

    /** Ends the current producer's transaction. If that is empty, the previous one may still need its markers. */
    TransactionMetadata ended(TransactionOutcome outcome, boolean bumpEpoch) {
        boolean commit = outcome == TransactionOutcome.COMMITTED;
        ProducerIdentity next = bumpEpoch ? producer.bumped() : producer;
        Transaction after = transaction;
        if (status() == TransactionStatus.ONGOING) {
            after = transaction.prepared(commit, next);
        } else if (!status().isCompleting()) {
            after = transaction.finished(commit ? TransactionStatus.COMPLETE_COMMIT : TransactionStatus.COMPLETE_ABORT);
        }
        return new TransactionMetadata(
                next,
                bumpEpoch ? Optional.of(producer) : predecessor,
                timeoutMillis,
                after,
                Optional.of(new EndedTransaction(producer, outcome, bumpEpoch)),
                damaged);
    }

    /** Returns the state after all markers are committed. */
    TransactionMetadata completed() {
        if (lastEnded.filter(ended -> isOwnedBy(ended.producer())).isEmpty()) {
            return with(transaction.finished(TransactionStatus.EMPTY));
        }
        boolean commit = status() == TransactionStatus.PREPARE_COMMIT;
        return with(
                transaction.finished(commit ? TransactionStatus.COMPLETE_COMMIT : TransactionStatus.COMPLETE_ABORT));
    }

    /**
     * Replaces damaged state. The lost records may have used epochs and numbers or decided an outcome, so the id gets a
     * new producer id and reports no outcome. The known participants still get their markers.
     */
    TransactionMetadata reset(long producerId) {
        TransactionMetadata fresh = initial(new ProducerIdentity(producerId, (short) 0), timeoutMillis);
        if (status() == TransactionStatus.ONGOING) {
            return fresh.with(transaction.prepared(false, transaction.producer().bumped()));
        }
        return status().isCompleting() ? fresh.with(transaction) : fresh;
    }
}
