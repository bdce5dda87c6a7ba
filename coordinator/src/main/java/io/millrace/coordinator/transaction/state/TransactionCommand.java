package io.millrace.coordinator.transaction.state;

import java.util.List;
import java.util.Optional;

/**
 * A command for a transaction coordinator. The names of the records and their components are a wire format.
 *
 * <p>A {@code spareProducerId} is an unused producer id, or {@link #NO_SPARE}. If the coordinator needs one and has
 * none, it changes nothing and returns {@link TransactionReply.ProducerIdNeeded}.
 */
public sealed interface TransactionCommand {
    long NO_SPARE = -1;

    /**
     * Takes over a transactional id, and aborts its open transaction. Returns {@link TransactionReply.Initialized} when
     * no transaction is in progress.
     *
     * @param previous the caller's identity, if it must not take the id back from another producer (KIP-360)
     */
    record Init(String id, int timeoutMillis, Optional<ProducerIdentity> previous, long spareProducerId)
            implements TransactionCommand {}

    /**
     * Adds participants, and opens a transaction if necessary. Returns {@link TransactionReply.Added}.
     *
     * @param sharesEpoch whether the producer may have used its epoch for an earlier transaction (before KIP-890). A
     *     deposed coordinator may think that one is still open, and its number would let new writes join it.
     */
    record Add(String id, ProducerIdentity producer, Participants participants, boolean sharesEpoch)
            implements TransactionCommand {
        public Add(String id, ProducerIdentity producer, Participants participants) {
            this(id, producer, participants, false);
        }
    }

    /** Checks that the open transaction has the participants. Returns {@link TransactionReply.Added}. */
    record Verify(String id, ProducerIdentity producer, Participants participants) implements TransactionCommand {}

    /**
     * Commits or aborts a transaction. Returns {@link TransactionReply.Ended}.
     *
     * @param bumpEpoch whether each transaction of the producer has its own epoch (KIP-890)
     * @param awaitMarkers whether the response waits for the markers, for a limited time
     */
    record End(
            String id,
            ProducerIdentity producer,
            boolean commit,
            boolean bumpEpoch,
            boolean awaitMarkers,
            long spareProducerId)
            implements TransactionCommand {}

    /** Aborts the open transaction, or resets damaged state. Returns {@link TransactionReply.Described}. */
    record ForceAbort(String id, long spareProducerId) implements TransactionCommand {}

    /** Returns {@link TransactionReply.Described}. */
    record Describe(String id) implements TransactionCommand {}

    /** Returns {@link TransactionReply.Listed}, with a page of the ids that are greater than {@code after}. */
    record ListIds(String after) implements TransactionCommand {}

    /** Returns {@link TransactionReply.Checked}, but only after the coordinator has confirmed its leadership. */
    record CheckParticipations(List<Participation> participations) implements TransactionCommand {}

    /** The result of a marker effect: these participants have committed the marker, or no longer exist. */
    record MarkerWritten(String id, long producerId, long transactionNumber, Participants participants)
            implements TransactionCommand {}
}
